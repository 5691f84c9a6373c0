// Tests our alert rules against the metrics of three in-process nodes.

import { readFileSync } from 'node:fs'
import { JobClient } from '@quorate/client'
import { MemoryDisk, type ReplicaStatus, recover } from '@quorate/core'
import { DevGroup } from '@quorate/server'
import {
  type Phase,
  playPhases,
  promtoolProblem,
  readScrapes,
  rulesPath,
  runPromtool,
  type Scrapes,
} from '@quorate/test-support/alerts'
import { createNodeMaps } from '@quorate/test-support/node-maps'
import { waitUntil } from '@quorate/test-support/wait-until'
import { suite } from 'uvu'
import { equal, ok } from 'uvu/assert'
import { parse } from 'yaml'
import {
  finish,
  type Nodes,
  openNodes,
  timeouts,
  token,
  urlsOf,
} from '../../services/quorate/src/program.test-support.ts'
import { service } from '../../services/quorate/src/serve.ts'

interface Rule {
  readonly alert: string
  readonly expr: string
  readonly labels: { readonly severity: string }
  readonly annotations: object
}

const rules: readonly Rule[] = parse(readFileSync(rulesPath, 'utf8')).groups.flatMap(
  (group: { rules: Rule[] }) => group.rules,
)

const tests = suite('alert rules')
if (promtoolProblem !== undefined) console.log(`"alert rules" is skipped. ${promtoolProblem}`)
const test = promtoolProblem === undefined ? tests : tests.skip

/** Every /metrics response that these tests have scraped, unmodified. */
const responses: string[] = []
const fired = new Set<string>()

/**
 * Waits until each running node reports exactly the expected problem codes, sorted and separated by spaces.
 * `null` stands for a node that is down. Returns the nodes' metrics.
 */
