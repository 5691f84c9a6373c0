// Counts what happens to the replicas of a run, and so shows which situations the runs have tested.

import {
  allVoters,
  compareBallots,
  type Notice,
  type Output,
  type State,
  sameVoters,
} from '@quorate/core/internal/simulation'
import { Statistics, type WorldEventKind } from '../world/statistics.ts'
import type { Step } from './step.ts'

type Message = Extract<Output, { type: 'send' }>['message']

const kindsOfNotices: Readonly<Partial<Record<Notice['notice'], ReplicaEventKind>>> = {
  adopted: 'epoch adopted',
  left: 'epoch left',
  'slow-disk': 'epoch left until the disk has caught up',
  archived: 'state archived',
  'wrong-clock': 'wrong clock reported',
  'left-out': 'node left out: cannot run the agreed versions',
  'intact-minority': 'installed with fewer than a majority of intact logs',
}

/** Faults of the world, and the kinds under which they are counted while the voters change. */
const faultsInChanges: readonly (readonly [WorldEventKind, ReplicaEventKind])[] = [
  ['process crashed', 'during a change: process crashed'],
  ['power lost', 'during a change: power lost'],
  ['daemon died', 'during a change: daemon died'],
  ['connectivity changed', 'during a change: network divided'],
  ['disk lost', 'during a change: disk lost'],
  ['store lost, on disk or in memory', 'during a change: store lost, on disk or in memory'],
]

export class Census {
  readonly statistics: Statistics<ReplicaEventKind> = new Statistics(replicaEventKinds)
  /** By node: how its process is catching up. */
  readonly #transfers = new Map<number, Transfer>()
  /** The world's counts of `faultsInChanges` after the last step. */
  readonly #faults = faultsInChanges.map(() => 0)

  count(kind: ReplicaEventKind): void {
    this.statistics.count(kind)
  }

  /** Called after each step of the world. Counts the step's faults if a change of the voters is in flight. */
  faultsSeen(world: Statistics<WorldEventKind>, isChanging: boolean): void {
    for (const [place, [fault, kind]] of faultsInChanges.entries()) {
      const count = world.of(fault)
      if (isChanging && count !== this.#faults[place]) this.count(kind)
      this.#faults[place] = count
    }
  }

  started(nodeid: number, state: State): void {
    this.#transfers.set(nodeid, new Transfer())
    if (state.log.last === 0) return
    this.count('restarted from a disk')
    if (state.applied > 0) this.count('restarted from a snapshot')
    if (hasAcksInFlight(state)) this.count('restarted with acks of unknown fate')
  }

  noticed(nodeid: number, notice: Notice): void {
    const kind = kindsOfNotices[notice.notice]
    if (kind !== undefined) this.count(kind)
    if (notice.notice === 'obstacle') this.#countIfListed(`obstacle: ${notice.obstacle.reason}`)
    if (notice.notice !== 'catching-up') return
    const transfer = this.#transferOf(nodeid)
    if (transfer.snapshotView === null) transfer.snapshotView = transfer.view
    else if (transfer.snapshotView !== transfer.view) this.count('snapshot continued in a later view')
  }

  stepped(step: Step): void {
    const { input, outputs, before, state } = step
    const transfer = this.#transferOf(step.nodeid)
    if (input.type === 'message') this.#delivered(step, input.received.message)
    else if (input.type === 'down' && before.active && hasAcksInFlight(state)) {
      this.count('daemon death with acks in flight')
    } else if (input.type === 'compact') this.count('own snapshot stored')
    else if (input.type === 'applied') {
      if (input.firstPassedOver > 0) this.count('command passed over')
      // The first report after a snapshot names the commands whose responses came with the snapshot.
      if (transfer.isRestoring && input.completed.length > 0) {
        this.count('completed by the session table of a snapshot')
      }
      transfer.isRestoring = false
    }
    for (const output of outputs) if (output.type === 'send') this.#sent(step, output.message)
    this.#direct(step)
    this.#catchUp(transfer, step)
    if (hasCutTail(step)) this.count('tail cut while catching up')
    if (before.adoptions !== state.adoptions) this.#adopted(transfer, step)
  }

  /** Counts an event if its kind is one of `replicaEventKinds`. */
  #countIfListed(kind: string): void {
    if (replicaEventKinds.some((each) => each === kind)) this.count(kind as ReplicaEventKind)
  }

