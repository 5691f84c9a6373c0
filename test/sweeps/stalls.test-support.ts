// Checks that stalled calls cannot exhaust a node's memory. A call is *stalled* if its client never reads the
// response, or if it waits for something that never happens. Such a call can be expensive in two ways: it may
// retain the version of the state that it started with, and its unsent output may pile up.
//
// Each case starts a node with a small heap, and attacks one endpoint in three phases:
//
// 1. A series of *rounds*. Each one replaces much of the state and then stalls two more calls, so that calls
//    that retain their state add up to many copies of it.
// 2. A *flood*, in which every client opens as many calls as its quota allows. It has to follow the rounds,
//    because it makes the node disconnect the earlier calls, which frees whatever they retained.
// 3. A final change to the state, while all these calls are open.
//
// The node must pass its health checks throughout. Afterwards the clients disconnect, and the drop in the
// node's memory usage shows how much their calls retained.
//
// To run only some cases, pass a regular expression for their names as the test file's argument.

import { holdMsMax } from '@quorate/client/internal'
import { readRoutes } from '@quorate/test-support/openapi'
import { listEtcdTargets, makeTarget } from '@quorate/test-support/overload/etcd-targets'
import { isOperation } from '@quorate/test-support/raw-socket'
import { waitUntil } from '@quorate/test-support/wait-until'
import { test } from 'uvu'
import { equal, is, ok } from 'uvu/assert'
import {
  caseGroups,
  clientQuota,
  type Endpoint,
  type EtcdEndpoint,
  etcd,
  isExempt,
  operators,
  type RouteEndpoint,
  route,
  type StallCase,
} from './stall-cases.test-support.ts'
import { largeValueKey, prepareLocks } from './stall-changes.test-support.ts'
import { StalledNode } from './stalled-node.test-support.ts'

const defaultHeapMib = 256
const defaultRounds = 24
const callsPerRound = 2

/** The fraction of the heap size that calls may retain: about twice the node's own budget for calls. */
const retainedHeapShareMax = 1 / 4

/** Every HTTP call needs its own socket, so the largest floods send only one call in this many over HTTP. */
const largeFloodHttpOneIn = 20

/** A blocking command that was admitted but waited in vain responds with 409. */
const admittedOutcomes = ['200', '409', 'grpc 0']

/** gRPC's code 8 is RESOURCE_EXHAUSTED. */
const overloadOutcomes = ['429', '503', 'grpc 8']

/** gRPC's code 3 is INVALID_ARGUMENT. */
const tooLargeOutcomes = ['400', 'grpc 3']

/** A case with its defaults filled in. */
interface Plan extends Required<Omit<StallCase, 'variant' | 'input' | 'isResponseTooLarge'>> {
  readonly input: object | undefined
  readonly isResponseTooLarge: boolean
  readonly isLongPoll: boolean
}

interface AttackResult {
  /** True if the node ever reported memory in use by calls while it was idle. */
  readonly hasStalled: boolean

  /** The HTTP statuses and gRPC codes that the calls received. */
  readonly outcomes: readonly string[]

  /** The node's memory usage after the rounds or after the final change, whichever is higher. */
  readonly peakMib: number
}

/** Defines and runs a test for each case in a group. */
export function sweepStalls(group: keyof typeof caseGroups): void {
  const nameFilter = new RegExp(process.argv[2] ?? '')

  for (const stallCase of caseGroups[group]) {
    const { endpoint, variant } = stallCase
    const name = variant === undefined ? endpoint.name : `${endpoint.name} with ${variant}`
    if (!nameFilter.test(name)) continue

    test(`${name}: the node survives, responds, and keeps little for the stalled calls`, () =>
      runCase(stallCase))
  }

  test.run()
}

/** Returns the names of the endpoints that have neither a case nor an exemption. */
export async function listKindsWithoutCase(): Promise<string[]> {
  const { endpoints } = await loadCatalogue()
  const cases = Object.values(caseGroups).flat()
  const coveredNames = new Set(cases.map(({ endpoint }) => endpoint.name))

  return endpoints
    .filter((endpoint) => !isExempt(endpoint) && !coveredNames.has(endpoint.name))
    .map(({ name }) => name)
}

