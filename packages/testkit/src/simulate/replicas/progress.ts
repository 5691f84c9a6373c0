// I7: once faults have stopped, the group recovers within a bounded number of steps and rounds. All replicas
// are then in one epoch, with one log and one time of day, all requests of clients have a response, and all
// orders to change the voters are carried out or outdated.

import { awaitsVote, type State } from '@quorate/core/internal/simulation'
import type { World } from '../world/world.ts'
import type { Group } from './group.ts'
import type { Generation } from './invariants/generations.ts'
import { chooseSibling, removeObstacle, restartOutdated } from './operators.ts'
import type { Replica } from './replica.ts'
import { replicaCount } from './setting.ts'
import { isStranger, repairStrangers } from './strangers.ts'
import { Violation } from './violation.ts'

/**
 * Maximum number of steps in the calm phase. Most runs take up to 5,200. An upgrade of seven voters took
 * 30,000.
 */
export const calmStepsMax = 60_000
/** Maximum number of rounds in the calm phase. Thousands of runs took at most 15. */
const calmRoundsMax = 40

const timeOfDayErrorMsMax = 1000

export class Progress {
  readonly #group: Group
  #roundsBefore = -1
  #hasAsked = false
  #isOver = false

  constructor(group: Group) {
    this.#group = group
  }

  /** True if the run ended because only an operator could continue the group. I7 allows this. */
  isWaiting = false

  /** Returns whether the run is over. Called after each step that follows the faulty phase. */
  reached(world: World): boolean {
    this.#isOver ||= this.#isCalmOver(world)
    return this.#isOver && (this.isWaiting || (this.#group.workload.afterRecovery?.() ?? true))
  }

  #isCalmOver(world: World): boolean {
    this.#countRounds()
    if (!world.isAtRest) return false
    this.#upgrade()
    restartOutdated(this.#group)
    if (this.#group.workload.actAtRest?.()) return false
    if (chooseSibling(this.#group)) return false
    const stuck = [...this.#group.replicas.values()].find((replica) => this.#needsOperator(replica))
    const isOver = stuck === undefined ? this.#hasRecovered() : this.#putToOperator(stuck)
    if (isOver) this.#group.workload.finish?.()
    return isOver
  }

  /** Returns whether the replicas agree. Each of them must also have responded to a last request. */
  #hasRecovered(): boolean {
    if (!this.#isConverged()) return false
    if (this.#hasAsked) return this.#hasTimeOfDay()
    this.#ask()
    return false
  }

  #countRounds(): void {
    const rounds = this.#group.census.statistics.of('round started')
    if (this.#roundsBefore < 0) this.#roundsBefore = rounds
    if (rounds - this.#roundsBefore <= calmRoundsMax) return
    throw new Violation(
      'I7',
      `the replicas did not agree within ${calmRoundsMax} rounds, although there were no faults`,
    )
  }

  /** Upgrades one more node. Its restart causes rounds, so their count starts over. */
  #upgrade(): void {
    const { programs, census, workload } = this.#group
    if (programs.areNewest(this.#group.replicas.keys()) || workload.mayUpgrade?.('calm') === false) return
    this.#roundsBefore = census.statistics.of('round started')
    programs.finishOne(this.#group.replicas.keys())
  }

  /** Lets an operator force a round. If the run has no operator, returns true, and the run ends. */
  #putToOperator(replica: Replica): boolean {
    this.isWaiting = this.#group.setting.operator === 'never'
    if (!this.isWaiting) removeObstacle(this.#group, replica)
    return this.isWaiting
  }

  #ask(): void {
    this.#hasAsked = true
    for (const replica of this.#group.replicas.values()) {
      this.#group.workload.ask(replica)
      replica.settle()
    }
  }

  /** Returns whether only an operator can remove the replica's obstacle. */
  #needsOperator({ state: { obstacle, view } }: Replica): boolean {
    if (view === null || obstacle === null) return false
    const missing = 'missing' in obstacle ? obstacle.missing : []
    if (missing.some((nodeid) => !isStranger(this.#group, nodeid))) return false
    const { census, faultModel, hasForced, invariants } = this.#group
    if (obstacle.reason === 'ambiguous') {
      census.count('log ambiguous although all voters are present: waits for the operator')
      return true
    }
    if (obstacle.reason === 'lost-data') {
      // A group that has only had survivable losses must heal automatically, or the run fails (I7).
      const isJustified = faultModel.hasLostTooMany || hasForced || !invariants.generations.hasCommits
      if (isJustified) census.count('data may be lost: waits for the operator')
      return isJustified
    }
    if (obstacle.reason !== 'bootstrap' && obstacle.reason !== 'groups') return false
    // The cause may be a stranger: a node with a wrong configuration. So all strangers are corrected first.
    if (repairStrangers(this.#group)) return false
    // If entries were committed and no round was forced, such an obstacle is a defect. The simulated operator
    // then does not remove it, so that the run fails (I7).
    if (!hasForced && invariants.generations.hasCommits) return false
    census.count('all voters blank, but another replica knows the group: waits for the operator')
    return true
  }

  #isConverged(): boolean {
    const { programs } = this.#group
    const replicas = [...this.#group.replicas.values()]
    if (replicas.length < replicaCount(this.#group.setting)) return false
    if (replicas.some(({ state }) => state.isLeaving || awaitsVote(state))) return false
    const first = (replicas[0] as Replica).state
    if (!replicas.every(({ state, waiting }) => waiting === 0 && agrees(state, first))) return false
    if (
      replicas.some(({ nodeid, loop }) => loop.replicated.versions.machine !== programs.of(nodeid).version)
    ) {
      return false
    }
    if (!programs.areNewest(this.#group.replicas.keys())) return false
    const { digests } = this.#group.invariants.generations.of(1, first) as Generation
    for (const { nodeid, loop } of replicas) {
      digests.compare(nodeid, loop.replicated.index, loop.replicated.digest())
    }
    return true
  }

  /**
   * Returns whether no quorum of the voters' clocks is ahead of a replica's time of day, or behind it
   * (R11.4).
   */
  #hasTimeOfDay(): boolean {
    const replicas = [...this.#group.replicas.values()]
    const walls = replicas.filter(({ state }) => state.role === 'voter').map(({ wallMs }) => wallMs)
    const quorum = Math.floor(walls.length / 2) + 1
    walls.sort((a, b) => a - b)
    const earliestMs = (walls.at(-quorum) as number) - timeOfDayErrorMsMax
    const latestMs = (walls[quorum - 1] as number) + timeOfDayErrorMsMax
    return replicas.every(({ timeOfDayMs }) => earliestMs < timeOfDayMs && timeOfDayMs < latestMs)
  }
}

const agrees = ({ active, commit, log, epoch, voters, change }: State, other: State): boolean =>
  active &&
  voters.next === undefined &&
  change === null &&
  commit === log.last &&
  commit === other.commit &&
  epoch.ballot.number === other.epoch.ballot.number