async function scrape(nodes: Nodes, expected: readonly (string | null)[]): Promise<Scrapes> {
  let scrapes: Scrapes = []
  const listCodes = (text: string | null) =>
    text &&
    [...text.matchAll(/^quorate_problems\{code="(.*?)"/gm)]
      .map(([, code]) => code)
      .sort()
      .join(' ')
  const read = async (codes: string | null, index: number): Promise<string | null> =>
    codes === null ? null : (await nodes.node(index + 1).app.inject('/metrics')).body

  await waitUntil(async () => {
    scrapes = await Promise.all(expected.map(read))
    return `${scrapes.map(listCodes)}` === `${expected}`
  })
  equal(scrapes.map(listCodes), expected)

  responses.push(...scrapes.filter((text) => text !== null))
  return scrapes
}

const scrapeAll = (nodes: Nodes, codes = ''): Promise<Scrapes> => scrape(nodes, [codes, codes, codes])

/** A phase in which the metrics stay unchanged. */
const hold = (scrapes: Scrapes, minutes = 30): Phase => ({ scrapes, minutes })

async function expectAlerts(phases: readonly Phase[], expected: readonly string[]): Promise<void> {
  equal(await playPhases(phases), expected)
  for (const name of expected) fired.add(name)
}

/**
 * Tests that an incident fires `alerts`. `codes` holds the expected problems: either one string for all
 * nodes, or a list with an entry for each node.
 */
function testIncident(
  title: string,
  cause: (nodes: Nodes, jobs: JobClient) => unknown,
  codes: string | readonly (string | null)[],
  alerts: readonly string[],
): void {
  test(`${title}: ${alerts.join(', ')}`, async () => {
    await using nodes = await openNodes()
    await using jobs = new JobClient({ urls: urlsOf(nodes), token, ...timeouts })
    const before = await scrapeAll(nodes)

    await cause(nodes, jobs)
    const during = await (typeof codes === 'string' ? scrapeAll(nodes, codes) : scrape(nodes, codes))

    await expectAlerts([hold(before, 5), hold(during)], alerts)
  })
}

function limitMemory({ nodes }: Nodes, stateBytesMax: number): void {
  for (const { replica } of nodes) replica.admin.tune({ limits: { stateBytesMax } })
}

/** Makes a replica report a state that nodes in one process cannot reach, or cannot stay in. */
function overrideStatus(nodes: Nodes, nodeid: number, changes: Partial<ReplicaStatus>): void {
  const { replica } = nodes.node(nodeid)
  const status = { ...replica.status, ...changes }
  Object.defineProperties(replica, {
    status: { value: status },
    availability: { value: status.availability },
  })
}

/** Returns the metrics with every matching series set to `value`. */
const withValue = (scrapes: Scrapes, series: RegExp, value: number): Scrapes =>
  scrapes.map((text) => text?.replace(new RegExp(`^(${series.source}) \\S+$`, 'gm'), `$1 ${value}`) ?? null)

/** Makes the matching series grow by `step` each minute. */
const grow = (scrapes: Scrapes, series: RegExp, step: number): Phase[] =>
  Array.from({ length: 30 }, (_, minute) => hold(withValue(scrapes, series, minute * step), 1))

async function fillStore(nodes: Nodes, share: number): Promise<void> {
  await finish('kv', 'put', 'large', 'x'.repeat(100_000), '--url', nodes.url(1))
  const store = nodes.node(1).replica.part('store')
  const { bytes } = await store.read((state) => state)
  await store.submit.$settings({ bytesMax: Math.floor(bytes / share) })
}

testIncident(
  'a dead host',
  (nodes) => nodes.crash(3),
  ['silent', 'silent', null],
  ['QuorateNodeUnreachable', 'QuorateVoterMissing'],
)

testIncident(
  'a partition',
  ({ network }) => network.partition([[1, 2], [3]]),
  ['silent', 'silent', 'no-quorum'],
  ['QuorateNoQuorum', 'QuorateVoterMissing'],
)

testIncident('full memory', (nodes) => limitMemory(nodes, 1), 'memory-full', ['QuorateMemoryFull'])

testIncident(
  'nearly full memory',
  (nodes) => limitMemory(nodes, Math.round(nodes.node(1).replica.status.memory.bytes / 0.8)),
  'memory-nearly-full',
  ['QuorateMemoryFull'],
)

testIncident('a full store', (nodes) => fillStore(nodes, 1), 'store-full', ['QuorateStoreFull'])

testIncident('a nearly full store', (nodes) => fillStore(nodes, 0.95), 'store-nearly-full', [
  'QuorateStoreFull',
])

testIncident(
  'a job that keeps failing',
  (_, jobs) => jobs.put('report', { every: '1s', command: 'exit 1' }),
  'job-failing',
  ['QuorateJobFailing'],
)

testIncident(
  'a job that no node can run',
  (_, jobs) => jobs.put('report', { command: 'true', tag: 'gpu' }),
  'job-unrunnable',
  ['QuorateJobUnrunnable'],
)

testIncident(
  'a job that is overdue',
  (_, jobs) => jobs.put('report', { command: 'true', overdueAfter: '1m' }),
  'job-overdue',
  ['QuorateJobOverdue'],
)

testIncident(
  'a run that times out',
  async (_, jobs) => {
    await jobs.put('report', { command: 'sleep 1000', timeout: '1s' })
    await jobs.run('report')
  },
  'job-failing',
  ['QuorateJobFailing', 'QuorateRunsUnfinished'],
)

test('a rejected setting: QuorateSettingRejected', async () => {
  const createMap = createNodeMaps()
  await using nodes = await DevGroup.open(service, {
    log: null,
    optionsOf: (node) => ({ map: createMap(node) }),
    prefix: 'quorate.',
  })

  const before = hold(await scrapeAll(nodes), 5)
  createMap(2).change({ 'quorate.locks.ttlMsMax': 'soon' })

  await expectAlerts([before, hold(await scrapeAll(nodes, 'setting-rejected'))], ['QuorateSettingRejected'])
})

testIncident(
  'clocks that disagree',
  (nodes) => overrideStatus(nodes, 2, { hasDisputedClock: true }),
  'clocks-disagree',
  ['QuorateWrongClock'],
)

testIncident('a wrong clock', (nodes) => overrideStatus(nodes, 2, { hasWrongClock: true }), 'wrong-clock', [
  'QuorateWrongClock',
])

testIncident(
  'states that differ',
  (nodes) => {
    const problem = { code: 'states-differ', message: '', hint: '', isCritical: true }
    nodes.node(2).service.addProblems(() => [problem], { scope: 'node' })
  },
  'states-differ',
  ['QuorateStatesDiffer'],
)

testIncident(
  'a link that is down',
  (nodes) => {
    nodes.node(2).service.addProblems(() => [{ code: 'link-down', message: '', hint: '' }], { scope: 'node' })
  },
  'link-down',
  ['QuorateLinkDown'],
)

testIncident(
  'effects without a handler',
  (nodes) => {
    for (const { service } of nodes.nodes) {
      service.addProblems(() => [{ code: 'effects-unhandled', message: '', hint: '' }])
    }
  },
  'effects-unhandled',
  ['QuorateEffectsUnhandled'],
)

const withoutDisks = { optionsOf: () => ({ storage: undefined }) }

test('two voters that lose their state: QuorateDataMissing, QuorateNoQuorum', async () => {
  await using nodes = await openNodes(withoutDisks)
  const before = await scrapeAll(nodes)

  await Promise.all([nodes.crash(2), nodes.crash(3)])
  await Promise.all([nodes.restart(2), nodes.restart(3)])

  const during = await scrapeAll(nodes, 'lost-data')
  await expectAlerts([hold(before, 5), hold(during)], ['QuorateDataMissing', 'QuorateNoQuorum'])
})

test('a recovery: QuorateEntriesMayBeLost, and QuorateReplaced until the other nodes are reset', async () => {
  const disks = new Map([1, 2, 3].map((nodeid) => [nodeid, new MemoryDisk()]))
  const openDisk = (nodeid: number) => (disks.get(nodeid) as MemoryDisk).open()
  await using nodes = await openNodes({ optionsOf: (nodeid) => ({ storage: openDisk(nodeid) }) })
  const before = hold(await scrapeAll(nodes), 5)

  await nodes.crash(1)
  await recover(openDisk(1))
  await nodes.restart(1)

  // Node 1 reports both retired nodes. It is now the only voter of three nodes, which causes QuorateProblem.
  const retired = 'replaced voters-differ'
  const replaced = await scrape(nodes, ['replaced replaced voters-differ', retired, retired])
  await expectAlerts(
    [before, hold(replaced)],
    ['QuorateEntriesMayBeLost', 'QuorateProblem', 'QuorateReplaced'],
  )

  for (const nodeid of [2, 3]) {
    await nodes.crash(nodeid)
    disks.set(nodeid, new MemoryDisk())
    await nodes.restart(nodeid)
    await nodes.node(nodeid).replica.ready()
  }
  await nodes.node(1).replica.admin.changeVoters({ add: [2, 3] })
  await expectAlerts([before, hold(await scrapeAll(nodes))], ['QuorateEntriesMayBeLost'])
})

testIncident(
  'a critical problem without a dedicated rule',
  (nodes) => overrideStatus(nodes, 2, { divergences: 1 }),
  'diverged',
  ['QuorateCriticalProblem'],
)

testIncident(
  "a problem in a user's service",
  (nodes) => {
    for (const { service } of nodes.nodes) {
      service.addProblems(() => [{ code: 'sold-out', message: '', hint: '' }])
    }
  },
  'sold-out',
  ['QuorateProblem'],
)

test('a rolling restart causes no alert, even if each node is down for four minutes', async () => {
  await using nodes = await openNodes()
  const phases = [hold(await scrapeAll(nodes), 5)]

  // Prometheus never sees all nodes up at the same time.
  for (const nodeid of [1, 2, 3]) {
    await nodes.crash(nodeid)

    phases.push(
      hold(
        await scrape(
          nodes,
          [1, 2, 3].map((id) => (id === nodeid ? null : 'silent')),
        ),
        4,
      ),
    )

    await nodes.restart(nodeid)
    await scrapeAll(nodes)
  }

  await expectAlerts([...phases, hold(await scrapeAll(nodes))], [])
})

test('a blank node that joins causes no alert, unless its transfer takes over an hour', async () => {
  await using nodes = await openNodes(withoutDisks)
  const before = hold(await scrapeAll(nodes), 5)

  await nodes.crash(3)
  await nodes.restart(3)
  await expectAlerts([before, hold(await scrapeAll(nodes))], [])

  const catchingUp = { from: 0, to: 1000, bytes: 1, donor: 1 } as ReplicaStatus['catchingUp']
  overrideStatus(nodes, 3, { availability: 'catching-up', primary: false, catchingUp })
  const fetching = await scrapeAll(nodes, 'catching-up')
  await expectAlerts([before, hold(fetching, 55)], [])
  await expectAlerts([before, hold(fetching, 65)], ['QuorateCatchUpSlow'])
})

test('counters cause alerts when they grow: lost and missed runs, new rings, and slow syncs', async () => {
  await using nodes = await openNodes()
  const healthy = await scrapeAll(nodes)

  for (const series of [
    /quorate_jobs_runs_total\{status="lost"\}/,
    /quorate_jobs_runs_total\{status="missed"\}/,
  ]) {
    await expectAlerts([hold(healthy, 5), hold(withValue(healthy, series, 1))], ['QuorateRunsUnfinished'])
  }

  const rings = /quorate_ring_changes_total/
  await expectAlerts(grow(healthy, rings, 2), ['QuorateRingUnstable'])
  // All three hosts reboot.
  await expectAlerts([hold(healthy, 15), hold(withValue(healthy, rings, 6))], [])

  // If only the buckets from 1 s upwards grow, all syncs are slow. If all buckets grow, they are fast.
  await expectAlerts(grow(healthy, /quorate_disk_sync_\w+_bucket\{le="([1-9].*|\+Inf)"\}/, 100), [
    'QuorateDiskSlow',
  ])
  await expectAlerts(grow(healthy, /quorate_disk_sync_\w+_bucket\{.*\}/, 100), [])
})

// The remaining tests check the data that the tests above collected.

test('each rule has fired, and has a severity, a summary, a fix, and an entry in docs/operate/monitoring.md', () => {
  equal([...fired].sort(), rules.map(({ alert }) => alert).sort())

  const page = readFileSync(new URL('../../docs/operate/monitoring.md', import.meta.url), 'utf8')
  for (const { alert, labels, annotations } of rules) {
    ok(['warning', 'critical'].includes(labels.severity), alert)
    equal(Object.keys(annotations), ['summary', 'hint'], alert)
    ok(page.includes(`\`${alert}\``), `docs/operate/monitoring.md lacks ${alert}`)
  }
})

test('every metric and label value that a rule uses was exported by a node', () => {
  const exported = [...readScrapes(responses).keys()]
  const isExported = (name: string, label: string): boolean =>
    exported.some((series) => series.startsWith(`${name}{`) && series.includes(label))

  const unknown = rules.flatMap(({ expr }) =>
    [...expr.matchAll(/(quorate_\w+)(?:\{(.*?)\})?/gs)].flatMap(([, name = '', matchers = '']) => {
      const labels = [...matchers.matchAll(/(\w+)[=!~]+"(.*?)"/g)].flatMap(([, label, values = '']) =>
        values.split('|').map((value) => `,${label}="${value}"`),
      )
      return ['', ...labels].filter((label) => !isExported(name, label)).map((label) => `${name}${label}`)
    }),
  )

  equal(unknown, [])
})

test('all metrics start with quorate_ and follow the Prometheus conventions', async () => {
  await using nodes = await openNodes()
  await using jobs = new JobClient({ urls: urlsOf(nodes), token, ...timeouts })

  await jobs.put('shop/report', { command: 'true' })
  await nodes.node(1).service.barrier()
  const jobMetrics = (await nodes.node(1).app.inject('/metrics/jobs')).body

  for (const text of [
    jobMetrics,
    responses.at(-1) as string,
    responses.find((response) => response.includes('code="silent"')),
  ]) {
    equal(await runPromtool(['check', 'metrics'], text), { isOk: true, output: '' })
    equal(text?.match(/^(?!#|quorate_).+/gm), null)
  }
})

tests.run()
