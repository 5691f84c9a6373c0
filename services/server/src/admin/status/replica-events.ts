// Translates a replica's events into timeline events that an operator can read.
//
// A ring is the set of hosts that Corosync connects, and a view is the set of this group's processes on that
// ring. When the view changes, its members hold a round, which starts a new epoch in which they can commit.

import { isDeepStrictEqual } from 'node:util'
import { formatBytes } from '@quorate/client/internal'
import { describeWarning, type Member, type Replica, type ReplicaEventMap } from '@quorate/core'
import { cliName } from '../../service/cli-name.ts'
import type { NewEvent } from '../../service/reports.ts'
import type { GroupStatus } from './group-status.ts'
import { logQuorum, nameNodes } from './operator-messages.ts'
import type { Timeline } from './timeline.ts'

type ViewEvent = ReplicaEventMap['view']
type EpochEvent = ReplicaEventMap['epoch']
type Departure = ViewEvent['left'][number]
type Unsubscribe = () => void

const departureCauses: Readonly<Record<Departure['reason'], string>> = {
  left: 'its service has stopped',
  'process-died': 'its service has died, or its Corosync was stopped',
  'node-lost': 'its host has died or was cut off',
}

/**
 * Starts to record a replica's events in the timeline.
 *
 * @returns a function that stops recording membership events. Call it before shutting down, or nodes that
 * stop together will report each other as missing
 */
export function recordReplica(
  replica: Replica,
  timeline: Timeline,
  status: Pick<GroupStatus, 'share' | 'describeOutage'>,
): Unsubscribe {
  replica.on('warning', (warning) => timeline.record(toWarningEvent(warning)))
  replica.on('migrated', (migration) => timeline.record(toMigrationEvent(migration)))
  replica.on('effect-failed', (failure) => timeline.record(toEffectEvent(failure)))
  replica.on('transfer', (transfer) => {
    const event = toTransferEvent(replica.status.self.nodeid, transfer)
    timeline.record(event)
    status.share(event)
  })

  // A node hands over while it shuts down, so these listeners must outlive the ones below.
  recordHandOvers(replica, timeline)

  const unsubscribers = [
    recordViews(replica, timeline),
    replica.on('epoch', (epoch) => timeline.record(toRoundEvent(epoch))),
    recordVoterChanges(replica, timeline),
    logQuorum(
      replica,
      (message, canCommit) =>
        timeline.record({ kind: 'quorum', level: canCommit ? 'info' : 'warn', message }),
      status.describeOutage,
    ),
  ]

  return () => {
    for (const unsubscribe of unsubscribers) unsubscribe()
  }
}

/** Records how each view differs from the previous one. */
function recordViews(replica: Replica, timeline: Timeline): Unsubscribe {
  let lastRing: string | undefined
  let lastMembers = replica.status.members

  return replica.on('view', (view) => {
    const events = view.left.map(toDepartureEvent)
    if (view.ring !== lastRing) events.push(toRingEvent(view, lastRing))
    events.push(...listNewcomers(lastMembers, view.members).map(toJoinEvent))

    lastRing = view.ring
    lastMembers = view.members
    for (const event of events) timeline.record(event)
  })
}

function listNewcomers(previous: readonly Member[], current: readonly Member[]): Member[] {
  // In the first view, it is this node that has joined the others.
  if (previous.length === 0) return []

  return current.filter(
    ({ nodeid, pid }) => !previous.some((old) => old.nodeid === nodeid && old.pid === pid),
  )
}

/** Records each completed change to the voters. The initial voters do not count as a change. */
function recordVoterChanges(replica: Replica, timeline: Timeline): Unsubscribe {
  let lastVoters: readonly number[] | undefined

  return replica.on('voters', ({ voters }) => {
    const from = lastVoters
    const to = voters.nodeids
    lastVoters = to

    const isInProgress = voters.next !== undefined
    if (from === undefined || isInProgress || isDeepStrictEqual(from, to)) return

    const message = `The voters are now ${to.join(', ')} (before: ${from.join(', ')})`
    timeline.record({ kind: 'voters', level: 'info', message, facts: { from, to } })
  })
}

