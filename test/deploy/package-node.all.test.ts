// Tests that need the Debian package's own Node.js, and the CLI as the package bundles it.

import { readdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { test } from 'uvu'
import { is, match, ok } from 'uvu/assert'
import { buildProgram } from '../../scripts/build-deb.ts'
import { temporaryFolder } from '../support/temporary-folder.ts'
import { outcomeOf, run } from '../support/tools.ts'

const folder = temporaryFolder('node')
const node = await buildProgram(folder)
const dist = join(folder, 'build/quorate/dist')
const main = join(dist, 'main.cjs')

// vite sets this variable, and immer would then shorten the messages that the test of drafts expects.
delete process.env['NODE_ENV']

test("every Map, Set and Array method works on drafts in the package's Node.js", async () => {
  // This version may have more built-in methods than the one that runs the other tests.
  const sweep = 'packages/core/src/machine/run/drafts.test.ts'
  const output = await run(node, ['--import', 'tsx', '--conditions=@quorate/source', sweep])

  // At least ten tests ran, and all of them passed.
  match(output, /Total: +([1-9]\d+)\s+Passed: +\1\s+Skipped: +0/)
})

test("V8 accepts the code cache of every chunk, with the launcher's options and a larger heap", async () => {
  const launcherOptions = readFileSync('debian/bin/quorate', 'utf8').match(/(?<= )--\S+/g) ?? []
  const chunks = readdirSync(dist).filter((name) => name.endsWith('.js'))
  const script = `
    import { readChunk } from './scripts/deb/chunks.ts'
    for (const path of process.argv.slice(1)) console.log(readChunk(path).cachedDataRejected)`
  const options = [...launcherOptions, '--max-old-space-size=3000', '--input-type=module', '--eval', script]

  const output = await run(node, [...options, ...chunks.map((name) => join(dist, name))])

  ok(launcherOptions.length > 0 && chunks.includes('serve.js'))
  is(output, 'false\n'.repeat(chunks.length))
})

test('the bundle exits with the code of its command', async () => {
  is((await outcomeOf(node, [main, '--version'])).end, 0)
  is((await outcomeOf(node, [main, 'kv', 'get'])).end, 2)
})

test("the bundle imports a user's machine, and a larger stack replays a deep recursion without the cache", async () => {
  const path = temporaryFolder('storage')
  await writeLog(path, 20_000)
  const replay = [main, 'replay', path, '--machine', 'test/storage/poison-machine.ts']
  const fromSource = ['--import', 'tsx', '--conditions=@quorate/source']

  match((await outcomeOf(node, [...fromSource, ...replay])).errors, 'node --stack-size=')
  match(await run(node, [...fromSource, '--stack-size=6000', ...replay]), '"total": 20000')
})

test("the bundle loads an enum with the tsx of the user's project, and otherwise names the cause", async () => {
  const storage = temporaryFolder('storage')
  await writeLog(storage, 1)
  const project = temporaryFolder('project')
  const module = join(project, 'machine.mts')
  writeFileSync(module, 'enum Colour { red }\nthrow new Error(Colour[0])')
  const replay = () =>
    outcomeOf('env', ['-u', 'NODE_PATH', node, main, 'replay', storage, '--machine', module])

  match((await replay()).errors, /could not be loaded: .*enum/s)

  symlinkSync(resolve('node_modules'), join(project, 'node_modules'))
  match((await replay()).errors, 'could not be loaded: red')
})

/** Commits one command that recurses this deeply, in a process with enough stack. */
async function writeLog(path: string, depth: number): Promise<void> {
  const script = `
    import { MemoryNetwork, openReplica } from '@quorate/core'
    import { openStorage } from '@quorate/storage'
    import { machine } from './test/storage/poison-machine.ts'
    const transport = new MemoryNetwork({ nodes: [1] }).node(1)
    const storage = await openStorage({ path: '${path}' })
    const replica = await openReplica({ machine, group: 'steps', voters: [1], transport, storage })
    await replica.submit.recurse(${depth})
    await replica.close()`

  await run(process.execPath, [...process.execArgv, '--stack-size=6000', '--input-type=module', '-e', script])
}

test.run()
