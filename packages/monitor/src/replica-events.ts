// Translates a replica's events into log events that an operator can read.
//
// A ring is the set of hosts that Corosync connects, and a view is the set of this group's processes on that
// ring. When the view changes, its members hold a round, which starts a new epoch in which they can commit.

import { isDeepStrictEqual } from 'node:util'
import { describeWarning, type Member, type Problem, type Replica, type ReplicaEventMap } from '@quorate/core'
import { describeNodes } from '@quorate/core/internal'
import { formatBytes, formatExplanation } from '@quorate/util'
import type { LogEvent } from './event-log.ts'

interface Recorder {
  record(event: LogEvent): void

  /** Puts the replica's current outage into words. */
  describeOutage(): string

  /** The name of the CLI whose commands the hints should suggest. By default, they suggest calls. */
  readonly cli?: string
}

type ViewEvent = ReplicaEventMap['view']
type EpochEvent = ReplicaEventMap['epoch']
type Departure = ViewEvent['left'][number]
type Unsubscribe = () => void

const departureCauses: Readonly<Record<Departure['reason'], string>> = {
  left: 'its service has stopped',
  'process-died': 'its service has died, or its Corosync was stopped',
  'node-lost': 'its host has died or was cut off',
}

/** Shorter outages are not logged, because they are normal when a group starts or gains a member. */
const loggedOutageMsMin = 1_000

const codesWithOwnEvents = new Set(['catching-up', 'no-quorum', 'bootstrap', 'cut-off', 'corosync-down'])

/**
 * Starts to record a replica's events. It is up to the caller to record problems, and why the replica stopped.
 *
 * @returns a function that stops recording membership events. Call it before shutting down, or nodes that
 * stop together will report each other as missing
 */
export function recordReplica(replica: Replica, recorder: Recorder): Unsubscribe {
  replica.on('warning', (warning) => recorder.record(toWarningEvent(warning, recorder.cli)))
  replica.on('migrated', (migration) => recorder.record(toMigrationEvent(migration)))
  replica.on('effect-failed', (failure) => recorder.record(toEffectEvent(failure)))
  replica.on('transfer', (transfer) => recorder.record(toTransferEvent(replica.status.self.nodeid, transfer)))

  // A node hands over while it shuts down, so these listeners must outlive the ones below.
  recordHandOvers(replica, recorder)

  const unsubscribers = [
    recordViews(replica, recorder),
    replica.on('epoch', (epoch) => recorder.record(toRoundEvent(epoch))),
    recordVoterChanges(replica, recorder),
    recordQuorum(replica, recorder),
  ]

  return () => {
    for (const unsubscribe of unsubscribers) unsubscribe()
  }
}

/** Whether `recordReplica` already covers a problem with its `quorum` and `transfer` events. */
export function hasOwnEvents({ code }: Problem): boolean {
  return codesWithOwnEvents.has(code)
}

export function toProblemEvent(problem: Problem, isResolved: boolean): LogEvent {
  const facts = { code: problem.code, node: problem.node }

  if (isResolved) return { kind: 'problem', level: 'info', message: `Resolved: ${problem.message}`, facts }
  return { kind: 'problem', level: 'warn', message: formatExplanation(problem), facts }
}

/** Records whether the replica has a majority, both now and whenever that changes or Corosync goes down. */
function recordQuorum(replica: Replica, recorder: Recorder): Unsubscribe {
  let lastMessage = ''
  let outageTimer: NodeJS.Timeout | undefined

  const recordNow = (level: LogEvent['level'], message: string): void => {
    clearTimeout(outageTimer)
    if (message !== lastMessage) recorder.record({ kind: 'quorum', level, message })
    lastMessage = message
  }

  const recordMajority = (): void => recordNow('info', 'This node is part of a majority')

  const recordOutageIfItLasts = (): void => {
    clearTimeout(outageTimer)
    outageTimer = setTimeout(() => {
      if (replica.availability === 'agreeing') recordOutageIfItLasts()
      if (replica.availability === 'blocked') recordNow('warn', recorder.describeOutage())
    }, loggedOutageMsMin).unref()
  }

  const unsubscribers = [
    replica.on('down', ({ error }) =>
      recordNow('warn', `This node has left its group, and tries to rejoin: ${error.message}`),
    ),
    replica.on('no-quorum', recordOutageIfItLasts),
    replica.on('quorum', recordMajority),
  ]

  if (replica.hasQuorum) {
    recordMajority()
  } else if (replica.status.obstacle !== null) {
    recordOutageIfItLasts()
  }

  return () => {
    clearTimeout(outageTimer)
    for (const unsubscribe of unsubscribers) unsubscribe()
  }
}

