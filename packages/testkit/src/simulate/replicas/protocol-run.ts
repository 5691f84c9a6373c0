// Simulates the protocol itself (`npm run simulate`), using a built-in test machine instead of a user's
// machine. The seed determines the setting, the faults, and everything that the clients do.

import type { Incarnation, Index, Machine, ReplicatedState } from '@quorate/core/internal/simulation'
import { type Plan, type Shrunk, shrink } from '../run.ts'
import { mixSeeds, Random } from '../world/random.ts'
import type { Group, Workload } from './group.ts'
import { HaltPhase } from './halt-phase.ts'
import type { CommandId } from './invariants/responses.ts'
import type { SubmitResult } from './open-requests.ts'
import { type Played, play, type SeedOptions } from './play.ts'
import { RemoteClients } from './remote-clients.ts'
import type { Replica } from './replica.ts'
import { RollbackPhase } from './rollback-phase.ts'
import { drawSetting, type SettingChoice } from './setting.ts'
import { setApplyingNode } from './skew.ts'
import { type MachineEvent, testMachine, type WriteResult } from './test-machine.ts'
import { TimePhase } from './time-phase.ts'
import { HoldCheckingState, HoldingOperator } from './upgrade-hold.ts'
import { Violation } from './violation.ts'

export interface ProtocolRunOptions extends SeedOptions, SettingChoice {}

// The mix of client requests.
const requestsPerTurnMax = 3
const withdrawOneIn = 24
const readOneIn = 3
const timerOneIn = 6

// How many runs include each optional part of the workload.
const timePhaseOneIn = 2
const haltPhaseOneIn = 4
const rollbackPhaseOneIn = 4
const upgradeHoldOneIn = 2
const remoteClientsOneIn = 3

/** Mixed into the seed, so that each optional part gets its own sequence of random numbers. */
const salts = {
  timePhase: 0x71e3,
  haltPhase: 0x4a17,
  rollbackPhase: 0x2011,
  upgradeHold: 0x401d,
  remoteClients: 0x1012,
}

/** Plays one run of the protocol. The same options produce the same run, on every version of Node. */
export function playProtocol(options: ProtocolRunOptions): Played {
  const setting = drawSetting(options.seed, options)

  return play({
    ...options,
    machine: testMachine,
    setting,
    // At the ordinary rate, a lost disk is nearly always refilled before the next one is lost.
    faults: setting.losesMajority ? { diskLossOneIn: 2 } : {},
    createWorkload: (group) => new TestWorkload(group, options.seed),
  })
}

/** Removes steps from a failing run as long as it violates the same invariant. */
export function shrinkProtocol(options: ProtocolRunOptions, runsMax?: number): Shrunk {
  const original = playProtocol(options)
  const stillFails = (plan: Plan): boolean =>
    playProtocol({ ...options, plan }).invariant === original.invariant

  return shrink(original.plan, stillFails, runsMax)
}

/**
 * The clients of `testMachine`. Each write returns its log index, which lets us check that commands are
 * applied at most once (I5) and that the history is linearizable (I6).
 */
export class TestWorkload implements Workload {
  /** The determinism guard is off for speed. */
  readonly guard = false

  readonly migrationsMayFail = true

  readonly #group: Group

  /** Number of writes that each process has submitted. */
  readonly #writeCounts = new Map<Incarnation, number>()

  readonly #timePhase: TimePhase | null = null
  readonly #haltPhase: HaltPhase | null = null
  readonly #rollbackPhase: RollbackPhase | null = null
  readonly #holdingOperator: HoldingOperator | null = null
  readonly #remoteClients: RemoteClients | null = null

  constructor(group: Group, seed: number) {
    this.#group = group

    if (seed % timePhaseOneIn === 0) {
      this.#timePhase = new TimePhase(group, new Random(mixSeeds(seed, salts.timePhase)))
    }

    // The remainder differs from that of the time phase, which can leave a node with a faulty clock.
    if (seed % haltPhaseOneIn === 1) {
      this.#haltPhase = new HaltPhase(group, new Random(mixSeeds(seed, salts.haltPhase)))
    }

    if (group.setting.disks && seed % rollbackPhaseOneIn === 3) {
      this.#rollbackPhase = new RollbackPhase(group, new Random(mixSeeds(seed, salts.rollbackPhase)))
    }

    const holdRandom = new Random(mixSeeds(seed, salts.upgradeHold))
    if (group.setting.upgrade && holdRandom.oneIn(upgradeHoldOneIn)) {
      this.#holdingOperator = new HoldingOperator(group, holdRandom)
    }

    if (seed % remoteClientsOneIn === 0) {
      this.#remoteClients = new RemoteClients(group, new Random(mixSeeds(seed, salts.remoteClients)))
    }
  }

