// A simulation fails if the service is broken, and the first screen of its report shows the cause.

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { fileURLToPath } from 'node:url'
import { waitUntil } from '@quorate/test-support/wait-until'
import { test } from 'uvu'
import { equal, is, match, not } from 'uvu/assert'
import { WebSocket } from 'ws'
import { type RunSimulationOptions, runSimulation } from '../../simulate/cli/run-simulation.ts'

const file = new URL('broken-services.test-support.ts', import.meta.url)

/** Returns the first 24 lines of the report. */
async function play(bug: string, options: RunSimulationOptions = { shrinkMs: 0 }): Promise<string> {
  process.env['BUG'] = bug
  const report = await runSimulation(file, options).then(
    () => 'passes',
    (error: Error) => error.message,
  )
  return report.split('\n').slice(0, 24).join('\n')
}

test.after.each(() => {
  for (const name of ['BUG', 'EXPECTED', 'NEVER_SUCCEEDS']) delete process.env[name]
})

for (const location of [
  'timers',
  'watches',
  'perform',
  'migrate',
  'migrate without a previous service',
  'reducers',
  'effects',
  'onMembership',
  'onSettings',
  'queries',
  'authenticate',
  'setup',
  'whileLeading',
  'the seventh day',
  'a cause',
]) {
  test(`a TypeError in ${location} fails the run, and the report shows its source location`, async () => {
    match(await play(location), new RegExp(`TypeError: a bug in ${location}\n.*broken-services.test-support`))
  })
}

test('a TypeError in addProblems fails the run', async () => {
  match(await play('addProblems'), 'a bug in addProblems')
})

test('replicas that diverge are shown at the first command that differs', async () => {
  match(
    await play('module variable'),
    /replicas have diverged.*node \d: seats\['A\d+'\].*id: \d.*hold\('A\d+'\)/s,
  )
})

test('a forgotten lease of one day expires, although another timer fires each second', async () => {
  match(await play('forgotten lease'), /a sold seat is free again.*expire\('A\d+'\)/s)
})

test('check sees a retry that is due minutes later, and the report shows its attempts with their nodes', async () => {
  match(
    await play('mails twice'),
    /(A\d+) has got two mails.*node \d +performs mail\('\1'\), attempt 3, after: The mail server is down/s,
  )
})

const fullShrink = { shrinkMs: 600_000 }

test('a forgotten timer shrinks to one caller without faults, and the report shows what happened to its row', async () => {
  const report = await play('forgotten timer', fullShrink)

  match(report, /1 caller \(\w+\), no faults/)
  match(report, /user:\w+ +hold\(('A\d+')\).*buy\(\1\).*timer +expire\(\1\).*seats\[\1\]: deleted/s)
  not.match(report, /fault:|Corosync/)
})

test('shrinking keeps the fault that a bug depends on', async () => {
  match(
    await play('needs a crash', { ...fullShrink, seeds: 5 }),
    /no callers, 1 fault \(crash\).*fault: crash of node.*onMembership/s,
  )
})

test('an upgrade that cannot be played is an error', async () => {
  match(await play('nothing to upgrade'), "has no 'previous'")
})

test('the report explains a command that a second client has also submitted', async () => {
  match(await play('a second client'), /applied 'hold'.*counts only the calls of a caller's 'client'/s)
})

test('an expected error is tolerated, but does not hide other errors', async () => {
  process.env['EXPECTED'] = 'a bug in timers'
  is(await play('timers'), 'passes')
  match(await play('queries'), 'a bug in queries')
})

test('an effect that never succeeds fails the simulation, unless neverSucceeds lists it', async () => {
  match(await play('mail fails'), /effects have never succeeded: 'mail' \(The mail server is down/)
  match(await play('mail hangs'), /effects have never succeeded: 'mail' \(It timed out/)

  process.env['NEVER_SUCCEEDS'] = 'mail'
  is(await play('mail fails'), 'passes')
})

test("the successes of the previous version's handler do not hide that the new one always fails", async () => {
  match(await play('mail fails in version 2'), /never succeeded: 'mail' \(The password is wrong/)
})

test('a correct service passes, although some attempts fail, and the result names what never ran', async () => {
  const { neverRan } = await runSimulation(file, { seeds: 4 })
  equal(neverRan, [
    'command $settings',
    'effect unused',
    'fault burst',
    'query unused',
    'timer expire',
    'timer unused',
    'watch unused',
  ])
})

test("with --inspect, a debugger stops in the user's code", async () => {
  const main = fileURLToPath(new URL('../../simulate/cli/main.ts', import.meta.url))
  const args = [
    ...process.execArgv,
    '--inspect-port=0',
    main,
    fileURLToPath(file),
    '--seed',
    '1',
    '--inspect',
  ]

  const child = spawn(process.execPath, args, { env: { ...process.env, BUG: 'reducers' } })
  using _ = { [Symbol.dispose]: () => void child.kill() }
  let output = ''
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (chunk) => (output += chunk))

  const socket = new WebSocket(await waitUntil(() => /ws:\S+/.exec(output)?.[0]))
  const send = (method: string, params = {}): void => socket.send(JSON.stringify({ id: 1, method, params }))
  let hasStopped = false
  socket.on('message', (bytes) => {
    const { method, params } = JSON.parse(`${bytes}`)
    if (method !== 'Debugger.paused') return
    hasStopped ||= params.callFrames[0].functionName === 'breakIn'
    if (hasStopped) socket.close()
    else send('Debugger.resume')
  })

  await once(socket, 'open')
  send('Debugger.enable')
  send('Debugger.setPauseOnExceptions', { state: 'all' })
  send('Runtime.runIfWaitingForDebugger')
  await waitUntil(
    () => child.exitCode !== null,
    () => output,
  )

  equal([hasStopped, child.exitCode], [true, 1])
})

test.run()
