// Routine events in a cluster, on real daemons with Corosync's default timeouts: a host dies, the timeouts
// are reloaded, and the nodes restart one by one. None of this may interrupt work on a healthy host.

import type { ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Page, SessionInfo, Status } from '@quorate/client'
import { JobClient, type RunInfo } from '@quorate/client'
import { Nodes, resultOf } from '@quorate/client/base'
import { CorosyncCluster } from '@quorate/testkit'
import { equal, is, match, ok } from 'uvu/assert'
import { clusterTest } from '../support/cluster-test.ts'
import { temporaryFolder } from '../support/temporary-folder.ts'
import { hangLimitMs, waitForValue, waitUntil } from '../support/wait-until.ts'

const test = clusterTest('an ordinary week')
const folder = temporaryFolder('week')
const quorate = [...process.execArgv, 'services/quorate/src/main.ts']
const timeouts = { responseTimeoutMs: hangLimitMs, deadlineMs: hangLimitMs }

let cluster: CorosyncCluster
const services = new Map<number, { readonly child: ChildProcess; log: string }>()

const socketPath = (nodeid: number): string => join(folder, `${nodeid}.socket`)
const jobClient = (nodeid: number): JobClient =>
  new JobClient({ urls: [`unix:${socketPath(nodeid)}`], ...timeouts })

/** Queries a node, and retries until it responds. */
async function get<T>(nodeid: number, path: string): Promise<T> {
  const nodes = new Nodes([`unix:${socketPath(nodeid)}`], timeouts)
  try {
    return resultOf<{ result: T }>(await nodes.ask(() => ({ method: 'POST', path }))).result
  } finally {
    nodes.close()
  }
}

const fetchStatus = (nodeid: number): Promise<Status> => get(nodeid, '/queries/admin/status')

const waitUntilReady = (nodeid: number): Promise<Status> =>
  waitForValue(
    () => fetchStatus(nodeid),
    ({ standing }) => /^All nodes are ready(,[^.]*)?$/.test(standing.message),
  )

function start(nodeid: number, ...extraOptions: string[]): void {
  const options = [
    '--host',
    '0.0.0.0',
    '--insecure',
    '--storage',
    join(folder, `${nodeid}`),
    '--operator',
    socketPath(nodeid),
    '--job-kinds',
    'command,request,handler',
    '--job-tags',
    nodeid === 1 ? 'doomed' : 'healthy',
    ...extraOptions,
  ]

  const child = cluster.node(nodeid).spawn(process.execPath, [...quorate, 'serve', ...options])
  child.stderr.pipe(process.stderr, { end: false })

  const service = { child, log: '' }
  child.stdout.setEncoding('utf8').on('data', (text) => {
    service.log += text
  })
  services.set(nodeid, service)
}

/** Stops a node as systemd does. Returns its log. */
async function stop(nodeid: number): Promise<string> {
  const service = services.get(nodeid)
  ok(service)

  service.child.kill('SIGTERM')
  equal(await once(service.child, 'close'), [0, null])

  return service.log
}

/** Returns the logs of all nodes and their daemons, without audit lines. */
const readLogs = (): string =>
  [...services]
    .map(([id, { log }]) => `Node ${id}:\n${log.replaceAll(/.*"audit".*\n/g, '')}${cluster.node(id).log()}`)
    .join('\n')

async function listRuns(nodeid: number, prefix: string): Promise<RunInfo[]> {
  await using client = jobClient(nodeid)
  const runs = []
  for await (const run of client.runs()) if (run.job.startsWith(prefix)) runs.push(run)
  return runs
}

/** Returns a command that records its start in the file `began`, and runs until the file `gate` exists. */
const gatedCommand = (gate: string, name: string): string =>
  `echo ${name} >>${folder}/began; while [ ! -e ${folder}/${gate} ]; do sleep 1; done`

const listStarted = (prefix: string): string[] =>
  existsSync(join(folder, 'began'))
    ? readFileSync(join(folder, 'began'), 'utf8')
        .split('\n')
        .filter((line) => line.startsWith(prefix))
    : []

const openGate = (gate: string): void => writeFileSync(join(folder, gate), '')

test.before(async () => {
  cluster = await CorosyncCluster.start({
    nodes: 3,
    tokenMs: 3_000,
    configure: (conf) => conf.set('totem.token_coefficient', 650),
  })

  for (const { id } of cluster.nodes) start(id)
  await waitUntilReady(2)
})

test('leases follow the timeouts of Corosync', async () => {
  // The default TTL is 7 s + 2.5 × (token + consensus). With three nodes, token is 3,000 + 650 ms, and
  // consensus is 1.2 times that.
  is((await get<Status>(2, '/queries/admin/status')).leaseMs, 27_075)
})