  #direct({ input, outputs, state, before }: Step): void {
    const received = input.type === 'direct' ? input.received.message.type : null
    const isSent = (type: Message['type']): boolean =>
      outputs.some((output) => output.type === 'send-to' && output.message.type === type)
    const isServed = outputs.some(({ type }) => type === 'readable')
    if (received === 'index' && isServed) this.count('read served by an ASK')
    if (received === 'index' && state.installed?.confirmed.length) this.count('read waits for an acked entry')
    if (input.type === 'time' && isSent('ask')) this.count('ASK repeated to all voters')
    if (isSent('entries') || isSent('snapshot')) {
      this.count(before.active ? 'chunk sent directly' : 'FETCH has overtaken its INSTALL')
    }
    const { joiner } = state
    if (received === 'snapshot' && joiner?.overflowed === false && joiner.at.index > joiner.install.base) {
      this.count('snapshot has overtaken PROPOSEs')
    }
    if (input.type === 'connections' && outputs.some(({ type }) => type === 'send')) {
      this.count('transfer continued through the ring')
    }
  }

  #delivered(step: Step, message: Message): void {
    const { before, state } = step
    if (message.type === 'prepare' && before.active && !state.active && hasAcksInFlight(state)) {
      this.count('acks in flight at a PREPARE')
    }
    if (message.type === 'install' && isIgnored(message, step)) {
      this.count('late INSTALL: of an earlier view, or below the promise')
    }
    const epoch = state.installed?.install.ballot.number
    if (message.type === 'propose' && epoch !== undefined && epoch !== message.ballot.number) {
      this.count('PROPOSE of another epoch dropped')
    }
  }

  #sent({ input, state }: Step, message: Message): void {
    if (
      message.type === 'promise' &&
      (state.writes[0]?.covers?.adoption ?? state.adoptions) < state.adoptions
    ) {
      this.count('PROMISE of a reserved ballot, before its epoch is on disk')
    }
    if (message.type === 'prepare') {
      this.count('round started')
      if (input.type === 'time') this.count('round started by a timer')
    } else if (message.type === 'refuse') this.#countIfListed(`REFUSE: ${message.reason}`)
    else if (message.type === 'probe' && state.reads.length === 0) {
      this.count('PROBE sent only to ask for the time')
    } else if (message.type === 'fetch' && input.type === 'time') this.count('donor stalled')
    else if (message.type === 'install' && state.round !== null) this.#installed(state, message)
  }

  #adopted({ views, bySnapshot, hasQueued }: Transfer, { nodeid, before, state }: Step): void {
    if (state.installed?.install.forced === true) this.count('forced epoch adopted')
    if (before.last > (state.installed?.install.base ?? before.last)) this.count('tail cut at adoption')
    if (state.unsent.length > 0) this.count('commands sent again at adoption')
    if (before.hasOpenReads) this.count('reads asked again at adoption')
    if (
      before.voters.next === undefined &&
      state.voters.next === undefined &&
      !before.blank &&
      !sameVoters(before.voters, state.voters)
    ) {
      this.count('rejoined after a missed change of the voters')
    }
    if (views > 0) this.count(bySnapshot ? 'joined by a snapshot' : 'joined by entries')
    if (hasQueued) this.count('joined with queued proposals')
    if (views > 1) this.count('catch-up through several views')
    this.#transfers.set(nodeid, new Transfer())
  }

  /** Counts what was special about the log that a coordinator has chosen for its INSTALL. */
  #installed(
    { round }: State,
    { participants, voters, forced }: Extract<Message, { type: 'install' }>,
  ): void {
    const promises = [...(round?.promises.values() ?? [])]
      .map(({ promise }) => promise)
      .filter(({ role }) => role === 'voter')
    const remembered = promises.filter(({ blank }) => !blank)
    if (remembered.length === 0) return
    const epoch = remembered
      .map((promise) => promise.epoch)
      .reduce((a, b) => (compareBallots(a.ballot, b.ballot) >= 0 ? a : b))
    const candidates = remembered.filter(
      (promise) => compareBallots(promise.epoch.ballot, epoch.ballot) === 0,
    )
    this.#changed((candidates[0] as Promised).voters, voters, forced)
    const conflict = firstConflict(candidates)
    if (conflict !== null && candidates[0]?.voters.next !== undefined) {
      this.count('divergent tails of a joint epoch')
    }
    if (conflict !== null) this.count('divergent tails of one epoch')
    if (conflict !== null && candidates.some(({ certain }) => certain >= conflict)) {
      this.count('divergent tails, one of them certain')
    }
    const stores = new Set(epoch.participants.map(({ storeId }) => storeId))
    if (promises.some(({ blank, storeId }) => blank && stores.has(storeId))) {
      this.count('blank voter counted as intact')
    }
    const present = new Set(participants.map(({ nodeid }) => nodeid))
    if (allVoters(voters).every((nodeid) => present.has(nodeid))) return
    this.count('installed without all voters')
    const absent = epoch.participants.filter(({ role, nodeid }) => role === 'voter' && !present.has(nodeid))
    if (voters.policy === 'votequorum' && absent.length > 0) this.count('installed without fenced voters')
  }

  #changed(before: State['voters'], { next }: State['voters'], forced: boolean): void {
    if (before.next === undefined) {
      if (next === undefined) return
      this.count('joint epoch installed')
      if (!next.some((nodeid) => before.nodeids.includes(nodeid))) {
        this.count('joint epoch replaces all voters')
      }
    } else if (forced) this.count('joint epoch ended by force')
    else this.count(next === undefined ? 'joint epoch ended' : 'joint epoch installed again')
  }

  #transferOf(nodeid: number): Transfer {
    return this.#transfers.get(nodeid) as Transfer
  }

  #catchUp(transfer: Transfer, { state, outputs }: Step): void {
    const { joiner, view, installed } = state
    if (joiner !== null) {
      if (transfer.view !== view) transfer.views += 1
      transfer.view = view
      if (joiner.overflowed && !transfer.overflowed) this.count('queued proposals overflowed')
      transfer.overflowed = joiner.overflowed
      if (joiner.queue.length > 0) transfer.hasQueued = true
    }
    for (const output of outputs) {
      if (output.type !== 'restore') continue
      Object.assign(transfer, { bySnapshot: true, isRestoring: true, snapshotView: null })
      if (installed !== null && output.index > installed.install.base) this.count('snapshot beyond the base')
    }
  }
}