  createState(machine: Machine, nodeid: number): ReplicatedState {
    const state = new HoldCheckingState(machine, { guard: this.guard })

    // Simulated replicas never pause, so no other node applies an entry before these steps are done.
    const applyInSteps = state.applyInSteps.bind(state)
    state.applyInSteps = (...args) => {
      setApplyingNode(nodeid)
      return applyInSteps(...args)
    }
    return state
  }

  act(replica: Replica, random: Random): void {
    if (!replica.isStarted) return

    this.#holdingOperator?.act(replica)
    this.#rollbackPhase?.act(replica)

    const requestCount = 1 + random.below(requestsPerTurnMax)
    for (let count = 0; count < requestCount; count++) this.#makeRandomRequest(replica, random)
  }

  /** Unblocks an upgrade that is on hold, or whose trial migration has failed. */
  actAtRest(): boolean {
    const hasReleasedHold = this.#holdingOperator?.releaseIfReady()
    if (hasReleasedHold) return true

    const failedReplica = this.#group
      .listReplicas()
      .find(({ state }) => state.active && state.trial?.hasFailed)
    if (failedReplica === undefined) return false

    // Change the state, and then cause a new view, in which the group tries the migration again (R5.43).
    this.#write(failedReplica)
    failedReplica.settle()
    this.#group.world.injectFault('ringAlone', failedReplica.nodeid)
    return true
  }

  sendFinalRequests(replica: Replica): void {
    this.#write(replica)
    this.#read(replica)
  }

  afterRecovery(): boolean {
    const isTimePhaseOver = this.#timePhase?.advance() ?? true
    if (!isTimePhaseOver) return false

    const areClientsDone = this.#remoteClients?.finish() ?? true
    if (!areClientsDone) return false

    return (this.#haltPhase ?? this.#rollbackPhase)?.advance() ?? true
  }

  onEvents(replica: Replica, index: Index, events: readonly unknown[]): void {
    const history = this.#group.invariants.histories.of(replica.state)

    for (const event of events as readonly MachineEvent[]) {
      switch (event.what) {
        case 'command':
          history.commands.onApplied(replica.nodeid, event.name, index)
          break
        case 'timer':
          this.#group.census.count('timer fired inside the machine')
          break
        case 'expiry':
          this.#timePhase?.onLeaseExpired(event.key)
          this.#haltPhase?.onLeaseExpired()
          break
        case 'repeated':
          throw new Violation('I5', `remote command ${event.key} was applied twice, or after a later one`)
      }
    }
  }

  #makeRandomRequest(replica: Replica, random: Random): void {
    if (random.oneIn(withdrawOneIn)) {
      const hasWithdrawn = replica.withdraw()
      if (hasWithdrawn) this.#group.census.count('command withdrawn')
      return
    }

    if (replica.openRequestCount >= this.#group.setting.waitingMax) return

    if (random.oneIn(readOneIn)) {
      this.#read(replica)
    } else if (this.#remoteClients !== null && random.oneIn(2)) {
      this.#remoteClients.act(replica)
    } else {
      this.#write(replica, random.oneIn(timerOneIn) ? 'later' : 'write')
    }
  }

  #write(replica: Replica, reducer: 'write' | 'later' = 'write'): void {
    const origin = replica.state.self.incarnation
    const writeCount = (this.#writeCounts.get(origin) ?? 0) + 1
    this.#writeCounts.set(origin, writeCount)

    const id = { origin, place: writeCount }
    const invokedAt = this.#group.instant
    replica.submit(reducer, [{ input: id }], (outcome) => this.#checkWrite(replica, id, invokedAt, outcome))
  }

  #checkWrite(replica: Replica, id: CommandId, invokedAt: number, outcome: SubmitResult): void {
    if (outcome.type === 'unknown') {
      this.#group.census.count('outcome unknown')
      return
    }
    if (outcome.type !== 'result') {
      throw new Violation(
        'I5',
        `command ${id.origin}.${id.place} must have a result, but its outcome is '${outcome.type}'`,
      )
    }

    const { index } = outcome.result as WriteResult
    this.#group.invariants.histories.of(replica.state).commands.onResponse(id, index)
    this.#group.confirm(replica, 'write', index, invokedAt)
  }

  #read(replica: Replica): void {
    const invokedAt = this.#group.instant
    replica.read(() => this.#group.confirm(replica, 'read', replica.loop.replicated.index, invokedAt))
  }
}
