// etcd's Lease service. etcd expresses TTLs in seconds, whereas the store uses milliseconds.

import { Rejection } from '@quorate/core'
import type { Identity } from '@quorate/server'
import { mayUse, ttlMsMax } from '../machine/leases.ts'
import type { Pausable } from '../machine/reads.ts'
import type { StoreState } from '../machine/state.ts'
import { toCaller } from '../server/key-scope.ts'
import { etcdError } from './errors.ts'
import { type Etcd, formatId, type Int64, type Methods, toBigInt, toLeaseId, toNumber } from './messages.ts'
import { RequestReader, Wakeup } from './waiting.ts'

const msPerSecond = 1_000

/** Shorter TTLs are raised to this minimum, as in etcd with its default timeouts. */
const ttlSecondsMin = 2

/** The TTL that etcd reports for a lease that does not exist. */
const missingLeaseTtl = -1

/** Maximum number of concurrent renewals on one stream. */
const renewalsInFlightMax = 64

const listedLeasesPerPause = 1_000

interface LeaseRequest {
  readonly ID: Int64
}

interface GrantRequest extends LeaseRequest {
  readonly TTL: Int64
}

interface TimeToLiveRequest extends LeaseRequest {
  readonly keys: boolean
}

export const leaseMethods = (etcd: Etcd): Methods => ({
  LeaseGrant: {
    role: 'client',
    async respond(request: GrantRequest, call) {
      const ttlSeconds = Math.max(ttlSecondsMin, toNumber(request.TTL))
      const ttlMs = ttlSeconds * msPerSecond
      if (ttlMs > ttlMsMax) throw etcdError('ttlTooLarge')

      const { id, revision } = await etcd.store.grant(call, { id: toLeaseId(request.ID), ttlMs })
      return { header: etcd.header(revision), ID: formatId(id), TTL: ttlSeconds }
    },
  },

  LeaseRevoke: {
    role: 'client',
    async respond({ ID }: LeaseRequest, call) {
      const revision = await etcd.store.revoke(call, toBigInt(ID))
      return { header: etcd.header(revision) }
    },
  },

  LeaseKeepAlive: {
    role: 'client',
    async *stream(requests: AsyncIterable<LeaseRequest>, call) {
      const renew = ({ ID }: LeaseRequest) => keepAlive(etcd, call.identity, toBigInt(ID))
      yield* pipelineRenewals(requests, renew, new Wakeup(call))
    },
  },

  // The next two responses can be long, so the methods return a function that builds them on demand.
  LeaseTimeToLive: {
    role: 'reader',
    respond(request: TimeToLiveRequest, { identity }) {
      return () => etcd.store.node.read((state) => readTimeToLive(etcd, state, identity, request))
    },
  },

  LeaseLeases: {
    role: 'reader',
    respond(_, { identity }) {
      const { node } = etcd.store
      return () => node.read((state) => node.runPausable(listLeases(etcd, state, identity)))
    },
  },
})

/**
 * Runs renewals concurrently, and yields their responses in the order of the requests. A client renews all
 * its leases over one stream, and handling a few hundred of them one by one would take too long.
 */
async function* pipelineRenewals(
  requests: AsyncIterable<LeaseRequest>,
  renew: (request: LeaseRequest) => Promise<object>,
  wakeup: Wakeup,
): AsyncIterable<object> {
  const inFlight: Promise<object>[] = []
  const reader = new RequestReader(requests, wakeup, renewalsInFlightMax)

  while (inFlight.length > 0 || !reader.isExhausted) {
    const request = inFlight.length < renewalsInFlightMax ? reader.poll() : undefined

    if (request !== undefined) {
      const response = renew(request)
      // Avoid an unhandled rejection. The error is thrown below, once this response is first in line.
      response.catch(() => {})
      inFlight.push(response)
    } else if (inFlight.length > 0) {
      yield await (inFlight.shift() as Promise<object>)
    } else {
      await wakeup.wait()
    }
  }
}

async function keepAlive({ store, header }: Etcd, identity: Identity, id: bigint): Promise<object> {
  try {
    const { revision, ttlMs } = await store.keepAlive(identity, id)
    return { header: header(revision), ID: formatId(id), TTL: Math.ceil(ttlMs / msPerSecond) }
  } catch (error) {
    const isMissing = error instanceof Rejection && error.code === 'lease-not-found'
    if (!isMissing) throw error

    // Respond without a TTL instead of failing, so that the stream stays open for the client's other leases.
    return { header: header(store.node.state.revision), ID: formatId(id) }
  }
}

function readTimeToLive(
  etcd: Etcd,
  state: StoreState,
  identity: Identity,
  request: TimeToLiveRequest,
): object {
  const id = toBigInt(request.ID)
  const lease = etcd.store.describeLease(state, identity, id, { withKeys: request.keys })
  const header = etcd.header(state.revision)
  if (lease === null) return { header, ID: formatId(id), TTL: missingLeaseTtl }

  return {
    header,
    ID: formatId(id),
    TTL: Math.floor(lease.remainingMs / msPerSecond),
    grantedTTL: Math.ceil(lease.ttlMs / msPerSecond),
    keys: lease.keys,
  }
}

function* listLeases(etcd: Etcd, state: StoreState, identity: Identity): Pausable<object> {
  const caller = toCaller(identity)
  const leases: object[] = []
  let visitedCount = 0

  for (const [, lease] of state.leases) {
    if (mayUse(lease, caller)) leases.push({ ID: formatId(lease.id) })

    visitedCount += 1
    if (visitedCount % listedLeasesPerPause === 0) yield
  }
  return { header: etcd.header(state.revision), leases }
}