/**
 * Under the `votequorum` policy, records when a voter hands over to the others (R5.44) and when it returns
 * (R5.45). Both only count once the group has committed their epoch, which the `quorum` event signals.
 */
function recordHandOvers(replica: Replica, timeline: Timeline): void {
  let adopted: EpochEvent | undefined
  let committed: EpochEvent | undefined

  replica.on('epoch', (epoch) => {
    adopted = epoch
  })

  replica.on('quorum', () => {
    const previous = committed
    committed = adopted
    if (committed === undefined || replica.status.voters.policy !== 'votequorum') return

    for (const event of toHandOverEvents(committed, previous)) timeline.record(event)
  })
}

function* toHandOverEvents(
  { voting, leaving }: EpochEvent,
  previous: EpochEvent | undefined,
): Iterable<NewEvent> {
  for (const node of leaving) {
    if (previous?.leaving.includes(node)) continue

    const message = `Node ${node} has handed over to ${nameNodes(voting)}. From now on, the newest data is there`
    yield { kind: 'voters', level: 'info', message, facts: { node, voting } }
  }

  for (const node of voting) {
    if (previous === undefined || previous.voting.includes(node)) continue

    const message = `Node ${node} has caught up, and votes again`
    yield { kind: 'voters', level: 'info', message, facts: { node, voting } }
  }
}

function toJoinEvent({ nodeid: node }: Member): NewEvent {
  return { kind: 'ring', level: 'info', message: `Node ${node} has joined the group`, facts: { node } }
}

function toDepartureEvent({ nodeid: node, reason }: Departure): NewEvent {
  const message = `Node ${node} has left the group: ${departureCauses[reason]}`
  return { kind: 'ring', level: reason === 'left' ? 'info' : 'warn', message, facts: { node, reason } }
}

/** Describes a new ring, which Corosync calls a change of the totem configuration. */
function toRingEvent({ ring, nodeids }: ViewEvent, lastRing: string | undefined): NewEvent {
  const name = `ring ${ring} of ${nameNodes(nodeids)}`
  const message =
    lastRing === undefined ? `This node is in Corosync's ${name}` : `Corosync has formed ${name}`
  return { kind: 'ring', level: 'info', message, facts: { ring, nodeids } }
}

function toRoundEvent(epoch: EpochEvent): NewEvent {
  const { ballot, coordinator, nodeids, base, roundMs } = epoch
  const message =
    `Node ${coordinator} has finished a round in ${roundMs} ms: ` +
    `epoch ${ballot} of ${nameNodes(nodeids)} starts after entry ${base}`

  return { kind: 'round', level: 'info', message, facts: { ...epoch } }
}

function toTransferEvent(node: number, transfer: ReplicaEventMap['transfer']): NewEvent {
  const { from, to, snapshot, donor, bytes, durationMs } = transfer

  let content = snapshot === null ? `the entries ${from + 1} to ${to}` : `a snapshot of entry ${snapshot}`
  if (donor !== null) content += ` from node ${donor}`

  const message = `Node ${node} has caught up: it received ${content}, ${formatBytes(bytes)} in ${durationMs} ms`
  return { kind: 'transfer', level: 'info', message, facts: { node, ...transfer } }
}

function toMigrationEvent({ from, to }: ReplicaEventMap['migrated']): NewEvent {
  const message = `The group has migrated its state from version ${from} to ${to}`
  return { kind: 'migration', level: 'info', message, facts: { from, to } }
}

function toWarningEvent(warning: ReplicaEventMap['warning']): NewEvent {
  // Some warnings carry an error. It is kept out of the facts, which must be plain JSON.
  const { error, ...facts } = { error: undefined, ...warning }
  return { kind: 'warning', level: 'warn', message: describeWarning(warning, cliName()), facts, error }
}

function toEffectEvent({ error, cause, ...facts }: ReplicaEventMap['effect-failed']): NewEvent {
  const message = `Attempt ${facts.attempt} of the effect ${facts.key} has failed on this node: ${error}`
  return { kind: 'effect', level: 'warn', message, facts, error: cause }
}
