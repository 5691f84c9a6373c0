// `replica.admin.changeVoters`. This file checks a change, and orders it again until it is done. The engine
// waits for the new voters to catch up, and runs the rounds (protocol/round/change.ts).

import { inspect } from 'node:util'
import { failOnProblem, namesOf, nodeidsProblem } from '../../check-options.ts'
import { badOption, type Outcome, QuorateError } from '../../errors.ts'
import { isMajority, majorityOf, sameNodes, unite } from '../../model/group.ts'
import { sameMember } from '../../model/identity.ts'
import type { Clock } from '../../ports/clock.ts'
import type { VoterChange } from '../../protocol/input.ts'
import { ended, laggards } from '../../protocol/round/change.ts'
import type { State } from '../../protocol/state.ts'
import { copyOf, givenUp } from '../calls/call-errors.ts'
import { type CallOptions, checkCallOptions, onGiveUp, throwIfAborted } from '../calls/call-options.ts'
import { nodes } from '../reports/describe.ts'

/** Options of `replica.admin.changeVoters`. */
export interface ChangeVotersOptions extends CallOptions {
  /** Ids of the nodes that vote after the change. Nodes that already vote are ignored. */
  readonly add?: readonly number[] | undefined
  /** Ids of the nodes that do not vote after the change. Nodes that do not vote are ignored. */
  readonly remove?: readonly number[] | undefined
  /** If true, the call only checks the change, and returns immediately. Default: false. */
  readonly dryRun?: boolean | undefined
}

/** The result of `replica.admin.changeVoters`. All lists are ascending. */
export interface VoterPlan {
  /** The voters before the change. */
  readonly from: readonly number[]
  /** The voters after the change. They equal `from` if there was nothing to do. */
  readonly to: readonly number[]
  /** Nodes that must catch up before the change can start. Empty unless the call was a dry run. */
  readonly waitingFor: readonly number[]
}

interface VoterChangesOptions {
  readonly clock: Clock
  state(): State
  /** Whether this replica has applied the VIEW entry of its epoch. */
  isPrimary(): boolean
  barrier(call: CallOptions): Promise<unknown>
  /** @throws {QuorateError} `BadOption`: this replica's limits do not suit so many voters */
  checkBounds(voters: readonly number[]): void
  order(change: VoterChange | null): void
}

interface Wish {
  readonly add: readonly number[]
  readonly remove: readonly number[]
}

interface Call extends Wish {
  /** The last order that the engine has received for this call. */
  ordered: VoterChange | null
  settle(result: VoterPlan | QuorateError): void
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
  /** Calls in their order. Only the first one has an order in the engine. */
  readonly #calls: Call[] = []
  #ended: QuorateError | null = null

  constructor(options: VoterChangesOptions) {
    this.#options = options
  }