test('a dead host interrupts no work on other hosts, before or after the token timeout is raised', async () => {
  const count = 20
  const urls = (first: number) =>
    [first, 1, 2, 3].flatMap((nodeid) => ['--url', `http://10.0.0.${nodeid}:8090`])
  const commands = []
  const messages: string[] = []
  await using client = jobClient(2)

  await using application = jobClient(3)
  const working = new AbortController()
  const handler = async ({ job, signal }: { readonly job: string; readonly signal: AbortSignal }) => {
    writeFileSync(join(folder, 'began'), `${job}\n`, { flag: 'a' })
    // The handler runs through all steps of the test, which take longer than the default timeout.
    await waitUntil(() => signal.aborted || existsSync(join(folder, 'end')), job, 10 * hangLimitMs)
    signal.throwIfAborted()
  }
  const workerDone = application.work({ handler }, { signal: working.signal })

  // Start them one by one, to spread out their lease renewals. Some commands try the doomed node first.
  for (let index = 0; index < count; index++) {
    const lock = `work-lock-${index}`
    const job = `work-job-${index}`
    const args = ['lock', 'run', lock, ...urls(1 + (index % 3)), '--', 'sh', '-c', gatedCommand('end', lock)]

    // These commands run through the whole test, so the timeout of `exec` would kill them on a slow host.
    const child = cluster.node(2 + (index % 2)).spawn(process.execPath, [...quorate, ...args])
    child.stderr.on('data', (line) => messages.push(`${lock}: ${line}`))
    commands.push(once(child, 'close'))

    const work = index % 5 === 0 ? { handler: 'handler' } : { command: gatedCommand('end', job) }
    await client.put(job, {
      ...work,
      tag: 'healthy',
      whenLost: 'fail',
      ...(index % 2 === 0 && { lock: job }),
    })
    await client.run(job)
    await waitUntil(
      () => listStarted('work-').length === 2 * (index + 1),
      () =>
        `${lock} and ${job} have started. So far: ${listStarted('work-')}\n${messages.join('')}${readLogs()}`,
    )
  }

  const sessions = async () =>
    (await get<Page<SessionInfo>>(2, '/queries/locks/sessions')).items.filter(({ requests }) => requests > 0)

  const checkNothingLost = async (step: string): Promise<void> => {
    const ended = (await listRuns(2, 'work-')).filter(({ endedMs }) => endedMs)
    // Each `lock run` has a session, and so does every second job.
    const lost = count + count / 2 - (await sessions()).length
    if (lost === 0 && ended.length === 0) return

    const summary = `After ${step}, ${lost} sessions and ${ended.length} runs have ended`
    throw new Error([summary, JSON.stringify(ended), messages.join(''), readLogs()].join('\n'))
  }

  const loseHost = async (): Promise<void> => {
    await cluster.partition([[2, 3]])

    // A command that starts now, for example from cron, waits for the group.
    const late = cluster.node(3).exec(process.execPath, [...quorate, 'lock', 'run', 'late', '--', 'true'])
    const backup = ['backup', join(folder, `backup-${performance.now()}`), '--url', `unix:${socketPath(2)}`]
    const saved = cluster.node(2).exec(process.execPath, [...quorate, ...backup])
    await cluster.waitForRing([2, 3])

    for (const { code, stderr } of await Promise.all([late, saved])) {
      equal([code, stderr.replaceAll(/^(quorate: )?Waiting for .*\n/gm, '')], [0, ''], readLogs())
    }

    const { clusterTimeMs } = await get<Status>(2, '/queries/admin/status')
    await waitUntil(
      async () => (await sessions()).every(({ expiresAtMs, ttlMs }) => expiresAtMs - ttlMs > clusterTimeMs),
      'each session was renewed, or has ended',
    )

    await checkNothingLost('the loss of a host').finally(() => cluster.heal())
    await waitUntilReady(2)
    await checkNothingLost('the return of the host')
  }

  await loseHost()

  cluster.configure((conf) => conf.set('totem.token', 10_000))
  await cluster.node(2).reload()
  // The TTL becomes 7 s + 2.5 × (10,650 + 12,780 ms).
  await waitUntil(
    async () => (await sessions()).every(({ ttlMs }) => ttlMs === 65_575),
    'all sessions have the new default',
  )
  await checkNothingLost('the reload')
  await loseHost()

  openGate('end')
  // Each `lock run` exits with 0, and printed no warning.
  equal([await Promise.all(commands), messages], [Array(count).fill([0, null]), []])
  await waitUntil(
    async () => (await listRuns(2, 'work-')).every(({ endedMs }) => endedMs),
    'all runs have ended',
  )
  equal(
    (await listRuns(2, 'work-')).map(({ status, attempt }) => [status, attempt]),
    Array(count).fill(['succeeded', 1]),
  )
  is(listStarted('work-').length, 2 * count)

  working.abort()
  await workerDone
})

