// Follows docs/start/tutorial.md word for word, in a project from `npm run embed`, and then checks that such a
// project has what it needs for production: alerts that fire, and a watchdog.
//
// `keeps-running` marks the cluster's terminal, and `typed` the lines for it. A block of text lists lines that
// must follow in that terminal, with `…` for any characters.

import { spawn } from 'node:child_process'
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { CorosyncCluster } from '@quorate/testkit'
import { equal, is, match, ok } from 'uvu/assert'
import { hostSuite } from '../deploy/hosts/set-up.ts'
import { sharedDebian } from '../deploy/hosts/shared-builds.ts'
import { listFiringAlerts, rulesPath } from '../support/alerts.ts'
import { Host } from '../support/deploy/host.ts'
import { temporaryFolder } from '../support/temporary-folder.ts'
import { follow } from '../support/terminal.ts'
import { outcomeOf, run } from '../support/tools.ts'
import { waitUntil } from '../support/wait-until.ts'
import { root } from '../support/workspace.ts'

const test = hostSuite('the tutorial of the framework')

const page = readFileSync(join(root, 'docs/start/tutorial.md'), 'utf8')
const blocks = [...page.matchAll(/^```(\w+)(.*?)\n(.*?)^```/gms)].map(
  ([, language, marks = '', text = '']) => ({
    language,
    marks,
    text,
  }),
)

const folder = temporaryFolder('tutorial')
const project = join(folder, 'reminders')
const env = { PATH: process.env['PATH'], HOME: process.env['HOME'] }

type Terminal = ReturnType<typeof follow>

/** Types a line, and returns the position in the output from which its effects appear. */
async function type(terminal: Terminal, line: string): Promise<number> {
  const start = terminal.output.length
  terminal.child.stdin?.write(line)

  // A reader needs longer for the next line than a shell command does.
  if (/^\d/.test(line)) await waitForLines(terminal, start, 'The shell command on node … exited with 0')
  return start
}

async function waitForLines(terminal: Terminal, start: number, lines: string): Promise<void> {
  const pattern = new RegExp(`^${lines.trimEnd().split('…').map(RegExp.escape).join('.*')}$`, 'm')
  await waitUntil(
    () => pattern.test(terminal.output.slice(start)),
    () => `${lines} in:\n${terminal.output}`,
  )
}

async function scrape(terminal: Terminal): Promise<string> {
  const start = await type(terminal, '1 curl -s localhost:9100/metrics\n')
  return terminal.output.slice(start).replaceAll(/^1\| /gm, '')
}

test('the page has at most 1,500 words', () => {
  const words = page.split(/\s+/).filter((word) => /\w/.test(word))
  ok(words.length <= 1500, `It has ${words.length}`)
})

test('each step works, and a lost majority then fires its alert', async () => {
  await using terminals = new AsyncDisposableStack()
  let terminal: Terminal | undefined
  let start = 0

  for (const { language, marks, text } of blocks) {
    if (language === 'ts') {
      writeFileSync(join(project, /^\/\/ (\S+)/.exec(text)?.[1] ?? ''), text)
    } else if (marks.includes('in-clone')) {
      await run('sh', ['-ec', text.replaceAll('../reminders', project)], root)
    } else if (marks.includes('keeps-running')) {
      const child = spawn('sh', ['-ec', `exec ${text}`], { cwd: project, env, detached: true })
      terminal = terminals.adopt(follow(child), async ({ exit }) => {
        process.kill(-(child.pid as number), 'SIGINT')
        await exit
      })
    } else if (marks.includes('typed')) {
      start = await type(terminal as Terminal, text)
    } else if (language === 'text') {
      await waitForLines(terminal as Terminal, start, text)
    } else if (language === 'sh' && !marks.includes('on-host')) {
      await run('sh', ['-ec', text], project)
    }
  }

  const services = readdirSync(join(root, 'services'))
  equal(
    services.filter((name) => existsSync(join(project, 'node_modules/@quorate', name))),
    [],
  )
  is(
    readFileSync(join(project, 'node_modules/@quorate/monitor/alerts.yml'), 'utf8'),
    readFileSync(rulesPath, 'utf8'),
  )

  ok(terminal)
  const healthy = await scrape(terminal)
  start = await type(terminal, 'kill 2\nkill 3\n')
  await waitForLines(terminal, start, '1| Nothing can be committed here: nodes 2, 3 are missing…')

  equal(await listFiringAlerts([healthy], [healthy]), [])
  equal(await listFiringAlerts([healthy], [await scrape(terminal)]), ['QuorateNoQuorum'])
})