async function runCase(stallCase: StallCase): Promise<void> {
  const plan = createPlan(stallCase, await loadCatalogue())
  await using node = await StalledNode.open(plan.heapMib)
  await prepareLocks(node)

  const { hasStalled, outcomes, peakMib } = await attack(node, plan)
  const baselineMib = await disconnectAndMeasure(node)

  // A case proves nothing unless its calls were valid and really stalled.
  const unexpectedOutcomes = outcomes.filter((outcome) => !isExpectedOutcome(outcome, plan))
  ok(plan.isResponseTooLarge || hasStalled, 'No call of this case has stalled')
  equal(unexpectedOutcomes, [], 'The calls of this case are not valid')

  // Survival is not enough, because buffers live outside the heap and would never trigger its limit.
  const retainedMib = peakMib - baselineMib
  ok(retainedMib < plan.heapMib * retainedHeapShareMax, `The calls have kept ${Math.round(retainedMib)} MiB`)
}

function createPlan(stallCase: StallCase, { longPollNames }: Catalogue): Plan {
  const isLongPoll = longPollNames.has(stallCase.endpoint.name)

  return {
    input: undefined,
    tokens: ['ann'],
    rounds: defaultRounds,
    floodCalls: isLongPoll ? clientQuota.longPolls : clientQuota.streams,
    finalChange: stallCase.change,
    heapMib: defaultHeapMib,
    isResponseTooLarge: false,
    isLongPoll,
    ...stallCase,
  }
}

function isExpectedOutcome(outcome: string, { isResponseTooLarge }: Plan): boolean {
  if (tooLargeOutcomes.includes(outcome)) return isResponseTooLarge
  return admittedOutcomes.includes(outcome) || overloadOutcomes.includes(outcome)
}

// Generating load

interface Round {
  readonly number: number
  readonly tokens: readonly string[]
  readonly callsPerClient: number
}

/** Identical calls from one client. */
interface CallBatch {
  readonly input: object | undefined
  readonly token: string
  readonly count: number
  readonly isLongPoll: boolean
}

/** Runs the three phases, and leaves the calls open. */
async function attack(node: StalledNode, plan: Plan): Promise<AttackResult> {
  const { rounds, tokens, floodCalls, finalChange } = plan
  let hasStalled = false

  for (let number = 0; number < rounds; number++) {
    const token = tokens[number % tokens.length] as string
    await changeAndStall(node, plan, { number, tokens: [token], callsPerClient: callsPerRound })
    hasStalled ||= await hasOpenCalls(node)
  }
  const afterRoundsMib = await node.ask('memory')

  await changeAndStall(node, plan, { number: rounds, tokens, callsPerClient: floodCalls })
  hasStalled ||= await hasOpenCalls(node)

  await finalChange(node, rounds + 1)
  await assertHealthy(node)
  await node.untilIdle()

  const outcomes = [...node.outcomes]
  const peakMib = Math.max(afterRoundsMib, await node.ask('memory'))
  return { hasStalled, outcomes, peakMib }
}

async function changeAndStall(node: StalledNode, plan: Plan, round: Round): Promise<void> {
  const { endpoint, change, isLongPoll } = plan
  const extraInput = await change(node, round.number)
  const input = plan.input && { ...plan.input, ...extraInput }

  // If the change filled the store, calls that write a key would be rejected instead of stalling.
  await node.untilStoreHasRoom()

  for (const token of round.tokens) {
    const batch = { input, token, count: round.callsPerClient, isLongPoll }
    if (endpoint.type === 'etcd') {
      await stallEtcdMethod(node, endpoint, batch)
    } else {
      await stallRoute(node, endpoint, batch)
    }
  }

  await assertHealthy(node)
  await node.untilIdle()
}

