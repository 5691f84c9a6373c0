// Stalls as many calls of each kind as their quotas allow, while the state changes. The node has a heap of
// 256 MB. It must survive, and respond to probes. The kinds come from the OpenAPI document and from etcd's
// protocol.
//
// An argument selects cases by their names, as a regular expression.

import { holdMsMax } from '@quorate/client/internal'
import { readRoutes } from '@quorate/test-support/openapi'
import { listEtcdTargets, makeTarget } from '@quorate/test-support/overload/etcd-targets'
import { isOperation } from '@quorate/test-support/raw-socket'
import { waitUntil } from '@quorate/test-support/wait-until'
import { test } from 'uvu'
import { equal, is, ok } from 'uvu/assert'
import { StalledNode } from './stalled-node.test-support.ts'

/**
 * Changes the state, and replaces as much of it as it can. It may return fields for the input of the next
 * calls.
 */
type Change = (node: StalledNode, round: number) => Promise<object | undefined>

interface Case {
  /** A route such as `GET /backup`, or a method of etcd such as `KV/Txn`. */
  readonly kind: string

  readonly remark?: string
  readonly input?: object
  readonly change: Change

  /** Calls of each client. Default: its quota. */
  readonly count?: number

  /** Default: one operator. */
  readonly tokens?: readonly string[]

  /**
   * Each round changes the state, and adds two calls, which could keep that state. All other calls follow.
   */
  readonly rounds?: number

  /** The change that follows the last call. Default: `change`. */
  readonly finish?: Change

  readonly heapMib?: number

  /** True if the node may reject the calls, because it has no room for such a response. */
  readonly isTooLarge?: true
}

const rewriteNotes: Change = (node, round) =>
  node.post('/commands/notes/rewrite', round).then(() => undefined)

async function putAll(node: StalledNode, keys: readonly object[]): Promise<undefined> {
  const { result } = await node.post<{ result: object }>('/commands/store/putAll', { keys })
  await node.post('/commands/store/compact', result)
}

const putSmallKeys: Change = (node, round) =>
  putAll(
    node,
    Array.from({ length: 9_000 }, (_, key) => ({ key: `app/${key}`, value: `${round}` })),
  )

const largeValue = (round: number): string => `${round}`.padEnd(1_500_000)

const putLargeValue: Change = (node, round) => putAll(node, [{ key: 'app/large', value: largeValue(round) }])

const putMediumValues: Change = async (node, round) => {
  for (let part = 0; part < 4; part++) {
    await putAll(
      node,
      Array.from({ length: 100 }, (_, key) => ({
        key: `app/${part}/${key}`,
        value: `${round}`.padEnd(14_000),
      })),
    )
  }
}

/**
 * The key `app/large` is the oldest below `app`, so it holds etcd's lock. Each round has a new lease that
 * waits.
 */
const proclaimLargeValue: Change = async (node, round) => {
  await putLargeValue(node, round)
  await node.post('/v3/lease/grant', { ID: round + 1, TTL: 3_600 })
  return { lease: round + 1 }
}

const holder = { session: 'bob:holder', id: 'held' }
const waiter = { session: 'ann:waiter', id: 'waits', wants: [{ lock: 'busy', mode: 'exclusive' }] }

/** Also rewrites the notes, because a call could keep the state of all services. */
const proclaim: Change = async (node, round) => {
  await rewriteNotes(node, round)
  await node.post('/commands/locks/keepAlive', { session: holder.session })
  await node.post('/commands/locks/proclaim', { ...holder, value: `${round}` })
}

/** Returns the tag for which polls of the lock wait. */
const readTag: Change = async (node) => {
  const { result } = await node.post<{ result: { tag: string } }>('/queries/locks/get', { lock: 'busy' })
  return { seen: result.tag }
}

const proclaimOften: Change = async (node) => {
  using socket = await node.openWebSocket()

  const send = (_: unknown, value: number) =>
    socket.call('/commands/locks/proclaim', {
      token: 'bob',
      body: JSON.stringify({ ...holder, value: `${value}` }),
    })

  for (const [status, body] of await Promise.all(Array.from({ length: 2_000 }, send))) is(status, 200, body)
}

const changeJobs: Change = async (node, round) => {
  await rewriteNotes(node, round)
  await node.post('/commands/jobs/put', {
    job: `job${round}`,
    spec: { handler: 'work', input: 'x'.repeat(9_000) },
  })
  await node.post('/commands/jobs/run', { job: `job${round}` })
}

const prefix = { key: btoa('app/'), range_end: btoa('app0') }
const readOften = Array(44).fill({ request_range: { key: btoa('app/large') } })
const fragments = { create_request: { ...prefix, fragment: true, prev_kv: true } }
const users = Array.from({ length: 10 }, (_, index) => `user${index}`)
const operators = ['ann', 'cat', 'dan']
const contendedLock = { input: { name: btoa('app') }, change: proclaimLargeValue, rounds: 100 }
const losses = { session: waiter.session }
const manyPolls = {
  input: { ...holder, until: 'lost' },
  count: 9_900,
  rounds: 0,
  change: proclaim,
  finish: proclaimOften,
}

