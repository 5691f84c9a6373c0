// The rollback phase restarts a voter from an older copy of its disk, at a moment when that could lose a
// confirmed write, and checks that the group waits and later heals (R2.3).
//
// The faulty phase cannot do this, because the protocol notices such a copy only if a running member has seen
// the voter ack more. The rollback phase therefore takes over the recovered group, and provides these
// witnesses: it cuts off as many voters as the group can spare, lets the others confirm a write, and then moves
// the rolled-back voter to the side of the witnesses. The invariants check each step.

import { type Ballot, compareBallots, type DiskImage, type State } from '@quorate/core/internal/simulation'
import type { Disk } from '../world/disk.ts'
import type { Random } from '../world/random.ts'
import type { Group } from './group.ts'
import type { Replica } from './replica.ts'
import { nodeCount, nodeidsUpTo } from './setting.ts'

/** A coroutine in which each `yield` lets the world play one step. */
type Script = Generator<void, void, void>

/** How often a client's turn in the faulty phase is followed by a new copy of its node's disk. */
const copyOneIn = 20

/** How often no voter is cut off, so that the rolled-back voter starts beside a healthy majority. */
const healthyOneIn = 4

export class RollbackPhase {
  readonly #group: Group
  readonly #random: Random
  readonly #script = this.#play()

  /** A copy of each node's disk, from a random moment of the faulty phase. */
  readonly #copies = new Map<number, DiskImage>()

  constructor(group: Group, random: Random) {
    this.#group = group
    this.#random = random
  }

  /** Sometimes copies the replica's disk. The first turn always does, so that some copies are blank. */
  act({ nodeid }: Replica): void {
    const isDue = !this.#copies.has(nodeid) || this.#random.oneIn(copyOneIn)
    if (isDue) this.#copies.set(nodeid, this.#diskOf(nodeid).copy())
  }

  /** Resumes the script after a step of the world, and returns whether the phase is over. */
  advance(): boolean {
    return this.#script.next().done === true
  }

  *#play(): Script {
    const { world, census, invariants } = this.#group
    const { nodeids: voters, policy } = this.#random.pick(this.#group.listReplicas()).state.voters

    // A single voter has the only copy of its writes.
    if (voters.length === 1) return

    const victim = this.#random.pick(voters)
    const copy = this.#chooseCopy(victim)
    yield* this.#confirmWrite(victim)
    while (!this.#isAgreed()) yield

    // With the policy `votequorum`, every commit needs all voters.
    const mayCutOff = policy === 'majority' && !this.#random.oneIn(healthyOneIn)
    const spareCount = mayCutOff ? Math.floor((voters.length - 1) / 2) : 0
    const witnesses = voters.filter((nodeid) => nodeid !== victim).slice(0, spareCount)
    this.#cutOff(witnesses)
    yield* this.#confirmWrite(victim)

    const { storeId, epoch } = this.#replicaOf(victim).state
    invariants.onRolledBack(storeId)
    world.injectFault('crash', victim)
    this.#diskOf(victim).rollBack(copy)
    census.count('disk rolled back')

    if (witnesses.length > 0) {
      this.#cutOff([victim, ...witnesses])
      while (!witnesses.every((witness) => this.#namesRollback(witness, victim))) yield
      census.count('rolled-back voter named, and not counted')
    }

    this.#cutOff([])
    while (!this.#isAgreed()) {
      if (policy === 'votequorum' && this.#hasLostWitness(victim, epoch.ballot)) {
        census.count('data may be lost: waits for the operator')
        return
      }
      yield
    }
    yield* this.#confirmWrite(victim)
  }

  /** Prefers the copy from the faulty phase, unless the node has since got another store or group. */
  #chooseCopy(nodeid: number): DiskImage {
    const { storeId, group } = this.#replicaOf(nodeid).state
    const oldCopy = this.#copies.get(nodeid)
    const record = oldCopy?.load()?.record

    const isUsable = record?.storeId === storeId && (record.group ?? group)?.random === group?.random
    return oldCopy !== undefined && isUsable ? oldCopy : this.#diskOf(nodeid).copy()
  }

  *#confirmWrite(nodeid: number): Script {
    const replica = this.#replicaOf(nodeid)
    this.#group.workload.sendFinalRequests(replica)
    replica.settle()

    while (replica.openRequestCount > 0) yield
  }

  #isAgreed(): boolean {
    const hasCommittedAll = ({ state }: Replica): boolean => state.active && state.commit === state.log.last
    return this.#group.world.isAtRest && this.#group.listReplicas().every(hasCommittedAll)
  }

  /**
   * Whether the group took the victim into an epoch after `ballot`, which ended before the victim had caught
   * up. That epoch has no commit, and so no witness, and the group must wait for its operator (R5.21).
   */
  #hasLostWitness(victim: number, ballot: Ballot): boolean {
    const states = this.#group.listReplicas().map(({ state }) => state)
    const namesVictim = ({ view }: State): boolean =>
      view?.obstacle?.reason === 'lost-data' && view.obstacle.rolledBack?.includes(victim) === true

    return (
      this.#group.world.isAtRest &&
      states.some(namesVictim) &&
      states.some(({ epoch }) => compareBallots(epoch.ballot, ballot) > 0) &&
      states.every(({ sawCommit }) => compareBallots(sawCommit, ballot) <= 0)
    )
  }

  /** Separates these nodes from all others. */
  #cutOff(nodeids: readonly number[]): void {
    const { world, setting } = this.#group
    world.partition(nodeidsUpTo(nodeCount(setting)).map((nodeid) => Number(nodeids.includes(nodeid))))
  }

  #namesRollback(witness: number, victim: number): boolean {
    const obstacle = this.#replicaOf(witness).state.view?.obstacle
    return obstacle?.reason === 'no-quorum' && obstacle.rolledBack?.includes(victim) === true
  }

  #replicaOf(nodeid: number): Replica {
    return this.#group.replicas.get(nodeid) as Replica
  }

  #diskOf(nodeid: number): Disk {
    return this.#group.world.hardwareOf(nodeid).disk as Disk
  }
}
