// Two hosts on real daemons, each of which is recovered while the other is off (docs/protocol/membership.md).
// The last tests cover `fenced`, which lets one of the hosts continue without a recovery.

import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { type Status, StoreClient } from '@quorate/client'
import { CorosyncCluster } from '@quorate/testkit'
import { equal, is, match, ok } from 'uvu/assert'
import { checkRecovery } from '../advice/hosts.test-support.ts'
import { clusterTest, longTokenMs } from '../support/cluster-test.ts'
import { port, program, ServiceProcess } from '../support/service-process.ts'
import { temporaryFolder } from '../support/temporary-folder.ts'
import { hangLimitMs, waitForValue, waitUntil } from '../support/wait-until.ts'

const test = clusterTest('a recovery on each of two hosts')

const folder = temporaryFolder('recovered-twice')
const socketOn = (nodeid: number): string => join(folder, `${nodeid}.socket`)

let cluster: CorosyncCluster
const services = new Map<number, ServiceProcess>()
const crashes: string[] = []
let lastRevision = 0

function startService(nodeid: number): void {
  const service = new ServiceProcess(cluster.node(nodeid), {
    storage: join(folder, `${nodeid}`),
    options: ['--operator', socketOn(nodeid), '--policy', 'votequorum'],
    note: (line) => console.error(`${nodeid}: ${line}`),
    onCrash: (reason) => crashes.push(`node ${nodeid}: ${reason}`),
  })
  services.set(nodeid, service)
}

async function startCluster(tokenMs: number): Promise<void> {
  cluster = await CorosyncCluster.start({ nodes: 2, tokenMs, quorum: { twoNode: true } })
  for (const nodeid of [1, 2]) startService(nodeid)
  await waitForStanding(1, 'ok', true)
}

async function stopCluster(): Promise<void> {
  for (const service of services.values()) await service.kill('SIGKILL')
  await cluster?.close()
}

async function losePower(nodeid: number): Promise<void> {
  await services.get(nodeid)?.kill('SIGKILL')
  await cluster.node(nodeid).daemon.kill('SIGKILL')
}

async function boot(nodeid: number): Promise<void> {
  await cluster.node(nodeid).daemon.start()
  startService(nodeid)
}

/** Runs a command such as `quorate status` on a host. Returns its exit code, and its output as one line. */
async function run(nodeid: number, line: string): Promise<{ code: number | null; output: string }> {
  const args = line.split(' ').slice(1)
  const socket = args.includes('--storage') ? [] : ['--url', `unix:${socketOn(nodeid)}`]

  const { code, stdout, stderr } = await cluster
    .node(nodeid)
    .exec(process.execPath, [...process.execArgv, program, ...args, ...socket], { timeoutMs: hangLimitMs })
  return { code, output: `${stdout}${stderr}`.replaceAll(/\s+/g, ' ') }
}

async function runSuccessfully(nodeid: number, line: string): Promise<void> {
  const { code, output } = await run(nodeid, line)
  is(code, 0, output)
}

async function waitForStanding(nodeid: number, code: string, quorum: boolean): Promise<void> {
  let status: Status | undefined
  await waitUntil(
    async () => {
      const url = `http://127.0.0.1:${port}/queries/admin/status`
      const { stdout } = await cluster.node(nodeid).exec('curl', ['--silent', url])
      status = stdout === '' ? undefined : JSON.parse(stdout).result
      return status?.standing.code === code && status.quorum === quorum
    },
    () => `node ${nodeid}: ${JSON.stringify(status)}`,
  )
}

const connect = (nodeid: number): StoreClient =>
  new StoreClient({
    urls: [`unix:${socketOn(nodeid)}`],
    responseTimeoutMs: hangLimitMs,
    deadlineMs: hangLimitMs,
  })