/** Returns whether the replica has sent acks without knowing if the other replicas have counted them. */
const hasAcksInFlight = ({ possible, certain }: State): boolean => possible > certain

/** Returns whether an INSTALL has led neither to an epoch nor to catching up. */
const isIgnored = (install: Message, { before, state }: Step): boolean =>
  state.installed?.install !== install && state.joiner === null && before.adoptions === state.adoptions

/** Returns whether a replica outside of an epoch has removed acked entries from its log. */
const hasCutTail = ({ before, state }: Step): boolean =>
  state.group !== null &&
  !before.active &&
  before.adoptions === state.adoptions &&
  state.possible < before.possible

type Promised = Extract<Message, { type: 'promise' }>

/** Returns the first index at which two logs differ. Only indexes after the highest `commit` are compared. */
function firstConflict(promises: readonly Promised[]): number | null {
  const end = Math.max(...promises.map(({ commit, chains }) => commit + chains.length))
  for (let index = Math.max(...promises.map(({ commit }) => commit)) + 1; index < end; index++) {
    const shown = new Set(promises.flatMap(({ commit, chains }) => chains[index - commit] ?? []))
    if (shown.size > 1) return index
  }
  return null
}

class Transfer {
  /** Number of views in which the process was a joiner. */
  views = 0
  /** The last of these views. */
  view: State['view'] = null
  /** View in which the current snapshot started to arrive; `null` if none is arriving. */
  snapshotView: State['view'] = null
  bySnapshot = false
  overflowed = false
  isRestoring = false
  hasQueued = false
}

