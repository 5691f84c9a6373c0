// Version 1 of an IP address allocator. It manages pools of addresses, and hands out leases that expire
// unless their owner renews them.
//
// Once a running group has applied these reducers, their behaviour must never change. New features go into
// v2.ts, which reuses what this file exports.

import {
  type Context,
  declareEvents,
  defineMachine,
  type EffectAttempt,
  type EffectOutcome,
  type StateOf,
  Table,
} from '@quorate/core'
import { defineService, query } from '@quorate/server'
import { z } from 'zod'

const hourMs = 3_600_000

const name = z.string().min(1).max(100)
const host = z.int().min(1).max(254)
const forMs = z
  .int()
  .min(100)
  .max(24 * hourMs)
  .default(hourMs)
const leaseHandle = z.object({ address: z.ipv4(), token: z.int() })

/** The addresses from `${network}.${first}` to `${network}.${last}`. */
const range = z
  .strictObject({
    network: z
      .string()
      .refine((network) => z.ipv4().safeParse(`${network}.0`).success, 'expected a prefix such as 10.0.0'),
    first: host,
    last: host,
  })
  .refine(({ first, last }) => first <= last, 'first must not be above last')
export type Range = z.infer<typeof range>

/** `fetch` rejects a URL with a user or a password, and everybody who may read the state would see them. */
function hasLogin(text: string): boolean {
  const url = URL.parse(text)
  return url !== null && (url.username !== '' || url.password !== '')
}

const webhook = z
  .url({ protocol: /^https?$/ })
  .max(1000)
  .refine((url) => !hasLogin(url), 'the URL must not contain a user or a password')

export const newPool = z.strictObject({ name, range, webhook: webhook.optional() })

export interface Lease {
  readonly address: string
  readonly pool: string
  readonly owner: string

  /** Proves ownership to `renew` and `release`. A later lease has a higher token. */
  readonly token: number

  readonly until: Date
}

export interface ExpiryNotice {
  readonly webhook: string
  readonly expired: Lease
}

/** Creates the table of leases, which is keyed by address. */
export const newLeases = () => new Table<Lease>().indexedBy({ owner: (lease) => lease.owner })
type Leases = ReturnType<typeof newLeases>

/** The part of the state that all versions share. */
export interface WithLeases {
  readonly leases: Leases
  readonly pools: { get(name: string): { readonly webhook: string | undefined } | undefined }
}

/** Leases the first free address of the ranges. */
export function grant(
  leases: Leases,
  ranges: readonly Range[],
  { pool, owner, forMs }: { pool: string; owner: string; forMs: number },
  ctx: Context,
): Lease {
  for (const { network, first, last } of ranges) {
    for (let host = first; host <= last; host++) {
      const address = `${network}.${host}`
      if (!leases.has(address)) {
        return extend(leases, { address, pool, owner, token: ctx.revision }, forMs, ctx)
      }
    }
  }

  throw ctx.rejection('pool-full', `All addresses of '${pool}' are leased`)
}

/** Stores a lease with a new expiry time. The timer replaces any earlier one for the same address. */
function extend(leases: Leases, lease: Omit<Lease, 'until'>, forMs: number, ctx: Context): Lease {
  const extended = { ...lease, until: new Date(ctx.timeOfDay + forMs) }
  leases.set(lease.address, extended)
  ctx.schedule(lease.address, { afterMs: forMs }, 'expire', lease.address)
  return extended
}

function findLease(leases: Leases, { address, token }: z.infer<typeof leaseHandle>, ctx: Context): Lease {
  const lease = leases.get(address)
  if (lease?.token !== token) throw ctx.rejection('not-held', `The lease of ${address} has expired`)
  return lease
}

export const machine = defineMachine({
  name: 'ipam',
  version: 1,
  initial: () => ({ pools: new Table<{ range: Range; webhook: string | undefined }>(), leases: newLeases() }),
  events: declareEvents<{ expired: Lease }>(),
  rejections: ['pool-exists', 'no-such-pool', 'pool-full', 'not-held'],
  inputs: {
    createPool: newPool,
    allocate: z.strictObject({ pool: name, owner: name, forMs }),
    renew: leaseHandle.extend({ forMs }),
    release: leaseHandle,
  },
  effects: {
    notify: {
      timeoutMs: 10_000,
      retry: { attempts: 10 },
      // The outcome does not affect the state. The parameters only declare the effect's types.
      done(_state: WithLeases, _input: ExpiryNotice, _outcome: EffectOutcome<void>) {},
    },
  },
  timers: {
    expire({ pools, leases }: WithLeases, address: string, ctx) {
      const expired = leases.get(address)
      if (expired === undefined) return

      leases.delete(address)
      ctx.emit({ expired })

      const webhook = pools.get(expired.pool)?.webhook
      if (webhook !== undefined) ctx.start(`${expired.token}`, 'notify', { webhook, expired })
    },
  },
  reducers: {
    createPool({ pools }, { name, range, webhook }, ctx) {
      if (pools.has(name)) throw ctx.rejection('pool-exists', `There is a pool '${name}' already`)
      pools.set(name, { range, webhook })
    },

    allocate({ pools, leases }, request, ctx) {
      const pool = pools.get(request.pool)
      if (pool === undefined) throw ctx.rejection('no-such-pool', `There is no pool '${request.pool}'`)
      return grant(leases, [pool.range], request, ctx)
    },

    renew({ leases }: WithLeases, input, ctx) {
      const lease = findLease(leases, input, ctx)
      return extend(leases, lease, input.forMs, ctx)
    },

    release({ leases }: WithLeases, input, ctx) {
      const lease = findLease(leases, input, ctx)
      leases.delete(lease.address)
      ctx.cancel(input.address)
    },
  },
})

/**
 * Tells a pool's webhook that a lease has expired. If this throws, the group tries again, if possible on
 * another node. The id is the same each time, so the receiver can drop a notice that it already has.
 */
async function notify({ webhook, expired }: ExpiryNotice, { id, signal }: EffectAttempt) {
  const response = await fetch(webhook, {
    method: 'POST',
    headers: { 'content-type': 'application/json', 'idempotency-key': id },
    body: JSON.stringify({ expired }),
    redirect: 'manual', // Otherwise, the status 200 of a login page would count as a success.
    signal,
  })
  await response.body?.cancel()

  if (!response.ok) throw new Error(`The webhook responded with ${response.status}`)
}

/** Queries that depend only on the leases can be reused with later versions of the state. */
type LeaseState = Pick<StateOf<typeof machine>, 'leases'>

export const service = defineService({
  machine,
  commands: { allocate: 'client', renew: 'client', release: 'client', createPool: 'operator' },
  queries: {
    leasesOf: query(name, ({ leases }: LeaseState, owner) =>
      [...leases.where('owner', owner)].map(([, lease]) => lease),
    ),
  },
  watches: { leases: (state: LeaseState) => state.leases },
  events: 'reader',
  perform: { notify },
  concurrency: { notify: 20 },
})
