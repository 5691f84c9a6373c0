// Two hosts on real daemons, each of which is forced while the other is off (docs/protocol/recovery.md).
// The operator does only what `quorate status` prints.

import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { type Status, StoreClient } from '@quorate/client'
import { CorosyncCluster } from '@quorate/testkit'
import { equal, is, match, ok } from 'uvu/assert'
import { clusterTest, longTokenMs } from '../support/cluster-test.ts'
import { port, program, ServiceProcess } from '../support/service-process.ts'
import { temporaryFolder } from '../support/temporary-folder.ts'
import { hangLimitMs, waitUntil } from '../support/wait-until.ts'

const test = clusterTest('a force on each of two hosts')

const folder = temporaryFolder('forced-twice')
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

/**
 * Runs a command line such as `quorate status` on a host. Returns its exit code, and its output as one line.
 */
async function run(nodeid: number, line: string): Promise<{ code: number | null; output: string }> {
  const args = line.split(' ').slice(1)
  const socket =
    args[0] === 'force' ? ['--operator', socketOn(nodeid)] : ['--url', `unix:${socketOn(nodeid)}`]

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

/** Both hosts lose power. Host 2 is forced, and dies. Host 1 is forced, and serves. Then host 2 returns. */
async function forceBothHosts(): Promise<void> {
  await losePower(1)

  for (const nodeid of [2, 1]) {
    await losePower(2)
    await boot(nodeid)
    await waitForStanding(nodeid, 'no-quorum', false)
    await runSuccessfully(nodeid, `quorate force --missing ${3 - nodeid}`)
    await append(nodeid, `only-${nodeid}`)
  }

  // Both hosts report the conflict, but only host 1 keeps its quorum.
  await boot(2)
  await waitForStanding(2, 'siblings', false)
  await waitForStanding(1, 'siblings', true)
}

async function followAdvice(kept: number): Promise<void> {
  const { output } = await run(1, 'quorate status')
  const command = new RegExp(`To keep the data of node ${kept}, run \`(.+?)\` there`).exec(output)?.[1]
  ok(command, output)

  await runSuccessfully(kept, command)
  for (const nodeid of [1, 2]) await waitForStanding(nodeid, 'ok', true)
}

test('the live host keeps its data and serves when the abandoned host returns', async () => {
  await startCluster(longTokenMs)
  await append(1, 'both')

  await forceBothHosts()

  is(await append(1, 'met'), 'both only-1 met')
  equal([await services.get(1)?.isReady(), await services.get(2)?.isReady()], [true, false])
})

test('a force that chooses no log, or is not confirmed, changes nothing', async () => {
  match((await run(2, 'quorate force --missing 1')).output, /Nothing is forced: .* force --log-of 1 --yes/)
  match((await run(2, 'quorate force --log-of 2')).output, /Nothing is forced: .* only on node 1.* --yes/)
  await waitForStanding(2, 'siblings', false)
})

test('the advised command keeps the live data on both hosts', async () => {
  await followAdvice(1)
  is(await append(2, 'chosen'), 'both only-1 met chosen')
})

test('the operator can also choose the waiting host', async () => {
  await forceBothHosts()
  await followAdvice(2)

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
