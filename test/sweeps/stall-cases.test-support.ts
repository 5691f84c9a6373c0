// The cases of the stall sweep. stalls.test-support.ts runs them, and explains their *rounds* and *flood*.
//
// Every endpoint that streams or waits needs a case here. Any other hand-written route or etcd method needs
// either a case or an exemption at the end of this file.

import {
  addAndRunJob,
  busyLock,
  type Change,
  grantedRequest,
  largeValueBytes,
  largeValueKey,
  putLargeValue,
  putLargeValueAndGrantLease,
  putMediumValues,
  putSmallValues,
  queuedRequest,
  rewriteNotes,
  rewriteNotesAndReadLockTag,
  updateLockValue,
  updateLockValueInBurst,
} from './stall-changes.test-support.ts'

export interface RouteEndpoint {
  readonly type: 'route'
  readonly name: string
  readonly method: string
  readonly template: string
}

export interface EtcdEndpoint {
  readonly type: 'etcd'
  readonly name: string
}

/** An HTTP route, with a name such as `GET /backup`, or a method of the etcd API, such as `KV/Txn`. */
export type Endpoint = RouteEndpoint | EtcdEndpoint

export function route(method: string, template: string): RouteEndpoint {
  return { type: 'route', name: `${method} ${template}`, method, template }
}

export function etcd(name: string): EtcdEndpoint {
  return { type: 'etcd', name }
}

export interface StallCase {
  readonly endpoint: Endpoint

  /** Distinguishes cases with the same endpoint in the test's title. */
  readonly variant?: string

  readonly input?: object

  /** Runs at the start of each round, and before the flood. */
  readonly change: Change

  /** Runs after the flood. Default: `change`. */
  readonly finalChange?: Change

  /** Number of rounds before the flood. */
  readonly rounds?: number

  /** Number of calls that each client opens in the flood. Default: its quota. */
  readonly floodCalls?: number

  /** Access tokens of the clients that stall. Default: a single operator. */
  readonly tokens?: readonly string[]

  readonly heapMib?: number

  /** True if the node may reject every call, because it has no room for even one response. */
  readonly isResponseTooLarge?: true
}

/** The number of calls that a node lets one client keep open by default. */
export const clientQuota = { longPolls: 10_000, streams: 1_000 }

export const operators = ['ann', 'cat', 'dan']

/** Users of the custom service. Ten are enough to exhaust the quota that all users share. */
const users = Array.from({ length: 10 }, (_, index) => `user${index}`)

/** The node's limit, `backupsMax`. */
const concurrentBackupsMax = 4

/** The default of the store setting with the same name. */
const responseBytesMax = 64 * 2 ** 20

const largeValuesPerResponseMax = Math.floor(responseBytesMax / largeValueBytes)

const largeValueReads = (count: number): object[] =>
  Array(count).fill({ request_range: { key: btoa(largeValueKey) } })

/** All keys with the prefix `app/`, since `0` is the character after `/`. */
const appKeyRange = { key: btoa('app/'), range_end: btoa('app0') }

const fragmentedWatch = { create_request: { ...appKeyRange, fragment: true, prev_kv: true } }
const contendedEtcdLock = { input: { name: btoa('app') }, change: putLargeValueAndGrantLease, rounds: 100 }

/**
 * Just under a full quota of long polls wait for the holder to lose its lock, while the lock's value keeps
 * changing.
 */
const pollsDuringBurst = {
  input: { ...grantedRequest, until: 'lost' },
  floodCalls: clientQuota.longPolls - 100,
  rounds: 0,
  change: updateLockValue,
  finalChange: updateLockValueInBurst,
}

const customServiceCases: readonly StallCase[] = [
  { endpoint: route('POST', '/watches/notes/table'), change: rewriteNotes },
  {
    endpoint: route('POST', '/watches/notes/table'),
    variant: 'many users',
    change: rewriteNotes,
    tokens: users,
  },
  { endpoint: route('POST', '/watches/notes/value'), change: rewriteNotes },
  { endpoint: route('POST', '/events/notes'), change: rewriteNotes },
  { endpoint: route('POST', '/commands/notes/enter'), input: {}, change: rewriteNotes },
  {
    endpoint: route('POST', '/commands/notes/enter'),
    variant: 'large',
    input: { text: 'x'.repeat(30_000) },
    change: rewriteNotes,
  },
  { endpoint: route('POST', '/queries/notes/untilOpen'), change: rewriteNotes, tokens: operators },
  {
    endpoint: route('POST', '/queries/notes/untilOpen'),
    variant: 'many users',
    change: rewriteNotes,
    tokens: users,
  },
]