/** Records how each view differs from the previous one. */
function recordViews(replica: Replica, recorder: Recorder): Unsubscribe {
  let lastRing: string | undefined
  let lastMembers = replica.status.members

  return replica.on('view', (view) => {
    const events = view.left.map(toDepartureEvent)
    if (view.ring !== lastRing) events.push(toRingEvent(view, lastRing))
    events.push(...listNewcomers(lastMembers, view.members).map(toJoinEvent))

    lastRing = view.ring
    lastMembers = view.members
    for (const event of events) recorder.record(event)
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
function recordVoterChanges(replica: Replica, recorder: Recorder): Unsubscribe {
  let lastVoters: readonly number[] | undefined

  return replica.on('voters', ({ voters }) => {
    const from = lastVoters
    const to = voters.nodeids
    lastVoters = to

    const isInProgress = voters.next !== undefined
    if (from === undefined || isInProgress || isDeepStrictEqual(from, to)) return

    const message = `The voters are now ${to.join(', ')} (before: ${from.join(', ')})`
    recorder.record({ kind: 'voters', level: 'info', message, facts: { from, to } })
  })
}

/**
 * Under the `votequorum` policy, records when a voter hands over to the others (R5.44) and when it returns
 * (R5.45). Both only count once the group has committed their epoch, which the `quorum` event signals.
 */
function recordHandOvers(replica: Replica, recorder: Recorder): void {
  let adopted: EpochEvent | undefined
  let committed: EpochEvent | undefined

  replica.on('epoch', (epoch) => {
    adopted = epoch
  })

  replica.on('quorum', () => {
    const previous = committed
    committed = adopted
    if (committed === undefined || replica.status.voters.policy !== 'votequorum') return

    for (const event of toHandOverEvents(committed, previous)) recorder.record(event)
  })
}

function* toHandOverEvents(
  { voting, leaving }: EpochEvent,
  previous: EpochEvent | undefined,
): Iterable<LogEvent> {
  for (const node of leaving) {
    if (previous?.leaving.includes(node)) continue

    const message = `Node ${node} has handed over to ${describeNodes(voting)}. From now on, the newest data is there`
    yield { kind: 'voters', level: 'info', message, facts: { node, voting } }
  }

  for (const node of voting) {
    if (previous === undefined || previous.voting.includes(node)) continue

    const message = `Node ${node} has caught up, and votes again`
    yield { kind: 'voters', level: 'info', message, facts: { node, voting } }
  }
}

function toJoinEvent({ nodeid: node }: Member): LogEvent {
  return { kind: 'ring', level: 'info', message: `Node ${node} has joined the group`, facts: { node } }
}

function toDepartureEvent({ nodeid: node, reason }: Departure): LogEvent {
  const message = `Node ${node} has left the group: ${departureCauses[reason]}`
  return { kind: 'ring', level: reason === 'left' ? 'info' : 'warn', message, facts: { node, reason } }
}

/** Describes a new ring, which Corosync calls a change of the totem configuration. */
function toRingEvent({ ring, nodeids }: ViewEvent, lastRing: string | undefined): LogEvent {
  const name = `ring ${ring} of ${describeNodes(nodeids)}`
  const message =
    lastRing === undefined ? `This node is in Corosync's ${name}` : `Corosync has formed ${name}`
  return { kind: 'ring', level: 'info', message, facts: { ring, nodeids } }
}

function toRoundEvent(epoch: EpochEvent): LogEvent {
  const { ballot, coordinator, nodeids, base, roundMs } = epoch
  const message =
    `Node ${coordinator} has finished a round in ${roundMs} ms: ` +
    `epoch ${ballot} of ${describeNodes(nodeids)} starts after entry ${base}`

  return { kind: 'round', level: 'info', message, facts: { ...epoch } }
}

function toTransferEvent(node: number, transfer: ReplicaEventMap['transfer']): LogEvent {
  const { from, to, snapshot, donor, bytes, durationMs } = transfer

  let content = snapshot === null ? `the entries ${from + 1} to ${to}` : `a snapshot of entry ${snapshot}`
  if (donor !== null) content += ` from node ${donor}`

  const message = `Node ${node} has caught up: it received ${content}, ${formatBytes(bytes)} in ${durationMs} ms`
  return { kind: 'transfer', level: 'info', message, facts: { node, ...transfer } }
}

function toMigrationEvent({ from, to }: ReplicaEventMap['migrated']): LogEvent {
  const message = `The group has migrated its state from version ${from} to ${to}`
  return { kind: 'migration', level: 'info', message, facts: { from, to } }
}

function toWarningEvent(warning: ReplicaEventMap['warning'], cli: string | undefined): LogEvent {
  // Some warnings carry an error. It is kept out of the facts, which must be plain JSON.
  const { error, ...facts } = { error: undefined, ...warning }
  return { kind: 'warning', level: 'warn', message: describeWarning(warning, cli), facts, error }
}

function toEffectEvent({ error, cause, ...facts }: ReplicaEventMap['effect-failed']): LogEvent {
  const message = `Attempt ${facts.attempt} of the effect ${facts.key} has failed on this node: ${error}`
  return { kind: 'effect', level: 'warn', message, facts, error: cause }
}