/** Situations that runs of the protocol should reach. */
export const replicaEventKinds = [
  'epoch adopted',
  'epoch left',
  'round started',
  'round started by a timer',
  'obstacle: no-quorum',
  'obstacle: cut-off',
  'obstacle: bootstrap',
  'obstacle: ambiguous',
  'obstacle: lost-data',
  'data may be lost: waits for the operator',
  'log ambiguous although all voters are present: waits for the operator',
  'all voters blank, but another replica knows the group: waits for the operator',
  'installed with fewer than a majority of intact logs',
  'installed without all voters',
  'blank voter counted as intact',
  'divergent tails of one epoch',
  'divergent tails, one of them certain',
  'tail cut at adoption',
  'late INSTALL: of an earlier view, or below the promise',
  'PROPOSE of another epoch dropped',
  'acks in flight at a PREPARE',
  'daemon death with acks in flight',
  'PROMISE of a reserved ballot, before its epoch is on disk',
  'REFUSE: promised',
  'REFUSE: missed',
  'REFUSE: unlisted',
  'REFUSE: quorum',
  'REFUSE: room',
  'REFUSE: lost',
  'joined by entries',
  'joined by a snapshot',
  'joined with queued proposals',
  'snapshot beyond the base',
  'snapshot continued in a later view',
  'catch-up through several views',
  'queued proposals overflowed',
  'donor stalled',
  'tail cut while catching up',
  'commands sent again at adoption',
  'reads asked again at adoption',
  'PROBE sent only to ask for the time',
  'read served by an ASK',
  'read waits for an acked entry',
  'ASK repeated to all voters',
  'chunk sent directly',
  'FETCH has overtaken its INSTALL',
  'snapshot has overtaken PROPOSEs',
  'transfer continued through the ring',
  'wrong clock reported',
  'time: a clock drifts in an idle group',
  'time: the clock of the only writer drifts',
  'time: a clock leaps, and a node is lost',
  'time: a wall clock is wrong, and the voters change',
  'time: a wall clock is wrong, and all nodes restart',
  'time: all disks are slow',
  'time: disks hang',
  'command passed over',
  'command withdrawn',
  'remote command: result',
  'remote command: late copy rejected',
  'completed by the session table of a snapshot',
  'outcome unknown',
  'timer fired inside the machine',
  'restarted from a disk',
  'restarted with acks of unknown fate',
  'restarted from a snapshot',
  'own snapshot stored',
  'process stopped cleanly',
  'process stopped without a hand-over',
  'node fenced',
  'node fenced, whose process lives on',
  'installed without fenced voters',
  'replica tuned',
  'replica tuned in a round',
  'replica tuned while it joins',
  'replica tuned while it sends a snapshot',
  'replica tuned with commands open',
  'replica tuned with writes in flight',
  'epoch left until the disk has caught up',
  'build replaced',
  'build downgraded',
  'upgrade held although every node has the newest build',
  'build too old for its storage',
  'trial of a migration failed',
  'version raised by an entry',
  'node left out: cannot run the agreed versions',
  'obstacle: version',
  'stranger started, configuration mistake: other-voters',
  'stranger started, configuration mistake: own-group',
  'stranger started, configuration mistake: other-group',
  'stranger started, configuration mistake: none',
  'stranger takes part',
  'REFUSE: stranger',
  'obstacle: groups',
  'obstacle: siblings',
  'operator chooses between sibling generations',
  'operator forces a round although voters are missing',
  'operator chooses whose log the group continues',
  'operator removes an obstacle',
  'forced epoch adopted',
  'state archived',
  'committed entries given up by force',
  'change of the voters ordered',
  'change of the voters withdrawn',
  'joint epoch installed',
  'joint epoch replaces all voters',
  'joint epoch installed again',
  'joint epoch ended',
  'joint epoch ended by force',
  'divergent tails of a joint epoch',
  'rejoined after a missed change of the voters',
  'process restarted, because it lists none of the voters',
  'during a change: process crashed',
  'during a change: power lost',
  'during a change: daemon died',
  'during a change: network divided',
  'during a change: disk lost',
  'during a change: store lost, on disk or in memory',
  'write confirmed',
  'read confirmed',
] as const

/**
 * The last two kinds are not in the list above, because they occur only in simulations of a user's machine.
 */
export type ReplicaEventKind =
  | (typeof replicaEventKinds)[number]
  | 'command rejected'
  | 'rejected for its version'