/** Appends a word to the key `words`. Revisions serve as fencing tokens, so they must never decrease. */
async function append(nodeid: number, word: string): Promise<string> {
  await using client = connect(nodeid)
  const words = `${(await client.get('words'))?.value ?? ''} ${word}`.trim()

  const revision = await client.put('words', words)
  ok(revision > lastRevision, `revision ${revision} follows ${lastRevision}`)

  lastRevision = revision
  return words
}

/** Stops a service, runs a command on its data directory, and starts the service again. */
async function changeDirectory(nodeid: number, line: string): Promise<void> {
  await services.get(nodeid)?.kill('SIGKILL')
  await runSuccessfully(nodeid, `${line} --yes --storage ${join(folder, `${nodeid}`)}`)
  startService(nodeid)
}

/** Both hosts lose power. Host 2 is recovered, and dies. Host 1 is recovered, and serves. Then host 2 returns. */
async function recoverBothHosts(): Promise<void> {
  await losePower(1)

  for (const nodeid of [2, 1]) {
    await losePower(2)
    await boot(nodeid)
    await waitForStanding(nodeid, 'no-quorum', false)

    // This is what `pcs quorum unblock` does.
    await cluster.node(nodeid).exec('corosync-cmapctl', ['-s', 'quorum.cancel_wait_for_all', 'u8', '1'])
    await waitForValue(() => checkRecovery(socketOn(nodeid)), /^allowed/)
    await changeDirectory(nodeid, 'quorate recover --unchecked')
    await append(nodeid, `only-${nodeid}`)
  }

  await boot(2)
  await waitForStanding(2, 'replaced', false)
}

async function reset(nodeid: number): Promise<void> {
  await changeDirectory(nodeid, 'quorate reset')
  for (const host of [1, 2]) await waitForStanding(host, 'ok', true)
}

test('the live host keeps its data and serves when the abandoned host returns', async () => {
  await startCluster(longTokenMs)
  await append(1, 'both')

  await recoverBothHosts()

  is(await append(1, 'met'), 'both only-1 met')
  equal([await services.get(1)?.isReady(), await services.get(2)?.isReady()], [true, false])
})

test('the status advises a reset, which gives the live data to both hosts', async () => {
  await waitForValue(
    async () => (await run(1, 'quorate status')).output,
    /run "quorate reset --yes" on the host of node 2/,
  )

  await reset(2)
  is(await append(2, 'chosen'), 'both only-1 met chosen')
})

test('the operator can also choose the replaced host', async () => {
  await recoverBothHosts()

  await changeDirectory(2, 'quorate recover --unchecked')
  await waitForStanding(1, 'replaced', false)
  await reset(1)

  is(await append(1, 'again'), 'both only-1 met chosen only-2 again')
  equal(crashes, [])
})

test('`fenced --all` reaches the node in QUORATE_OPERATOR, even if no systemd unit names it', async () => {
  await losePower(2)
  await waitForStanding(1, 'no-quorum', false)

  const env = { ...process.env, QUORATE_OPERATOR: socketOn(1) }
  const { stdout, stderr } = await cluster
    .node(1)
    .exec(process.execPath, [...process.execArgv, program, 'fenced', '--all', '2'], { env })
  match(`${stdout}${stderr}`, /Node 2 counts as fenced.*Groups reached: quorate\./s)

  await append(1, 'fenced')
})

test('`fenced` waits for Corosync to exclude a host whose service died first', async () => {
  await stopCluster()
  for (const nodeid of [1, 2]) rmSync(join(folder, `${nodeid}`), { recursive: true })
  lastRevision = 0

  // With this token timeout, the ring stalls for 22 s after a host has died.
  await startCluster(10_000)
  await append(1, 'both')

  await services.get(2)?.kill('SIGKILL')
  await waitForStanding(1, 'no-quorum', false)
  await losePower(2)

  await runSuccessfully(1, 'quorate fenced 2')
  is(await append(1, 'alone'), 'both alone')
})

test.after(stopCluster)

test.run()