/** Splits the calls evenly between gRPC and etcd's HTTP gateway. */
async function stallEtcdMethod(node: StalledNode, { name }: EtcdEndpoint, batch: CallBatch): Promise<void> {
  const { input, token, count } = batch
  const target = makeTarget(name, input as object)
  const gatewayCall = { method: 'POST', path: target.gatewayPath, body: formatBody(input), token }
  const gatewayCount = Math.floor(count / 2)

  await node.stallGrpc(target, token, count - gatewayCount)
  await node.stallHttp(gatewayCall, gatewayCount)
}

/** Splits the calls between HTTP and a WebSocket, if the route is available on both. */
async function stallRoute(node: StalledNode, endpoint: RouteEndpoint, batch: CallBatch): Promise<void> {
  const { input, token, count, isLongPoll } = batch
  const call = {
    method: endpoint.method,
    path: endpoint.template.replace('{*}', largeValueKey),
    body: formatBody(input),
    token,
    holdMs: isLongPoll ? holdMsMax : undefined,
  }
  if (!isOperation(endpoint)) return node.stallHttp(call, count)

  // Long polls have ten times the quota of streams, and users attack ten at a time.
  const hasLargeFlood = isLongPoll || !operators.includes(token)
  const httpCount = hasLargeFlood ? Math.ceil(count / largeFloodHttpOneIn) : Math.floor(count / 2)

  await node.stallHttp(call, httpCount)
  await node.stallWebSocket(call, count - httpCount)
}

function formatBody(input: object | undefined): string {
  return input === undefined ? '' : JSON.stringify(input)
}

// Observing the node

async function assertHealthy(node: StalledNode): Promise<void> {
  for (const path of ['/healthz', '/readyz']) {
    const { status } = await node.send('GET', path)
    is(status, 200, path)
  }
}

/** Returns the node's own estimate of the memory that its open calls use. */
async function readCallMemoryBytes(node: StalledNode): Promise<number> {
  const { body } = await node.send('GET', '/metrics')
  return Number(/^quorate_call_memory_bytes (\d+)$/m.exec(body)?.[1])
}

async function hasOpenCalls(node: StalledNode): Promise<boolean> {
  return (await readCallMemoryBytes(node)) > 0
}

/** Closes all stalled calls, and returns the node's memory usage in MiB once it has released them. */
async function disconnectAndMeasure(node: StalledNode): Promise<number> {
  node.disconnect()
  await waitUntil(async () => (await readCallMemoryBytes(node)) === 0)
  await node.untilIdle()

  return node.ask('memory')
}

// Discovering endpoints

interface Catalogue {
  /** The endpoints that might stall: all streams, long polls, hand-written routes and etcd methods. */
  readonly endpoints: readonly Endpoint[]

  readonly longPollNames: ReadonlySet<string>
}

let cachedCatalogue: Catalogue | undefined

/** The first call starts a temporary node in order to read its OpenAPI document. */
async function loadCatalogue(): Promise<Catalogue> {
  if (cachedCatalogue === undefined) {
    await using node = await StalledNode.open(defaultHeapMib)
    cachedCatalogue = await readCatalogue(node.url)
  }
  return cachedCatalogue
}

async function readCatalogue(url: string): Promise<Catalogue> {
  const endpoints: Endpoint[] = listEtcdTargets().map(({ title }) => etcd(title))
  const longPollNames = new Set<string>()

  for (const { method, template, schema } of await readRoutes(url)) {
    const endpoint = route(method, template)
    const isLongPoll = schema.properties?.['query']?.properties?.['holdMs'] !== undefined
    const isStream = /^\/(watches|events)\b/.test(template)

    // A route generated from a service's operation may also have a GET form. Only its POST form counts.
    const isGenerated = isOperation({ method: 'POST', template })
    const mightStall = !isGenerated || (method === 'POST' && (isLongPoll || isStream))
    if (!mightStall) continue

    endpoints.push(endpoint)
    if (isLongPoll) longPollNames.add(endpoint.name)
  }

  return { endpoints, longPollNames }
}
