// `npm run embed` adds the packages for a bare replica to a project, without the server.

import { cpSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { readReadmePrograms } from '@quorate/test-support/readme-programs'
import { temporaryFolder } from '@quorate/test-support/temporary-folder'
import { outcomeOf, run } from '@quorate/test-support/tools'
import { root } from '@quorate/test-support/workspace'
import { test } from 'uvu'
import { equal, is, match } from 'uvu/assert'

const tests = `
import { strict as assert } from 'node:assert'
import { test } from 'node:test'
import { defineMachine, openReplica } from '@quorate/core'
import { MachineStage, simulate, VirtualCluster } from '@quorate/testkit'

function add(state: { count: number }, by: number) {
  if (by === Number(process.env.BAD_INPUT)) throw new RangeError('a bug')
  return (state.count += by)
}
const machine = defineMachine({ name: 'sum', version: 1, initial: () => ({ count: 0 }), reducers: { add } })

export default function play(seeds: { seed: number; seeds: number }) {
  return simulate(machine, { ...seeds, client: ({ submit, random, waiting }) => waiting > 3 || submit('add', random.below(8)) })
}

if (process.env.NODE_TEST_CONTEXT) {
  test('a stage', () => assert.equal(new MachineStage(machine).submit.add(2), 2))
  test('a simulation', () => void play({ seed: 1, seeds: 2 }))
  test('a virtual cluster', async () => {
    const start = (ports) => openReplica({ ...ports, machine, group: 'sum', voters: [1] })
    await (await VirtualCluster.start({ nodes: [1], start })).close()
  })
}
`

const application = `
import '@quorate/cmap-config'
import '@quorate/cpg-transport'
import { defineMachine, MemoryNetwork, openReplica } from '@quorate/core'
import { openStorage } from '@quorate/storage'

const reducers = { add: (state) => ++state.count }
const machine = defineMachine({ name: 'sum', version: 1, initial: () => ({ count: 0 }), reducers })
const storage = await openStorage({ path: import.meta.dirname + '/data' })
const transport = new MemoryNetwork({ nodes: [1] }).node(1)
const replica = await openReplica({ machine, group: 'sum', voters: [1], transport, storage })
console.log(await replica.submit.add())
await replica.close()
await storage.close()
`

const project = join(temporaryFolder('embed'), 'app')

test('npm run embed installs a working replica without the server or zod', async () => {
  match(readFileSync(join(root, 'docs/start/install.md'), 'utf8'), '`npm run embed -- ../app`')

  await run('npm', ['run', 'embed', '--', project])

  const modules = join(project, 'node_modules')
  equal(readdirSync(join(modules, '@quorate')), [
    'cmap-config',
    'core',
    'corosync-ffi',
    'cpg-transport',
    'lease',
    'monitor',
    'storage',
    'testkit',
    'util',
  ])
  equal(
    readdirSync(modules).filter((name) => /^(zod|@?fastify|quorate)/.test(name)),
    [],
  )

  writeFileSync(join(project, 'app.js'), application)

  // The second run continues with the count that the first one stored.
  for (const count of [1, 2]) is(await run(process.execPath, ['app.js'], project), `${count}\n`)
})

test('the project can test and simulate its machine, and the first screen of a failure explains it', async () => {
  writeFileSync(join(project, 'sum.test.ts'), tests)
  const shell = (command: string) => outcomeOf('sh', ['-c', command], project)
  const runTests = 'npx tsx --test --test-reporter=spec sum.test.ts'
  const simulate = 'npx quorate-simulate sum.test.ts --seeds 2'

  match((await shell(runTests)).output, /pass 3\n/)
  match((await shell(simulate)).output, 'all well')

  for (const command of [runTests, simulate]) {
    const { output } = await shell(`BAD_INPUT=7 ${command}`)
    const screen = output.slice(output.indexOf("machine: 'add' failed")).split('\n', 30).join('\n')

    match(screen, /RangeError: a bug\n.*sum\.test\.ts:8:/)
    match(screen, /node \d +add\(7\) throws/)
  }
})

test("the README's programs run there with plain node", async () => {
  const readme = readFileSync(join(root, 'README.md'), 'utf8')
  for (const [name, text] of readReadmePrograms(readme)) writeFileSync(join(project, name), text)

  match(readme, 'npm install zod')
  await run('npm', ['install', 'zod'], project)

  is(await run(process.execPath, ['main.ts'], project), '1\n2\n2\n')
})

test('the machines of the three main examples pass their tests in the project', async () => {
  for (const install of ['npm install uvu', 'npm install zod tsx']) {
    match(readFileSync(join(root, 'examples/README.md'), 'utf8'), install)
    await run('sh', ['-c', install], project)
  }

  for (const name of ['lock-service', 'config-store', 'job-scheduler']) {
    cpSync(join(root, 'examples', name), join(project, name), { recursive: true })
    match(await run('npx', ['tsx', `${name}/machine.test.ts`], project), /Passed: +[1-9]/)
  }

  match(await run('npx', ['tsx', 'config-store/main.ts', '--help'], project), 'Usage')
})

test.run()
