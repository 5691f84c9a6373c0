// The packages survive what applications do to them: bundlers, second copies, spies, fake timers and reactive
// proxies.

import { strict as assert } from 'node:assert'
import { join } from 'node:path'
import { mock } from 'node:test'
import { pathToFileURL } from 'node:url'
import { connect, JobClient, LockClient, StoreClient } from '@quorate/client'
import { defineMachine, isRejection, MemoryNetwork, openReplica } from '@quorate/core'
import { lockService } from '@quorate/locks'
import { DevGroup } from '@quorate/server'
import { ref, toRaw } from '@vue/reactivity'
import { build } from 'esbuild'
import { test } from 'uvu'
import { temporaryFolder } from '../support/temporary-folder.ts'
import { outcomeOf } from '../support/tools.ts'
import { hangLimitMs } from '../support/wait-until.ts'
import { root } from '../support/workspace.ts'

const folder = temporaryFolder('tools')

/** Returns the path of a file with this code and all that it imports, outside of the workspace. */
async function bundle(name: string, contents: string): Promise<string> {
  const outfile = join(folder, name)
  const isModule = name.endsWith('.mjs')
  const js = "const require = process.getBuiltinModule('node:module').createRequire(import.meta.url)"

  await build({
    stdin: { contents, resolveDir: root },
    outfile,
    bundle: true,
    platform: 'node',
    target: 'node26',
    conditions: ['@quorate/source'],
    logLevel: 'error',
    ...(isModule && { format: 'esm', banner: { js } }),
  })

  return outfile
}

for (const name of ['bundled.mjs', 'bundled.cjs']) {
  test(`in ${name}, the error says that the bundler must leave the packages external`, async () => {
    const file = await bundle(name, "import { Cmap } from '@quorate/cmap-config'; Cmap.open()")

    const { errors } = await outcomeOf('env', ['NODE_PATH=', process.execPath, file], folder)

    assert.match(errors, /--external:@quorate\/\*.*serverExternalPackages/)
  })
}

const entries = ['core', 'client', 'cmap-config', 'cpg-transport', 'lease/process', 'server', 'storage']

test('each exported error class recognizes the errors of a second copy, and no others', async () => {
  const code = entries.map((entry, index) => `export * as entry${index} from '@quorate/${entry}'`).join('\n')
  const copies = await import(pathToFileURL(await bundle('copy.mjs', code)).href)
  let classCount = 0

  for (const [index, entry] of entries.entries()) {
    for (const [name, errorClass] of Object.entries<typeof Error>(await import(`@quorate/${entry}`))) {
      if (!(errorClass?.prototype instanceof Error)) continue
      classCount += 1

      const copy = copies[`entry${index}`][name]
      class Subclass extends errorClass {}

      assert.ok(Object.create(copy.prototype) instanceof errorClass, name)
      assert.ok(Object.create(Subclass.prototype) instanceof copy, name)
      assert.ok(!(Object.create(errorClass.prototype) instanceof Subclass), name)

      const parent = Object.create(Object.getPrototypeOf(errorClass.prototype))
      for (const other of [parent, null, 'text']) assert.ok(!(other instanceof errorClass), name)
    }
  }

  assert.ok(classCount >= 9, `Only ${classCount} classes were found`)
  // `isRejection` also recognizes a rejection from the copy of core, which is `entry0`.
  assert.ok(isRejection(new copies.entry0.Rejection('empty'), machine, 'empty'))
})

const machine = defineMachine({
  name: 'counter',
  version: 1,
  initial: () => ({ count: 0 }),
  rejections: ['empty'],
  reducers: { add: (state) => ++state.count },
})

const openCounter = () =>
  openReplica({
    machine,
    group: 'counter',
    voters: [1],
    transport: new MemoryNetwork({ nodes: [1] }).node(1),
  })

test('a spy can replace a command of a client or of a replica', async () => {
  await using client = connect<typeof lockService>('http://127.0.0.1:1')
  await using replica = await openCounter()

  for (const [commands, name] of [
    [client.submit, 'pause'],
    [replica.submit, 'add'],
  ] as [Record<string, () => unknown>, string][]) {
    const spy = mock.method(commands, name, () => 'spied')
    assert.equal(commands[name]?.(), 'spied')

    spy.mock.restore()
    assert.notEqual(commands[name], spy)
  }

  // A store such as Redux freezes what it is given.
  assert.equal(typeof Object.freeze(client.query).isPaused, 'function')
})

test('a replica works with the fake timers that the guide allows', async () => {
  mock.timers.enable({ apis: ['setTimeout', 'setInterval', 'Date'] })
  try {
    await using replica = await openCounter()
    assert.equal(await replica.submit.add(), 1)
  } finally {
    mock.timers.reset()
  }
})

test("Vue's ref does not proxy the clients or the objects that they return", async () => {
  await using group = await DevGroup.open(lockService, { log: null })
  const options = { urls: [group.url(1)], deadlineMs: hangLimitMs }
  await using locks = new LockClient(options)
  await using client = connect<typeof lockService>(options.urls, { namespace: 'locks' })
  const session = await locks.openSession()
  const lock = await session.acquire('a')
  await using replica = await openCounter()

  const objects = [replica, locks, session, lock, client, new StoreClient(options), new JobClient(options)]

  for (const object of objects) assert.equal(ref(object).value, toRaw(object))
  assert.equal(await ref(locks).value.validate('a', ref(lock).value.token), true)
})

test.run()
