// Implements `replica.admin.changeVoters`.
//
// A call names the nodes to add and remove, whereas the engine needs the exact sets of voters before and
// after. It receives those sets in a request (R5.39). Because other replicas may be changing the voters
// too, a call is planned afresh in every epoch until the voters are as requested. The engine does the rest:
// it waits for new voters to catch up, and passes through a joint epoch in which both sets vote
// (protocol/round/change.ts).

import { inspect } from 'node:util'
import { failOnProblem, namesOf, nodeidsProblem } from '../../check-options.ts'
import { badOption, type Outcome, QuorateError } from '../../errors.ts'
import { isMajority, majorityOf, sameNodes, unite } from '../../model/group.ts'
import { sameMember } from '../../model/identity.ts'
import type { Clock } from '../../ports/clock.ts'
import type { VoterChange } from '../../protocol/input.ts'
import { finalVoters, laggards } from '../../protocol/round/change.ts'
import type { State } from '../../protocol/state.ts'
import { callCancelled, copyError } from '../calls/call-errors.ts'
import {
  type CallOptions,
  checkCallOptions,
  onCancel,
  remainingDeadlineMs,
  throwIfAborted,
} from '../calls/call-options.ts'
import { describeNodes } from '../reports/describe.ts'

/** Options of `replica.admin.changeVoters`. */
export interface ChangeVotersOptions extends CallOptions {
  /** Ids of the nodes that should become voters. Nodes that already vote are ignored. */
  readonly add?: readonly number[] | undefined

  /** Ids of the nodes that should stop voting. Nodes that do not vote are ignored. */
  readonly remove?: readonly number[] | undefined

  /** If true, the call only checks the change and returns the plan. Default: false. */
  readonly dryRun?: boolean | undefined
}

/** The result of `replica.admin.changeVoters`. All lists are in ascending order. */
export interface VoterPlan {
  /** The voters before the change. */
  readonly from: readonly number[]

  /** The voters after the change, which equal `from` if there was nothing to do. */
  readonly to: readonly number[]

  /** Nodes that must catch up before the change can start. Empty unless the call was a dry run. */
  readonly waitingFor: readonly number[]
}

interface VoterChangesOptions {
  readonly clock: Clock
  state(): State

  /** Waits until this replica has applied everything that was committed before the call. */
  barrier(callOptions: CallOptions): Promise<unknown>

  /** Returns true if this replica has applied the VIEW entry of its epoch. */
  isPrimary(): boolean

  /** @throws {QuorateError} `BadOption` if this replica's limits are too low for this many voters */
  checkBounds(voters: readonly number[]): void

  /** Gives the engine a request, or withdraws it if `change` is `null`. */
  requestChange(change: VoterChange | null): void
}

interface NodeChanges {
  readonly add: readonly number[]
  readonly remove: readonly number[]
}

/** A call to `changeVoters` that is waiting in the queue. */
interface PendingCall extends NodeChanges {
  /** The last request that the engine received for this call, if any. */
  request: VoterChange | null

  /** Dequeues the call, withdraws its request, settles its promise, and schedules the next call. */
  finish(result: VoterPlan | QuorateError): void
}

const optionNames = namesOf<ChangeVotersOptions>({
  add: true,
  remove: true,
  dryRun: true,
  deadlineMs: true,
  signal: true,
})

export class VoterChanges {
  readonly #options: VoterChangesOptions
  #closeReason: QuorateError | null = null

  /** Calls are served one at a time, so only the first can have a request in the engine. */
  readonly #queue: PendingCall[] = []

  constructor(options: VoterChangesOptions) {
    this.#options = options
  }

