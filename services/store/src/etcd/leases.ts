// The service Lease. etcd counts TTLs in seconds.

import { Rejection } from '@quorate/core'
import type { Identity } from '@quorate/server'
import { mayUse, ttlMsMax } from '../machine/leases.ts'
import type { Pausable } from '../machine/reads.ts'
import { keyBytes, type StoreState } from '../machine/state.ts'
import { callerOf } from '../server/key-scope.ts'
import { etcdError } from './errors.ts'
import { type Etcd, type Int64, type Methods, toBigInt, toLease, toNumber } from './messages.ts'
import { Reader, Wakeup } from './waiting.ts'

/** Shortest TTL in seconds, as in etcd with its default timeouts. */
const ttlMin = 2

interface LeaseRequest {
  readonly ID: Int64
}

export function leaseMethods({ store, header }: Etcd): Methods {
  const { node } = store

  /**
   * A lease that does not exist gets a response without a TTL, so that the stream continues for the others.
   */
  async function keepAlive(identity: Identity, id: bigint): Promise<object> {
    try {
      const { revision, ttlMs } = await store.keepAlive(identity, id)
      return { header: header(revision), ID: `${id}`, TTL: Math.ceil(ttlMs / 1_000) }
    } catch (error) {
      if (!(error instanceof Rejection && error.code === 'lease-not-found')) throw error
      return { header: header(node.state.revision), ID: `${id}` }
    }
  }

  function* list(state: StoreState, identity: Identity): Pausable<object> {
    const leases: object[] = []
    const caller = callerOf(identity)
    let steps = 0
    for (const [, lease] of state.leases) {
      if (mayUse(lease, caller)) leases.push({ ID: `${lease.id}` })
      if (++steps % 1_000 === 0) yield
    }
    return { header: header(state.revision), leases }
  }

  return {
    LeaseGrant: {
      role: 'client',
      async respond(request: LeaseRequest & { readonly TTL: Int64 }, call) {
        const ttlMs = Math.max(ttlMin, toNumber(request.TTL)) * 1_000
        if (ttlMs > ttlMsMax) throw etcdError('ttlTooLarge')
        const { id, revision } = await store.grant(call, { id: toLease(request.ID), ttlMs })
        return { header: header(revision), ID: `${id}`, TTL: ttlMs / 1_000 }
      },
    },
    LeaseRevoke: {
      role: 'client',
      respond: async ({ ID }: LeaseRequest, call) => ({
        header: header(await store.revoke(call, toBigInt(ID))),
      }),
    },
    LeaseKeepAlive: {
      role: 'client',
      // A client renews all its leases on one stream. One after the other, a few hundred would need too long.
      async *stream(requests: AsyncIterable<LeaseRequest>, call) {
        const renew = ({ ID }: LeaseRequest) => keepAlive(call.identity, toBigInt(ID))
        yield* inOrder(requests, renew, new Wakeup(call))
      },
    },
    LeaseTimeToLive: {
      role: 'reader',
      respond:
        ({ ID, keys: withKeys }: LeaseRequest & { readonly keys: boolean }, { identity }) =>
        () =>
          node.read((state) => {
            const id = toBigInt(ID)
            const lease = store.describeLease(state, identity, id, withKeys)
            const known = { header: header(state.revision), ID: `${id}` }
            if (lease === null) return { ...known, TTL: -1 }
            const TTL = Math.floor(lease.remainingMs / 1_000)
            const grantedTTL = Math.ceil(lease.ttlMs / 1_000)
            return { ...known, TTL, grantedTTL, keys: lease.keys.map(keyBytes) }
          }),
    },
    LeaseLeases: {
      role: 'reader',
      respond:
        (_, { identity }) =>
        () =>
          node.read((state) => store.finish(list(state, identity))),
    },
  }
}

/** Renewals of one stream that may be in flight. */
const renewalsMax = 64

/** Handles several requests at the same time, and yields the responses in their order. */
async function* inOrder<Request>(
  requests: AsyncIterable<Request>,
  respond: (request: Request) => Promise<object>,
  wakeup: Wakeup,
): AsyncIterable<object> {
  const open: Promise<object>[] = []
  const reader = new Reader(requests, wakeup, renewalsMax)
  while (open.length > 0 || !reader.isOver) {
    const request = open.length < renewalsMax ? reader.take() : undefined
    if (request !== undefined) {
      const responded = respond(request)
      // The error is thrown below, when this response is next.
      responded.catch(() => {})
      open.push(responded)
    } else if (open.length > 0) yield await (open.shift() as Promise<object>)
    else await wakeup.wait()
  }
}
