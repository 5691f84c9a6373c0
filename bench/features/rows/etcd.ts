// The features that only etcd's API has: comparisons, leases, and its own locks and elections.

import { action, cell, checkCount, type Feature, type Fixture, rpc, type Setting } from '../feature.ts'
import type { Json } from '../interfaces/api.ts'
import { cancel, prefixRange, toPut } from '../interfaces/grpc.ts'
import { readItems } from '../interfaces/streams.ts'
import { sampleName, sampleValue } from '../sample-data.ts'
import type { EtcdSite } from '../sites.ts'
import { changingCell, type Watched } from '../watch-cells.ts'
import { existingKey, existingRange, sampleEntries } from './keys.ts'

const ttlSeconds = 600

/** The values of the enums `CompareResult.GREATER` and `CompareTarget.MOD`. */
const hasRevisionAbove = { result: 1, target: 2 }

/** Grants a lease with `keyCount` keys, and returns its id. */
async function grantLease({ grpc }: EtcdSite, prefix: string, keyCount: number): Promise<Json> {
  const { ID } = await grpc.call('Lease/LeaseGrant', { TTL: ttlSeconds })
  const success = sampleEntries(prefix, keyCount).map((entry) => ({
    request_put: { ...toPut(entry), lease: ID },
  }))
  if (keyCount > 0) await grpc.call('KV/Txn', { success })
  return ID
}

async function grantUntilFinished({ site, prefix, defer }: Setting<EtcdSite>, keyCount = 0): Promise<Json> {
  const ID = await grantLease(site, prefix, keyCount)
  defer(() => site.grpc.call('Lease/LeaseRevoke', { ID }))
  return ID
}

/** A new name for a lock or an election. */
export const freeName: Fixture<{ name: Buffer; lease: Json }, EtcdSite> = async (setting) => {
  const lease = await grantUntilFinished(setting)
  return (index) => ({ name: Buffer.from(setting.prefix + sampleName(index)), lease })
}

export const lockAndUnlock = action(
  'grpc',
  ['Lock/Lock', 'Lock/Unlock'],
  async (request: object, { grpc }: EtcdSite) => {
    const { key } = await grpc.call('Lock/Lock', request)
    await grpc.call('Lock/Unlock', { key })
  },
)

async function winElection(setting: Setting<EtcdSite>): Promise<Json> {
  const request = { name: Buffer.from(setting.prefix), lease: await grantUntilFinished(setting) }
  const { leader } = await setting.site.grpc.call('Election/Campaign', request)
  return leader
}

const wonElection: Fixture<{ leader: Json; value: Buffer }, EtcdSite> = async (setting) => {
  const leader = await winElection(setting)
  return (index) => ({ leader, value: Buffer.from(sampleValue(index)) })
}

async function observedElection(setting: Setting<EtcdSite>): Promise<Watched> {
  const leader = await winElection(setting)
  const change = (index: number) =>
    setting.site.grpc.call('Election/Proclaim', { leader, value: Buffer.from(sampleValue(index)) })
  return { initialItems: 1, change }
}

/** A function that renews a lease on an open stream. */
const renewal: Fixture<() => Promise<void>, EtcdSite> = async (setting) => {
  const ID = await grantUntilFinished(setting)
  const stream = setting.site.grpc.open('Lease/LeaseKeepAlive')
  const responses = stream[Symbol.asyncIterator]()
  setting.defer(() => cancel(stream))

  return () => () => {
    stream.write({ ID })
    return readItems(responses, 1)
  }
}

export const etcdFeatures: readonly Feature[] = [
  {
    name: 'etcd.compare-and-put',
    cells: [],
    grpc: cell(
      existingKey,
      rpc('KV/Txn', (entry) => ({
        compare: [{ key: Buffer.from(entry.key), ...hasRevisionAbove, mod_revision: 1 }],
        success: [{ request_put: toPut(entry) }],
        failure: [{ request_range: { key: Buffer.from(entry.key) } }],
      })),
    ),
  },
  {
    name: 'etcd.count',
    work: 1_000,
    cells: [],
    grpc: cell(
      existingRange,
      rpc('KV/Range', ({ prefix }) => ({ ...prefixRange(prefix), count_only: true })),
    ),
  },
  {
    name: 'etcd.range-sorted',
    work: 100,
    cells: [],
    grpc: cell(
      existingRange,
      rpc('KV/Range', ({ prefix }) => ({ ...prefixRange(prefix), sort_order: 2, sort_target: 3, limit: 10 })),
    ),
  },
  {
    name: 'etcd.lease-grant',
    cells: [],
    grpc: cell(
      async () => () => ({ TTL: ttlSeconds }),
      action('grpc', ['Lease/LeaseGrant', 'Lease/LeaseRevoke'], async (request, { grpc }: EtcdSite) => {
        const { ID } = await grpc.call('Lease/LeaseGrant', request)
        await grpc.call('Lease/LeaseRevoke', { ID })
      }),
    ),
  },
  {
    name: 'etcd.lease-revoke',
    work: 12,
    cells: [],
    grpc: cell(
      async ({ site, prefix, work }: Setting<EtcdSite>) =>
        (index) =>
          grantLease(site, `${prefix}${index}/`, work),
      rpc('Lease/LeaseRevoke', (ID) => ({ ID })),
    ),
  },
  {
    name: 'etcd.lease-renew',
    cells: [],
    grpc: cell(
      renewal,
      action('grpc', 'Lease/LeaseKeepAlive', (renew) => renew()),
    ),
  },
  {
    name: 'etcd.lease-ttl',
    work: 12,
    cells: [],
    grpc: cell(
      async (setting: Setting<EtcdSite>) => {
        const item = { ID: await grantUntilFinished(setting, setting.work), keyCount: setting.work }
        return () => item
      },
      action('grpc', 'Lease/LeaseTimeToLive', async ({ ID, keyCount }, { grpc }) => {
        const { keys } = await grpc.call('Lease/LeaseTimeToLive', { ID, keys: true })
        checkCount(keys.length, keyCount)
      }),
    ),
  },
  {
    name: 'etcd.lease-list',
    isAllDataWork: true,
    cells: [],
    grpc: cell(
      async (_: Setting<EtcdSite>) => () => ({}),
      rpc('Lease/LeaseLeases', (request) => request),
    ),
  },
  {
    name: 'etcd.campaign',
    cells: [],
    grpc: cell(
      freeName,
      action('grpc', ['Election/Campaign', 'Election/Resign'], async (request, { grpc }) => {
        const { leader } = await grpc.call('Election/Campaign', request)
        await grpc.call('Election/Resign', { leader })
      }),
    ),
  },
  {
    name: 'etcd.proclaim',
    cells: [],
    grpc: cell(
      wonElection,
      rpc('Election/Proclaim', (request) => request),
    ),
  },
  {
    name: 'etcd.leader',
    cells: [],
    grpc: cell(
      wonElection,
      rpc('Election/Leader', ({ leader }) => ({ name: leader.name })),
    ),
  },
  {
    name: 'etcd.observe',
    work: 10,
    callers: 1,
    cells: [],
    grpc: changingCell(observedElection, {
      via: 'grpc',
      covers: ['Election/Observe'],
      open: ({ site, prefix }) => site.grpc.watch('Election/Observe', { name: Buffer.from(prefix) }),
    }),
  },
]