test('a command that requests a short lease gets a warning', async () => {
  const args = ['lock', 'run', 'short', '--ttl', '20', '--', 'true']

  const { code, stderr } = await cluster.node(2).exec(process.execPath, [...quorate, ...args])

  is(code, 0)
  match(
    stderr,
    /^quorate: With a ttl of 20s, the death of any host .* about 2[34]s .* 1m 6s survives that\n$/,
  )
})

test('a rolling restart neither loses nor repeats a run', async () => {
  await using client = jobClient(1)
  const command = 'echo roll-$QUORATE_RUN >>began; sleep 5'
  const baseSpec = { command, directory: folder, every: '2s', overlap: 'allow', keepRuns: 1_000 } as const
  const specs = {
    'roll-retry': baseSpec,
    'roll-fail': { ...baseSpec, whenLost: 'fail' },
    'roll-locked': { ...baseSpec, every: '7s', whenLost: 'fail', lock: 'roll' },
    'roll-every': { ...baseSpec, whenLost: 'fail', nodes: 'every' },
  } as const

  for (const [name, spec] of Object.entries(specs)) await client.put(name, spec)

  for (const { id } of cluster.nodes) {
    await waitUntil(
      async () =>
        (await listRuns(id, 'roll-')).some(({ node, status }) => node === id && status === 'running'),
      `node ${id} is at work`,
    )

    match(await stop(id), /stops once its work has finished: jobs\/run \d+ of roll-/)

    const awayMs = Date.now()
    await waitUntil(
      async () => (await listRuns((id % 3) + 1, 'roll-every')).some(({ dueMs }) => dueMs > awayMs),
      'a time passes while the node is away',
    )
    start(id)
    await waitUntilReady(id)
  }

  // Without a schedule, the jobs start no new runs, but the queued runs still execute.
  for (const [name, { every: _, ...spec }] of Object.entries(specs)) await client.put(name, spec)
  await waitUntil(
    async () => (await listRuns(1, 'roll-')).every(({ endedMs }) => endedMs),
    'all runs have ended',
  )

  const runs = await listRuns(1, 'roll-')
  equal([...new Set(runs.map(({ status }) => status))], ['succeeded'])
  equal(listStarted('roll-').sort(), runs.map(({ id }) => `roll-${id}`).sort())

  // Each node ran every due time, including those that passed while it was down.
  const everywhere = runs.filter(({ job }) => job === 'roll-every')
  const timesOn = (nodeid: number) =>
    everywhere.filter(({ node }) => node === nodeid).map(({ dueMs }) => dueMs)
  equal([timesOn(2), timesOn(3)], [timesOn(1), timesOn(1)])
})

test('a drained node stays drained through a restart, and sends applications to other nodes', async () => {
  const run = (...args: string[]) => cluster.node(3).exec(process.execPath, [...quorate, ...args])

  match((await run('node', 'drain', '3')).stdout, 'Node 3 is drained')

  await stop(3)
  start(3)
  await waitForValue(
    () => fetchStatus(3),
    ({ standing }) => standing.message.endsWith('No new work goes to node 3'),
  )

  const rejection = await cluster
    .node(3)
    .exec('curl', [
      '-s',
      '-m',
      '30',
      '--json',
      '{"handlers":["a"]}',
      'http://127.0.0.1:8090/watches/jobs/attempts',
    ])
  match(rejection.stdout, '"code":"draining"')

  is((await run('node', 'resume', '3')).stdout, 'Node 3 is resumed\n')
})

test('a node stops when its drain timeout expires, or on a second signal', async () => {
  await using client = jobClient(2)
  await client.put('long', { command: gatedCommand('never', 'long'), tag: 'doomed' })
  await client.run('long')
  await waitUntil(() => listStarted('long').length === 1, 'the run has begun')

  const stopped = stop(1)
  await waitForValue(
    () => fetchStatus(2),
    ({ nodes }) => nodes[0]?.drain?.until === 'restart',
  )

  // An earlier signal would count as a duplicate of the first.
  await sleep(600)
  services.get(1)?.child.kill('SIGTERM')
  match(await stopped, /a second signal has arrived\. It aborts: .* of long/)

  start(1, '--drain-timeout', '1')
  await waitUntil(() => listStarted('long').length === 2, 'the run has begun again')
  match(await stop(1), /--drain-timeout is 1s\. It aborts: .* of long/)
})

test.after(() => cluster?.close())

test.run()