  async change(options: ChangeVotersOptions): Promise<VoterPlan> {
    checkCallOptions(options, optionNames)
    const { add = [], remove = [], dryRun = false, ...callOptions } = options
    checkNodeChanges({ add, remove, dryRun })

    const { clock, barrier } = this.#options
    const startMs = clock.monotonicMs()

    // Without the barrier, a replica that was just cut off could report outdated voters.
    await barrier(callOptions)
    if (this.#closeReason !== null) throw copyError(this.#closeReason, 'unapplied')

    if (dryRun) return this.#plan({ add, remove }, 'unapplied')

    const changes = { add: [...add], remove: [...remove] }
    const deadlineMs = remainingDeadlineMs(clock, callOptions, startMs)
    return this.#enqueue(changes, { ...callOptions, deadlineMs })
  }

  /** Advances the first call in the queue. Call this whenever the replica becomes primary. */
  update(): void {
    const [call] = this.#queue
    if (call === undefined) return

    const state = this.#options.state()
    const isJointEpoch = state.voters.next !== undefined
    if (!this.#options.isPrimary() || !state.active || isJointEpoch) return

    try {
      this.#finishOrSendRequest(call, state)
    } catch (error) {
      if (!(error instanceof QuorateError)) throw error
      call.finish(error)
    }
  }

  /** Rejects all waiting and future calls. */
  close(reason: QuorateError): void {
    this.#closeReason = reason

    // Iterate over a copy, because `finish` removes each call from the queue. Going backward leaves the only
    // call that can have a request until last.
    for (const call of this.#queue.toReversed()) {
      call.finish(copyError(reason, this.#outcomeIfAbandoned(call)))
    }
  }

  #enqueue(changes: NodeChanges, options: CallOptions): Promise<VoterPlan> {
    return new Promise((resolve, reject) => {
      throwIfAborted(options)

      const call: PendingCall = {
        ...changes,
        request: null,
        finish: (result) => {
          disarm()
          this.#dequeueAndWithdraw(call)

          if (result instanceof QuorateError) reject(result)
          else resolve(result)

          queueMicrotask(() => this.update())
        },
      }

      const disarm = onCancel(this.#options.clock, options, (reason, cause) => {
        const outcome = this.#outcomeIfAbandoned(call)
        call.finish(callCancelled(reason, cause, this.#describeInterruption(outcome), outcome))
      })

      this.#queue.push(call)
      this.update()
    })
  }

  #dequeueAndWithdraw(call: PendingCall): void {
    this.#queue.splice(this.#queue.indexOf(call), 1)
    if (call.request !== null) this.#options.requestChange(null)
  }

  #finishOrSendRequest(call: PendingCall, state: State): void {
    const { from, to } = this.#plan(call, this.#outcomeIfAbandoned(call))
    if (sameNodes(from, to)) {
      // If this call changed the voters, `from` is already the new set, and only its request has the old one.
      call.finish({ from: call.request?.from ?? from, to, waitingFor: [] })
      return
    }

    const hasCurrentRequest = state.change !== null && sameNodes(state.change.from, from)
    if (!hasCurrentRequest) {
      call.request = { from, to }
      this.#options.requestChange(call.request)
    }
  }

  /**
   * Plans a change, starting from the voters that the group will have once any change in flight is complete.
   *
   * @param failureOutcome the outcome to report if the change is impossible
   */
  #plan({ add, remove }: NodeChanges, failureOutcome: Outcome): VoterPlan {
    const state = this.#options.state()
    const from = finalVoters(state.voters).nodeids
    const to = unite(from, add).filter((nodeid) => !remove.includes(nodeid))
    if (sameNodes(from, to)) return { from, to, waitingFor: [] }

    const problem = findChangeProblem(state, { from, to })
    if (problem !== null) {
      throw new QuorateError('Rejected', `The voters cannot change: ${problem}`, { outcome: failureOutcome })
    }
    this.#options.checkBounds(to)

    const upToDate = state.installed?.upToDate ?? []
    return { from, to, waitingFor: laggards({ from, to }, [...upToDate]) }
  }

  /**
   * A change can be withdrawn safely until the INSTALL message for its joint epoch is sent. If the engine has
   * dropped the request, which it does only after the voters have changed, we can no longer tell.
   */
  #outcomeIfAbandoned(call: PendingCall): Outcome {
    if (call.request === null) return 'unapplied'

    const { change } = this.#options.state()
    return change === null || change.isInstalled ? 'unknown' : 'unapplied'
  }

  /** Completes the error message of a cancelled call. */
  #describeInterruption(outcome: Outcome): string {
    if (outcome === 'unknown') {
      return 'before the change of the voters was done. The group may still complete it: see status.voters'
    }

    const { change, installed } = this.#options.state()
    const waitingFor = change && installed ? laggards(change, [...installed.upToDate]) : []
    const awaited =
      waitingFor.length > 0 ? `${describeNodes(waitingFor)} had caught up` : 'the change could start'
    return `before ${awaited}. The voters were not changed`
  }
}

function checkNodeChanges({ add, remove, dryRun }: NodeChanges & { readonly dryRun: boolean }): void {
  failOnProblem('replica.admin.changeVoters: add ', nodeidsProblem(add))
  failOnProblem('replica.admin.changeVoters: remove ', nodeidsProblem(remove))

  const conflictingNode = add.find((nodeid) => remove.includes(nodeid))
  if (conflictingNode !== undefined) {
    // The message does not name this method, because a server passes it on to operators.
    badOption(`Node ${conflictingNode} cannot be both added and removed`)
  }

  if (typeof dryRun !== 'boolean') {
    badOption(`replica.admin.changeVoters: dryRun must be true or false (got ${inspect(dryRun)})`)
  }
}

/** Explains why a change cannot succeed even after all members have caught up, or returns `null` (R5.39). */
function findChangeProblem({ voters, view, epoch }: State, { from, to }: VoterChange): string | null {
  if (voters.policy === 'votequorum') {
    return "a group with the policy 'votequorum' keeps its voters, unless it is recovered (docs/operate/two-hosts.md)"
  }
  if (to.length === 0) return 'no voter would be left. Add another node in the same change'

  const members = view?.members ?? []
  const learners = epoch.participants.filter(({ role }) => role === 'learner')
  const eligibleNodes = members
    .filter((member) => !learners.some((learner) => sameMember(learner, member)))
    .map(({ nodeid }) => nodeid)
  const missingVoters = to.filter((nodeid) => !eligibleNodes.includes(nodeid))

  // Every added node must be present.
  const newcomer = missingVoters.find((nodeid) => !from.includes(nodeid))
  if (newcomer !== undefined) {
    const isMember = members.some(({ nodeid }) => nodeid === newcomer)
    return isMember
      ? `node ${newcomer} runs only a learner, which never votes. Open a replica there without role: 'learner'`
      : `node ${newcomer} is not a member of the group. Start the service there, or restore the network to it`
  }

  // Existing voters may be absent, as long as a majority of the new set remains.
  if (isMajority(to, eligibleNodes)) return null
  return (
    `the group would lose its majority. The new voters (${to.join(', ')}) need ${majorityOf(to)} votes, ` +
    `and have ${to.length - missingVoters.length} without ${describeNodes(missingVoters)}. ` +
    'Start the missing voters, or remove them in the same change'
  )
}
