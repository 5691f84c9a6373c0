// The services Cluster, Maintenance and Auth, as far as they have a meaning here.

import { createHash } from 'node:crypto'
import type { ReplicaStatus } from '@quorate/core'
import { RequestError } from '@quorate/server'
import { Quota, RpcError } from '@quorate/server/internal'
import { checkRevision } from '../machine/compaction.ts'
import { type Pausable, scan } from '../machine/reads.ts'
import { keyBytes, positionAt, type StoreState } from '../machine/state.ts'
import { hasNoSpace } from '../server/problems.ts'
import { etcdError } from './errors.ts'
import { type Etcd, type Int64, type Methods, toNumber } from './messages.ts'
import { encodeSnapshot } from './snapshot.ts'

/** The release of etcd whose behaviour the store has. Kubernetes and Patroni choose their features by it. */
export const etcdVersion = '3.5.16'

export const clusterMethods = ({ store: { node }, header }: Etcd): Methods => ({
  MemberList: {
    // As in etcd. Patroni asks for the members before it authenticates.
    role: null,
    async respond({ linearizable }: { readonly linearizable: boolean }) {
      if (linearizable) await node.barrier()
      const members = node.status.nodes.map(({ node: ID, name, url, role }) => {
        // A node that only applications on its own host can reach advertises no URL.
        const reached = url ?? (ID === node.nodeid ? node.pageUrl : null)
        return { ID, name, clientURLs: reached === null ? [] : [reached], isLearner: role !== 'voter' }
      })
      return { header: header(0), members }
    },
  },
})

/** Snapshots that one operator may read from a node concurrently. Each keeps a past state in memory. */
const snapshotsMax = 4

const alarms = { none: 0, noSpace: 1 }
const actions = { list: 0, raise: 1 }

interface AlarmRequest {
  readonly action: number
  readonly alarm: number
}

const changesAlarm = ({ action, alarm }: AlarmRequest): boolean =>
  action !== actions.list && alarm !== alarms.none

export function maintenanceMethods({ store, header }: Etcd): Methods {
  const { node } = store
  const snapshots = new Quota(
    () => snapshotsMax,
    (name, most) => new RequestError(429, 'too-many-backups', `${name} already reads ${most} snapshots`),
  )
  const hash = (wanted: number) =>
    node.readMaybeStale(true, async (state) => {
      if (wanted > 0) checkRevision(state, wanted)
      const found = await store.finish(hashKeys(state, wanted > 0 ? wanted : state.revision))
      return { header: header(state.revision), hash: found, compact_revision: state.compacted || -1 }
    })
  return {
    Alarm: {
      role: 'reader',
      roleOf: (request: AlarmRequest) => (changesAlarm(request) ? 'operator' : 'reader'),
      audit: ({ action }: AlarmRequest) => ({ isRaised: action === actions.raise }),
      async respond(request: AlarmRequest, { submit }) {
        const { action, alarm } = request
        // `etcdctl endpoint health` lists the alarms, and must notice a hung Corosync.
        const [wasFull] = await Promise.all([node.read(() => hasNoSpace(node)), node.probe()])
        const isChange = changesAlarm(request)
        if (isChange && alarm !== alarms.noSpace) {
          throw new RpcError('unimplemented', 'The only alarm is NOSPACE')
        }
        const isRaised = action === actions.raise
        if (isChange) await submit.setAlarm(isRaised)
        const isListed = isChange ? wasFull || isRaised : wasFull && action === actions.list
        const isWanted = alarm === alarms.none || alarm === alarms.noSpace
        const listed = isListed && isWanted ? [{ memberID: node.nodeid, alarm: alarms.noSpace }] : []
        return { header: header(node.state.revision), alarms: listed }
      },
    },
    Status: {
      role: 'reader',
      respond() {
        const { state, replica, hasMajority } = node
        const { committed, applied, role } = replica.status
        const errors = [
          ...(hasMajority ? [] : [etcdError('noLeader').message]),
          ...(hasNoSpace(node) ? [`memberID:${node.nodeid} alarm:NOSPACE `] : []),
        ]
        return {
          ...{
            header: header(state.revision),
            version: etcdVersion,
            dbSize: state.bytes,
            dbSizeInUse: state.bytes,
          },
          ...{
            raftIndex: committed,
            raftAppliedIndex: applied,
            raftTerm: 1,
            errors,
            isLearner: role !== 'voter',
          },
          leader: hasMajority ? chooseLeader(replica.status) : 0,
        }
      },
    },
    Defragment: { role: 'reader', respond: () => ({ header: header(node.state.revision) }) },
    Hash: { role: 'operator', respond: () => hash(0) },
    HashKV: {
      role: 'operator',
      respond: ({ revision }: { readonly revision: Int64 }) => hash(toNumber(revision)),
    },
    Snapshot: {
      role: 'operator',
      audit: () => ({}),
      async *stream(_, call) {
        const giveBack = snapshots.take(call.identity.name)
        try {
          const state = await node.read((state) => state)
          call.keepState()
          for await (const blob of node.yielding(encodeSnapshot(state))) if (blob) yield { blob }
        } finally {
          giveBack()
        }
      },
    },
  }
}

/**
 * Every node accepts writes, but tools expect one leader. All members of a view choose the same: the leader
 * of the background work if it is present, and otherwise the first present voter.
 */
function chooseLeader({ leader, voters, members }: ReplicaStatus): number {
  const present = members.map(({ nodeid }) => nodeid)
  return [leader?.nodeid ?? 0, ...voters.nodeids, ...present].find((each) => present.includes(each)) ?? 0
}

/**
 * Returns 32 bits that are equal on all nodes for the same revision. They differ from those of a real etcd.
 */
function* hashKeys(state: StoreState, revision: number): Pausable<number> {
  const hash = createHash('sha256')
  let cost = 0
  for (const found of scan(state, { from: '' }, positionAt(revision + 1))) {
    if (found !== undefined) {
      hash
        .update(`${[found.key.length, found.value.length, found.modRevision]}`)
        .update(keyBytes(found.key))
        .update(found.value)
    }
    cost += 1_000 + (found?.value.length ?? 0)
    if (cost < 500_000) continue
    cost = 0
    yield
  }
  return hash.digest().readUInt32BE()
}

export const authMethods = ({ store: { node }, header }: Etcd): Methods => ({
  Authenticate: {
    role: null,
    /** The password is an access token. The client gets it back, and sends it with each call. */
    async respond({ name, password: token }: { readonly name: string; readonly password: string }) {
      const isValid = (): boolean => node.identities.findName(token) === name
      // Another node may have created the token a moment ago.
      if (!isValid()) await node.barrier()
      if (!isValid()) throw etcdError('authenticationFailed')
      return { header: header(node.state.revision), token }
    },
  },
})