const userCases: readonly Case[] = [
  { kind: 'POST /watches/notes/table', change: rewriteNotes },
  { kind: 'POST /watches/notes/table', remark: 'many users', change: rewriteNotes, tokens: users },
  { kind: 'POST /watches/notes/value', change: rewriteNotes },
  { kind: 'POST /events/notes', change: rewriteNotes },
  { kind: 'POST /commands/notes/enter', input: {}, change: rewriteNotes },
  {
    kind: 'POST /commands/notes/enter',
    remark: 'large',
    input: { text: 'x'.repeat(30_000) },
    change: rewriteNotes,
  },
  { kind: 'POST /queries/notes/untilOpen', change: rewriteNotes, tokens: operators },
  { kind: 'POST /queries/notes/untilOpen', remark: 'many users', change: rewriteNotes, tokens: users },
]

const serviceCases: readonly Case[] = [
  { kind: 'POST /watches/admin/status', change: rewriteNotes },
  { kind: 'POST /watches/admin/timeline', change: rewriteNotes },
  { kind: 'POST /watches/admin/log', change: putMediumValues },
  { kind: 'GET /backup', change: rewriteNotes, count: 4, tokens: operators },

  { kind: 'POST /commands/locks/acquire', input: waiter, change: proclaim },
  { kind: 'POST /queries/locks/request', input: { ...losses, id: waiter.id }, change: proclaim },
  {
    kind: 'POST /queries/locks/get',
    input: { lock: 'busy' },
    change: (node, round) => rewriteNotes(node, round).then(() => readTag(node, round)),
  },
  { kind: 'POST /queries/locks/request', remark: '2,000 changes', ...manyPolls },
  {
    kind: 'POST /queries/locks/request',
    remark: '2,000 changes, and room for all polls',
    ...manyPolls,
    heapMib: 4_096,
  },
  { kind: 'POST /watches/locks/locks', input: {}, change: proclaim },
  { kind: 'POST /watches/locks/changes', input: {}, change: proclaim },
  { kind: 'POST /watches/locks/losses', input: losses, change: proclaim },

  { kind: 'POST /watches/jobs/changes', change: changeJobs },
  { kind: 'POST /watches/jobs/output', input: { run: 1 }, change: changeJobs },
  { kind: 'POST /watches/jobs/attempts', input: { handlers: ['work'] }, change: changeJobs },
]

const storeCases: readonly Case[] = [
  { kind: 'POST /watches/store/changes', input: {}, change: putSmallKeys, rounds: 4 },
  { kind: 'POST /watches/store/changes', remark: 'large values', input: {}, change: putLargeValue },
  { kind: 'POST /queries/store/list', input: { limit: 1_000 }, change: putMediumValues },
  { kind: 'GET /keys/{*}', change: putLargeValue },

  { kind: 'Watch/Watch', input: fragments, change: putSmallKeys, rounds: 4 },
  {
    kind: 'Watch/Watch',
    remark: 'no fragments',
    input: { create_request: prefix },
    change: putSmallKeys,
    rounds: 4,
  },
  { kind: 'Watch/Watch', remark: 'large values', input: fragments, change: putLargeValue },
  { kind: 'KV/Range', input: prefix, change: putMediumValues, count: 200 },
  {
    kind: 'KV/Txn',
    input: { success: readOften },
    change: putLargeValue,
    count: 16,
    rounds: 0,
    isTooLarge: true,
  },
  {
    kind: 'KV/Txn',
    remark: 'a put',
    input: { success: [{ request_put: { key: btoa('other') } }, ...readOften.slice(0, 5)] },
    change: putLargeValue,
    count: 200,
  },
  { kind: 'Lease/LeaseKeepAlive', input: { ID: 1 }, change: rewriteNotes },
  { kind: 'Maintenance/Snapshot', input: {}, change: putMediumValues, count: 4, tokens: operators },
  { kind: 'Lock/Lock', ...contendedLock },
  { kind: 'Election/Campaign', ...contendedLock },
  { kind: 'Election/Observe', ...contendedLock },
]

/** Each group has its own test file, so that none reaches the timeout. */
const groups = { user: userCases, services: serviceCases, store: storeCases }

/** These do not wait. Their responses are short, or are made as those of `KV/Txn` or `GET /keys` are. */
const others =
  /^(Lease\/Lease(Grant|Revoke|TimeToLive|Leases)|KV\/(Put|DeleteRange|Compact)|Cluster\/|Auth\/|Lock\/Unlock|Election\/(Proclaim|Leader|Resign)|Maintenance\/(Alarm|Status|Defragment|Hash)|\w+ \/(keys|websocket|healthz|readyz|tls\/ca|(admin\/)?openapi.json|(\w+\/)?metrics))/

/**
 * Outcomes of calls that were admitted, and of those that have met a limit. A blocking command ends with 409.
 */
const admitted = ['200', '409', 'grpc 0']
const limited = ['429', '503', 'grpc 8']

