// The methods of etcd's Cluster, Maintenance and Auth services that make sense for Quorate. Some report Raft
// concepts, such as the leader and the term, for which we supply stand-ins to satisfy etcd's tools.

import { createHash } from 'node:crypto'
import type { ReplicaStatus } from '@quorate/core'
import { RequestError } from '@quorate/server'
import { Quota, RpcError } from '@quorate/server/internal'
import { checkRevision } from '../machine/compaction.ts'
import { type Pausable, scan } from '../machine/reads.ts'
import { keyBytes, positionAt, type StoreState, unpackValue } from '../machine/state.ts'
import { hasNoSpace } from '../server/problems.ts'
import { etcdError } from './errors.ts'
import {
  type Etcd,
  type EtcdCall,
  type Int64,
  type Method,
  type Methods,
  raftTerm,
  toNumber,
} from './messages.ts'
import { encodeSnapshot } from './snapshot.ts'

/** The etcd release that the store emulates. Kubernetes and Patroni enable features based on it. */
export const etcdVersion = '3.5.16'

/** Maximum number of concurrent snapshots per operator and node. Each one pins an old state in memory. */
const snapshotsMax = 4

/** Hashing pauses after this many bytes, where each row counts as its value plus a fixed overhead. */
const hashedBytesPerPause = 500_000
const hashOverheadBytesPerRow = 1_000

const alarmTypes = { none: 0, noSpace: 1 }
const alarmActions = { list: 0, raise: 1 }

// etcd's placeholders for missing values.
const noLeader = 0
const neverCompacted = -1

interface AlarmRequest {
  readonly action: number
  readonly alarm: number
}

export const clusterMethods = ({ store: { node }, header }: Etcd): Methods => ({
  MemberList: {
    // As in etcd, this needs no credentials. Patroni lists the members before it authenticates.
    role: null,
    async respond({ linearizable }: { readonly linearizable: boolean }) {
      if (linearizable) await node.barrier()

      const members = node.status.nodes.map(({ node: nodeid, name, url, role }) => {
        // A node that is reachable only from its own host advertises no URL, but we know our own.
        const needsLocalUrl = url === null && nodeid === node.nodeid
        const clientUrl = needsLocalUrl ? node.pageUrl : url
        const clientURLs = clientUrl === null ? [] : [clientUrl]
        return { ID: nodeid, name, clientURLs, isLearner: role !== 'voter' }
      })
      return { header: header(0), members }
    },
  },
})

export const maintenanceMethods = (etcd: Etcd): Methods => ({
  Alarm: {
    role: 'reader',
    roleOf: (request: AlarmRequest) => (changesAlarm(request) ? 'operator' : 'reader'),
    audit: ({ action }: AlarmRequest) => ({ isRaised: action === alarmActions.raise }),
    respond: (request: AlarmRequest, call) => handleAlarm(etcd, request, call),
  },

  Status: { role: 'reader', respond: () => readStatus(etcd) },

  // The store lives in memory, so there is nothing to defragment.
  Defragment: { role: 'reader', respond: () => ({ header: etcd.header(etcd.store.node.state.revision) }) },

  Hash: { role: 'operator', respond: () => readHash(etcd) },

  HashKV: {
    role: 'operator',
    respond: ({ revision }: { readonly revision: Int64 }) => readHash(etcd, toNumber(revision)),
  },

  Snapshot: snapshotMethod(etcd),
})

export const authMethods = ({ store: { node }, header }: Etcd): Methods => ({
  Authenticate: {
    role: null,
    /** The password is one of our access tokens. We return it, and the client sends it with each call. */
    async respond({ name, password: token }: { readonly name: string; readonly password: string }) {
      const isValid = (): boolean => node.identities.findName(token) === name

      // Catch up before rejecting the token, which may have been created on another node a moment ago.
      if (!isValid()) await node.barrier()
      if (!isValid()) throw etcdError('authenticationFailed')

      return { header: header(node.state.revision), token }
    },
  },
})

function changesAlarm({ action, alarm }: AlarmRequest): boolean {
  return action !== alarmActions.list && alarm !== alarmTypes.none
}