test('the simulation finds the bug that the page suggests', async () => {
  const file = join(project, 'machine.ts')
  const original = readFileSync(file, 'utf8')
  writeFileSync(
    file,
    original.replace('reminders.set(text, { status: outcome', "if (outcome.status !== 'done') return\n$&"),
  )

  const { output } = await outcomeOf(process.execPath, ['--test', 'machine.test.ts'], project)
  writeFileSync(file, original)

  match(output, /a reminder still waits.*attempt 3.*In fewer steps/s)
})

/** Prints the metrics of three replicas: when they are healthy, have a full memory, and are halted. */
const incidents = `
import { defineMachine, MemoryNetwork, openReplica } from '@quorate/core'
import { monitorReplica } from '@quorate/monitor'

const network = new MemoryNetwork({ nodes: [1, 2, 3] })
const replicas = await Promise.all([1, 2, 3].map((nodeid) => {
  const reducers = { differ: (state) => void (state.origin = nodeid) }
  const machine = defineMachine({ name: 'buggy', version: 1, initial: () => ({ text: 'a'.repeat(2e6) }), reducers })
  return openReplica({ machine, group: 'buggy', transport: network.node(nodeid) })
}))
const monitors = replicas.map((replica) => monitorReplica(replica))
await Promise.all(replicas.map((replica) => replica.ready()))

async function scrapeWith(codes) {
  for (const replica of replicas) {
    while (replica.status.problems.map(({ code }) => code).join() !== codes) await replica.once('problem')
  }
  return Promise.all(monitors.map(async ({ fetch }) => (await fetch({ url: '/metrics' })).text()))
}

// The other replicas learn of this limit only from the log, so their problems show that it has been applied.
const limit = (stateBytesMax) => replicas[0].admin.tune({ limits: { stateBytesMax } })

const healthy = await scrapeWith('')
limit(2 ** 20)
const full = await scrapeWith('memory-full')
limit(2 ** 30)
await scrapeWith('')
await replicas[0].submit.differ()
const halted = await scrapeWith('states-differ')

console.log(JSON.stringify({ healthy, full, halted }))
await Promise.all(replicas.map((replica) => replica.close()))
`

test('a full memory and a halt fire their alerts', async () => {
  writeFileSync(join(project, 'incidents.js'), incidents)

  const { healthy, full, halted } = JSON.parse(await run(process.execPath, ['incidents.js'], project))

  equal(await listFiringAlerts(healthy, full), ['QuorateMemoryFull'])
  equal(await listFiringAlerts(healthy, halted), ['QuorateStatesDiffer'])
})

test("the replica runs in the page's unit, whose watchdog restarts it when it hangs", async () => {
  await using network = await CorosyncCluster.start({ nodes: 1, daemons: [] })
  const host = await Host.boot(network.node(1), await sharedDebian())
  await using _ = { [Symbol.asyncDispose]: () => host.powerOff() }
  const show = async (property: string) => (await host.run(`systemctl show -P ${property} reminders`)).trim()

  // Debian's corosync.conf describes a cluster of one host.
  await run('tar', ['--create', '--file', 'reminders.tar', '--exclude', '.quorate', 'reminders'], folder)
  host.write('/opt/reminders.tar', readFileSync(join(folder, 'reminders.tar')))
  host.write('/usr/bin/node', readFileSync(process.execPath))
  host.write(
    '/etc/systemd/system/reminders.service',
    blocks.find(({ language }) => language === 'ini')?.text ?? '',
  )
  await host.run(
    'chmod +x /usr/bin/node; tar --extract --file /opt/reminders.tar -C /opt; apt install corosync libatomic1 curl',
  )
  await host.run(blocks.find(({ marks }) => marks.includes('on-host'))?.text ?? 'false')

  match(await show('StatusText'), /^primary, members: 1/)
  await host.run('curl -sS -d tea localhost:8080')
  await host.run(`kill -STOP ${await show('MainPID')}`)

  await waitUntil(async () => (await show('NRestarts')) === '1' && (await show('ActiveState')) === 'active')
  match(await host.run('journalctl --unit reminders'), 'Watchdog timeout')
  await waitUntil(async () => (await host.exec('curl -sS localhost:8080')).stdout.includes('"tea"'))

  await host.run('systemctl stop reminders')
  is(await show('Result'), 'success')
})

test.run()