const builtInServiceCases: readonly StallCase[] = [
  { endpoint: route('POST', '/watches/admin/status'), change: rewriteNotes },
  { endpoint: route('POST', '/watches/admin/timeline'), change: rewriteNotes },
  { endpoint: route('POST', '/watches/admin/log'), change: putMediumValues },
  {
    endpoint: route('GET', '/backup'),
    change: rewriteNotes,
    floodCalls: concurrentBackupsMax,
    tokens: operators,
  },

  { endpoint: route('POST', '/commands/locks/acquire'), input: queuedRequest, change: updateLockValue },
  {
    endpoint: route('POST', '/queries/locks/request'),
    input: { session: queuedRequest.session, id: queuedRequest.id },
    change: updateLockValue,
  },
  {
    endpoint: route('POST', '/queries/locks/get'),
    input: { lock: busyLock },
    change: rewriteNotesAndReadLockTag,
  },
  { endpoint: route('POST', '/queries/locks/request'), variant: '2,000 changes', ...pollsDuringBurst },
  {
    endpoint: route('POST', '/queries/locks/request'),
    variant: '2,000 changes, and room for all polls',
    ...pollsDuringBurst,
    heapMib: 4_096,
  },
  { endpoint: route('POST', '/watches/locks/locks'), input: {}, change: updateLockValue },
  { endpoint: route('POST', '/watches/locks/changes'), input: {}, change: updateLockValue },
  {
    endpoint: route('POST', '/watches/locks/losses'),
    input: { session: queuedRequest.session },
    change: updateLockValue,
  },

  { endpoint: route('POST', '/watches/jobs/changes'), change: addAndRunJob },
  { endpoint: route('POST', '/watches/jobs/output'), input: { run: 1 }, change: addAndRunJob },
  { endpoint: route('POST', '/watches/jobs/attempts'), input: { handlers: ['work'] }, change: addAndRunJob },
]

const storeCases: readonly StallCase[] = [
  { endpoint: route('POST', '/watches/store/changes'), input: {}, change: putSmallValues, rounds: 4 },
  {
    endpoint: route('POST', '/watches/store/changes'),
    variant: 'large values',
    input: {},
    change: putLargeValue,
  },
  { endpoint: route('POST', '/queries/store/list'), input: { limit: 1_000 }, change: putMediumValues },
  { endpoint: route('GET', '/keys/{*}'), change: putLargeValue },

  { endpoint: etcd('Watch/Watch'), input: fragmentedWatch, change: putSmallValues, rounds: 4 },
  {
    endpoint: etcd('Watch/Watch'),
    variant: 'no fragments',
    input: { create_request: appKeyRange },
    change: putSmallValues,
    rounds: 4,
  },
  { endpoint: etcd('Watch/Watch'), variant: 'large values', input: fragmentedWatch, change: putLargeValue },
  { endpoint: etcd('KV/Range'), input: appKeyRange, change: putMediumValues, floodCalls: 200 },
  {
    endpoint: etcd('KV/Txn'),
    input: { success: largeValueReads(largeValuesPerResponseMax) },
    change: putLargeValue,
    floodCalls: 16,
    rounds: 0,
    isResponseTooLarge: true,
  },
  {
    endpoint: etcd('KV/Txn'),
    variant: 'a put',
    input: { success: [{ request_put: { key: btoa('other') } }, ...largeValueReads(5)] },
    change: putLargeValue,
    floodCalls: 200,
  },
  { endpoint: etcd('Lease/LeaseKeepAlive'), input: { ID: 1 }, change: rewriteNotes },
  {
    endpoint: etcd('Maintenance/Snapshot'),
    input: {},
    change: putMediumValues,
    floodCalls: concurrentBackupsMax,
    tokens: operators,
  },
  { endpoint: etcd('Lock/Lock'), ...contendedEtcdLock },
  { endpoint: etcd('Election/Campaign'), ...contendedEtcdLock },
  { endpoint: etcd('Election/Observe'), ...contendedEtcdLock },
]

/** Each group has its own test file, so that no file reaches the timeout. */
export const caseGroups = { user: customServiceCases, services: builtInServiceCases, store: storeCases }

const exemptEtcdMethods = [
  /^Auth\//,
  /^Cluster\//,
  /^Election\/(Proclaim|Leader|Resign)/,
  /^KV\/(Put|DeleteRange|Compact)/,
  /^Lease\/Lease(Grant|Revoke|TimeToLive|Leases)/,
  /^Lock\/Unlock/,
  /^Maintenance\/(Alarm|Status|Defragment|Hash)/,
]

const exemptPaths = [
  /^\/keys/,
  /^\/websocket/,
  /^\/(healthz|readyz)/,
  /^\/tls\/ca/,
  /^\/(admin\/)?openapi\.json/,
  /^\/(\w+\/)?metrics/,
]

/**
 * An endpoint needs no case if it never waits, and its response is either short or built in the same way as
 * that of `KV/Txn` or `GET /keys`, which do have cases.
 */
export function isExempt(endpoint: Endpoint): boolean {
  if (endpoint.type === 'etcd') return exemptEtcdMethods.some((pattern) => pattern.test(endpoint.name))
  return exemptPaths.some((pattern) => pattern.test(endpoint.template))
}