  async change(options: ChangeVotersOptions): Promise<VoterPlan> {
    checkCallOptions(options, optionNames)
    const { add = [], remove = [], dryRun = false, ...call } = options
    checkWish({ add, remove }, dryRun)
    const { clock, barrier } = this.#options
    const beganMs = clock.monotonicMs()
    // Without the barrier, a replica that was just cut off could report outdated voters.
    await barrier(call)
    if (this.#ended !== null) throw copyOf(this.#ended, 'unapplied')
    if (dryRun) return this.#plan({ add, remove }, 'unapplied')
    const deadlineMs = call.deadlineMs && Math.max(0, call.deadlineMs - (clock.monotonicMs() - beganMs))
    return this.#carryOut({ add: [...add], remove: [...remove] }, { ...call, deadlineMs })
  }

  /** Responds to the first call, or orders its change. To be called whenever the replica becomes primary. */
  update(): void {
    const [call] = this.#calls
    if (call === undefined) return
    const state = this.#options.state()
    if (!this.#options.isPrimary() || !state.active || state.voters.next !== undefined) return
    try {
      const { from, to } = this.#plan(call, this.#outcomeOf(call))
      if (sameNodes(from, to)) call.settle({ from: call.ordered?.from ?? from, to, waitingFor: [] })
      else if (state.change === null || !sameNodes(state.change.from, from)) {
        call.ordered = { from, to }
        this.#options.order(call.ordered)
      }
    } catch (error) {
      if (!(error instanceof QuorateError)) throw error
      call.settle(error)
    }
  }

  /** Rejects the calls that still wait. */
  end(reason: QuorateError): void {
    this.#ended = reason
    for (const call of this.#calls.toReversed()) call.settle(copyOf(reason, this.#outcomeOf(call)))
  }

  #carryOut(wish: Wish, options: CallOptions): Promise<VoterPlan> {
    return new Promise((resolve, reject) => {
      throwIfAborted(options)
      const call: Call = {
        ...wish,
        ordered: null,
        settle: (result) => {
          disarm()
          this.#calls.splice(this.#calls.indexOf(call), 1)
          if (call.ordered !== null) this.#options.order(null)
          if (result instanceof QuorateError) reject(result)
          else resolve(result)
          queueMicrotask(() => this.update())
        },
      }
      const disarm = onGiveUp(this.#options.clock, options, (reason, cause) => {
        const outcome = this.#outcomeOf(call)
        call.settle(givenUp(reason, cause, this.#describeWait(outcome), outcome))
      })
      this.#calls.push(call)
      this.update()
    })
  }

  /**
   * The outcome is certain until a joint INSTALL was sent. The engine drops its order only after other
   * changes.
   */
  #outcomeOf({ ordered }: Call): Outcome {
    return ordered === null || this.#options.state().change?.isInstalled === false ? 'unapplied' : 'unknown'
  }

  #describeWait(outcome: Outcome): string {
    if (outcome === 'unknown') {
      return 'before the change of the voters was done. The group may still complete it: see status.voters'
    }
    const { change, installed } = this.#options.state()
    const waitingFor = change && installed ? laggards(change, [...installed.upToDate]) : []
    const until = waitingFor.length > 0 ? `${nodes(waitingFor)} had caught up` : 'the change could start'
    return `before ${until}. The voters were not changed`
  }

  /** Plans the change from the voters that the group has, or will have after a change in flight. */
  #plan({ add, remove }: Wish, outcome: Outcome): VoterPlan {
    const state = this.#options.state()
    const from = ended(state.voters).nodeids
    const to = unite(from, add).filter((nodeid) => !remove.includes(nodeid))
    if (sameNodes(from, to)) return { from, to, waitingFor: [] }
    const problem = changeProblem(state, { from, to })
    if (problem !== null) {
      throw new QuorateError('Rejected', `The voters cannot change: ${problem}`, { outcome })
    }
    this.#options.checkBounds(to)
    return { from, to, waitingFor: laggards({ from, to }, [...(state.installed?.upToDate ?? [])]) }
  }
}

function checkWish({ add, remove }: Wish, dryRun: boolean): void {
  failOnProblem('replica.admin.changeVoters: add ', nodeidsProblem(add))
  failOnProblem('replica.admin.changeVoters: remove ', nodeidsProblem(remove))
  const both = add.find((nodeid) => remove.includes(nodeid))
  if (both !== undefined) {
    badOption(`replica.admin.changeVoters: node ${both} cannot be both added and removed`)
  }
  if (typeof dryRun !== 'boolean') {
    badOption(`replica.admin.changeVoters: dryRun must be true or false (got ${inspect(dryRun)})`)
  }
}

/** Returns why a change cannot succeed even after all members have caught up; `null` if it can (R5.39). */
function changeProblem({ voters, view, epoch }: State, { from, to }: VoterChange): string | null {
  if (voters.policy === 'votequorum') {
    return "a group with the policy 'votequorum' keeps its voters, unless it is forced (docs/operations/pacemaker.md)"
  }
  if (to.length === 0) return 'no voter would be left. Add another node in the same change'
  const members = view?.members ?? []
  const learners = epoch.participants.filter(({ role }) => role === 'learner')
  const able = members.filter((member) => !learners.some((learner) => sameMember(learner, member)))
  const present = able.map(({ nodeid }) => nodeid)
  const missing = to.filter((nodeid) => !present.includes(nodeid))
  const added = missing.find((nodeid) => !from.includes(nodeid))
  if (added !== undefined) {
    return members.some(({ nodeid }) => nodeid === added)
      ? `node ${added} runs only a learner, which never votes. Open a replica there without role: 'learner'`
      : `node ${added} is not a member of the group. Start the service there, or restore the network to it`
  }
  if (isMajority(to, present)) return null
  return (
    `the group would lose its majority. The new voters (${to.join(', ')}) need ${majorityOf(to)} votes, and have ` +
    `${to.length - missing.length} without ${nodes(missing)}. Start the missing voters, or remove them in the same change`
  )
}