/** Lists, raises or clears the NOSPACE alarm. The response to a change lists the alarm that it affected. */
async function handleAlarm(
  { store: { node }, header }: Etcd,
  request: AlarmRequest,
  { submit }: EtcdCall,
): Promise<object> {
  const { action, alarm } = request

  // Also probe the group, because `etcdctl endpoint health` lists the alarms and must notice a hung Corosync.
  const [wasFull] = await Promise.all([node.read(() => hasNoSpace(node)), node.probe()])

  let listsNoSpace: boolean
  if (changesAlarm(request)) {
    if (alarm !== alarmTypes.noSpace) throw new RpcError('unimplemented', 'The only alarm is NOSPACE')

    const isRaised = action === alarmActions.raise
    await submit.setAlarm(isRaised)
    listsNoSpace = wasFull || isRaised
  } else {
    const matchesType = alarm === alarmTypes.none || alarm === alarmTypes.noSpace
    listsNoSpace = wasFull && action === alarmActions.list && matchesType
  }

  const alarms = listsNoSpace ? [{ memberID: node.nodeid, alarm: alarmTypes.noSpace }] : []
  return { header: header(node.state.revision), alarms }
}

function readStatus({ store: { node }, header }: Etcd): object {
  const { state, replica, hasMajority } = node
  const { committed, applied, role } = replica.status

  const errors: string[] = []
  if (!hasMajority) errors.push(etcdError('noLeader').message)
  if (hasNoSpace(node)) errors.push(`memberID:${node.nodeid} alarm:NOSPACE `)
  if (replica.internals.isHalted) errors.push(`memberID:${node.nodeid} alarm:CORRUPT `)

  return {
    header: header(state.revision),
    version: etcdVersion,
    dbSize: state.bytes,
    dbSizeInUse: state.bytes,
    raftIndex: committed,
    raftAppliedIndex: applied,
    raftTerm,
    errors,
    isLearner: role !== 'voter',
    leader: hasMajority ? chooseLeader(replica.status) : noLeader,
  }
}

/**
 * Every node accepts writes, but tools expect exactly one leader. All connected nodes name the same one: the
 * node that leads the background work if it is present, and otherwise the first voter that is.
 */
function chooseLeader({ leader, voters, members }: ReplicaStatus): number {
  const present = members.map(({ nodeid }) => nodeid)
  const candidates = [leader?.nodeid ?? noLeader, ...voters.nodeids, ...present]
  return candidates.find((nodeid) => present.includes(nodeid)) ?? noLeader
}

/** Hashes this node's local state at the requested revision, or at the current one if none is given. */
function readHash({ store, header }: Etcd, requestedRevision = 0): Promise<object> {
  const allowStale = true

  return store.node.readMaybeStale(allowStale, async (state) => {
    if (requestedRevision > 0) checkRevision(state, requestedRevision)
    const revision = requestedRevision > 0 ? requestedRevision : state.revision

    const hash = await store.node.runPausable(hashKeys(state, revision))
    return { header: header(state.revision), hash, compact_revision: state.compacted || neverCompacted }
  })
}

/** Returns a 32-bit hash on which all nodes agree for a given revision. It does not match a real etcd's. */
function* hashKeys(state: StoreState, revision: number): Pausable<number> {
  const hash = createHash('sha256')
  let bytesSincePause = 0

  for (const entry of scan(state, { from: '' }, positionAt(revision + 1))) {
    if (entry !== undefined) {
      const { key, value, modRevision } = entry
      hash
        .update(`${key.length},${value.length},${modRevision}`)
        .update(keyBytes(key))
        .update(unpackValue(value))
      bytesSincePause += value.length
    }

    bytesSincePause += hashOverheadBytesPerRow
    if (bytesSincePause >= hashedBytesPerPause) {
      bytesSincePause = 0
      yield
    }
  }
  return hash.digest().readUInt32BE()
}

function snapshotMethod({ store: { node } }: Etcd): Method {
  const quota = new Quota(
    () => snapshotsMax,
    (name, limit) => new RequestError(429, 'too-many-backups', `${name} already reads ${limit} snapshots`),
  )

  return {
    role: 'operator',
    audit: () => ({}),
    async *stream(_, call) {
      const releaseQuota = quota.take(call.identity.name)
      try {
        // Unlike a read, a barrier also works while the states differ, when a backup matters most.
        await node.barrier()
        const { state } = node
        call.keepState()

        for await (const blob of node.yielding(encodeSnapshot(state))) {
          if (blob !== undefined) yield { blob }
        }
      } finally {
        releaseQuota()
      }
    },
  }
}