async function prepareLocks(node: StalledNode): Promise<void> {
  await node.post('/commands/locks/openSession', { id: 'holder', ttlMs: 300_000 })
  await node.post('/commands/locks/acquire', { ...holder, wants: waiter.wants })
  await node.post('/commands/locks/openSession', { id: 'waiter', ttlMs: 300_000 }, 'ann')
  await node.post('/commands/locks/acquire', waiter, 'ann')
}

/**
 * Half of etcd's calls use the gateway. Most long polls use WebSockets, because each needs a socket
 * otherwise.
 */
async function stall(node: StalledNode, kind: string, input: unknown, token: string, count: number) {
  const body = JSON.stringify(input) ?? ''
  const half = Math.floor(count / 2)
  const [method = '', template] = kind.split(' ')

  if (template === undefined) {
    const target = makeTarget(kind, input as object)
    await node.stallGrpc(target, token, count - half)
    return node.stallHttp({ method: 'POST', path: target.gatewayPath, body, token }, half)
  }

  const holdMs = (await kinds).get(kind)?.isPoll ? holdMsMax : undefined
  const call = { method, path: template.replace('{*}', 'app/large'), body, token, holdMs }
  if (!isOperation({ method, template })) return node.stallHttp(call, count)

  const overHttp = holdMs === undefined && operators.includes(token) ? half : Math.ceil(count / 20)
  await node.stallHttp(call, overHttp)
  await node.stallWebSocket(call, count - overHttp)
}

/** Returns all streams and waits, and all routes and methods that are not operations. */
async function listKinds(): Promise<Map<string, { readonly isPoll: boolean }>> {
  await using node = await StalledNode.open(256)
  const found = new Map(listEtcdTargets().map(({ title }) => [title, { isPoll: false }]))

  for (const { method, template, schema } of await readRoutes(node.url)) {
    const isPoll = schema.properties?.['query']?.properties?.['holdMs'] !== undefined
    const isStream = /^\/(watches|events)\b/.test(template)
    const isHandWritten = !isOperation({ method: 'POST', template })
    if (isHandWritten || (method === 'POST' && (isPoll || isStream))) {
      found.set(`${method} ${template}`, { isPoll })
    }
  }

  return found
}

const kinds = listKinds()

export async function listKindsWithoutCase(): Promise<string[]> {
  const covered = Object.values(groups).flatMap((cases) => cases.map(({ kind }) => kind))
  return [...(await kinds).keys()].filter((kind) => !others.test(kind) && !covered.includes(kind))
}

async function readCallMemory(node: StalledNode): Promise<number> {
  const { body } = await node.send('GET', '/metrics')
  return Number(/^quorate_call_memory_bytes (\d+)$/m.exec(body)?.[1])
}

async function probe(node: StalledNode): Promise<void> {
  for (const path of ['/healthz', '/readyz']) is((await node.send('GET', path)).status, 200, path)
}

async function runCase(node: StalledNode, testCase: Case): Promise<void> {
  const { kind, change, tokens = ['ann'], rounds = 24, finish = change, heapMib = 256 } = testCase
  const { count = (await kinds).get(kind)?.isPoll ? 10_000 : 1_000 } = testCase
  let hasStalled = false

  const runRound = async (round: number, clients: readonly string[], calls: number): Promise<void> => {
    const extraInput = await change(node, round)
    await node.untilStoreHasRoom()
    for (const token of clients) {
      await stall(node, kind, testCase.input && { ...testCase.input, ...extraInput }, token, calls)
    }
    await probe(node)
    await node.untilIdle()
    hasStalled ||= (await readCallMemory(node)) > 0
  }

  await prepareLocks(node)

  // A flood would make the node disconnect the first calls, and so free their states.
  for (let round = 0; round < rounds; round++) {
    await runRound(round, [tokens[round % tokens.length] as string], 2)
  }
  const afterRoundsMib = await node.ask('memory')

  await runRound(rounds, tokens, count)
  ok(testCase.isTooLarge || hasStalled, 'No call of this case has stalled')

  await finish(node, rounds + 1)
  await probe(node)
  await node.untilIdle()

  const expected = [...admitted, ...limited, ...(testCase.isTooLarge ? ['400', 'grpc 3'] : [])]
  const unexpected = [...node.outcomes].filter((outcome) => !expected.includes(outcome))
  equal(unexpected, [], 'The calls of this case are not valid')

  // Buffers are outside of the heap, so they would not abort the node.
  const withCallsMib = Math.max(afterRoundsMib, await node.ask('memory'))
  node.disconnect()
  await waitUntil(async () => (await readCallMemory(node)) === 0)
  await node.untilIdle()

  const keptMib = withCallsMib - (await node.ask('memory'))
  ok(keptMib < heapMib / 4, `The calls have kept ${Math.round(keptMib)} MiB`)
}

export function sweepStalls(group: keyof typeof groups): void {
  for (const testCase of groups[group]) {
    const name = testCase.remark === undefined ? testCase.kind : `${testCase.kind} with ${testCase.remark}`
    if (!new RegExp(process.argv[2] ?? '').test(name)) continue

    test(`${name}: the node survives, responds, and keeps little for the stalled calls`, async () => {
      await using node = await StalledNode.open(testCase.heapMib ?? 256)
      await runCase(node, testCase)
    })
  }

  test.run()
}
