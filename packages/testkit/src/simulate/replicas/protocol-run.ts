// The simulation of the protocol itself (`npm run simulate`). A seed determines the setting, the faults, and
// what clients do.

import type { Context } from '@quorate/core'
import {
  defineMachine,
  type Incarnation,
  type Index,
  type Machine,
  type ReplicatedState,
} from '@quorate/core/internal/simulation'
import type { LeaveReason } from '@quorate/core/ports'
import { type Plan, type Shrunk, shrink } from '../run.ts'
import { mixSeeds, Random } from '../world/random.ts'
import type { Group, Workload } from './group.ts'
import type { Generation } from './invariants/generations.ts'
import type { CommandName } from './invariants/responses.ts'
import { type Played, play, type SeedOptions } from './play.ts'
import { applyRemote, RemoteClients, type RemoteCommand, type RemoteState } from './remote-clients.ts'
import type { Replica, SubmitResult } from './replica.ts'
import { drawSetting, type SettingChoice } from './setting.ts'
import { TimePhase } from './time-phase.ts'
import { HoldCheckingState, HoldingOperator } from './upgrade-hold.ts'
import { Violation } from './violation.ts'

export interface ProtocolRunOptions extends SeedOptions, SettingChoice {}

/** Plays one run of the protocol. Equal options give equal runs, on every version of Node. */
export function playProtocol(options: ProtocolRunOptions): Played {
  const setting = drawSetting(options.seed, options)
  return play({
    ...options,
    machine: testMachine,
    setting,
    // At the ordinary rate, a lost disk is nearly always refilled before the next one is lost.
    faults: setting.losesMajority ? { diskLossOneIn: 2 } : {},
    workload: (group) => new TestWorkload(group, options.seed),
  })
}

/** Removes steps from a failing run as long as it violates the same invariant. */
export function shrinkProtocol(options: ProtocolRunOptions, runsMax?: number): Shrunk {
  const { invariant, plan } = playProtocol(options)
  const isAlike = (shorter: Plan): boolean =>
    playProtocol({ ...options, plan: shorter }).invariant === invariant
  return shrink(plan, isAlike, runsMax)
}

/** Maximum number of commands and reads that a replica's clients start concurrently. */
const atOnceMax = 3
const readOneIn = 3
const withdrawOneIn = 24
const timerOneIn = 6
const timePhaseOneIn = 2
const holdOneIn = 2
const remoteClientsOneIn = 3

/**
 * Clients of `testMachine`. The machine returns the index of each command, to check the invariants I5 and I6.
 */
export class TestWorkload implements Workload {
  /** The determinism guard is off for speed. */
  readonly guard = false
  readonly migrationsMayFail = true
  readonly #group: Group
  readonly #places = new Map<Incarnation, number>()
  readonly #timePhase: TimePhase | null
  readonly #operator: HoldingOperator | null
  readonly #remote: RemoteClients | null

  constructor(group: Group, seed: number) {
    this.#group = group
    const hasTimePhase = seed % timePhaseOneIn === 0
    this.#timePhase = hasTimePhase ? new TimePhase(group, new Random(mixSeeds(seed, 0x71e3))) : null
    const random = new Random(mixSeeds(seed, 0x401d))
    this.#operator =
      group.setting.upgrade && random.oneIn(holdOneIn) ? new HoldingOperator(group, random) : null
    this.#remote =
      seed % remoteClientsOneIn === 0 ? new RemoteClients(group, new Random(mixSeeds(seed, 0x1012))) : null
  }

  afterRecovery(): boolean {
    return (this.#timePhase?.step() ?? true) && (this.#remote?.sendLastCopies() ?? true)
  }

  makeState(machine: Machine): ReplicatedState {
    return new HoldCheckingState(machine, { guard: this.guard })
  }

  act(replica: Replica, random: Random): void {
    if (!replica.isStarted) return
    this.#operator?.act(replica)
    for (let count = random.below(atOnceMax); count >= 0; count--) this.#actOnce(replica, random)
  }

  /**
   * After a failed trial, changes the state, and causes a new view in which the group tries again (R5.43).
   */
  actAtRest(): boolean {
    if (this.#operator?.actAtRest()) return true
    const { replicas, world } = this.#group
    const failed = [...replicas.values()].find(({ state }) => state.active && state.trial?.hasFailed)
    if (failed === undefined) return false
    this.#write(failed, 'write')
    failed.settle()
    world.cause('ringAlone', failed.nodeid)
    return true
  }

  ask(replica: Replica): void {
    this.#write(replica, 'write')
    this.#read(replica)
  }

  emitted(replica: Replica, index: Index, events: readonly unknown[]): void {
    const generation = this.#generationOf(replica)
    for (const event of events as readonly MachineEvent[]) {
      if (event.what === 'repeated') {
        throw new Violation('I5', `remote command ${event.key} was applied twice, or after a later one`)
      }
      if (event.what === 'expiry') this.#timePhase?.expired(event.key)
      else if (event.what === 'timer') this.#group.census.count('timer fired inside the machine')
      else generation?.commands.applied(replica.nodeid, event.name, index)
    }
  }

  #actOnce(replica: Replica, random: Random): void {
    if (random.oneIn(withdrawOneIn)) {
      if (replica.withdraw()) this.#group.census.count('command withdrawn')
    } else if (replica.waiting >= this.#group.setting.waitingMax) return
    else if (random.oneIn(readOneIn)) this.#read(replica)
    else if (this.#remote !== null && random.oneIn(2)) this.#remote.act(replica)
    else this.#write(replica, random.oneIn(timerOneIn) ? 'later' : 'write')
  }

  #write(replica: Replica, command: 'write' | 'later'): void {
    const { incarnation: origin } = replica.state.self
    const place = (this.#places.get(origin) ?? 0) + 1
    this.#places.set(origin, place)
    const name = { origin, place }
    const invokedAt = this.#group.instant
    replica.submit(command, [{ input: name }], (outcome) =>
      this.#onResponse(replica, name, invokedAt, outcome),
    )
  }

  #onResponse(replica: Replica, name: CommandName, invokedAt: number, outcome: SubmitResult): void {
    if (outcome.type === 'unknown') {
      this.#group.census.count('outcome unknown')
      return
    }
    if (outcome.type !== 'result') {
      throw new Violation(
        'I5',
        `command ${name.origin}.${name.place} must have a result, but its outcome is '${outcome.type}'`,
      )
    }
    const { index } = outcome.result as Ordered
    this.#generationOf(replica)?.commands.onResponse(name, index)
    this.#group.confirm(replica, 'write', index, invokedAt)
  }

  #read(replica: Replica): void {
    const invokedAt = this.#group.instant
    replica.read(() => this.#group.confirm(replica, 'read', replica.loop.replicated.index, invokedAt))
  }

  #generationOf({ nodeid, state }: Replica): Generation | undefined {
    return this.#group.invariants.generations.of(nodeid, state)
  }
}

/** Result of a command: the index at which it was applied. */
interface Ordered {
  readonly index: number
}

type MachineEvent =
  | { readonly what: 'command' | 'timer'; readonly name: CommandName }
  | { readonly what: 'expiry'; readonly key: string }
  | { readonly what: 'repeated'; readonly key: string }

interface TestState {
  count: number
  /** Hash of all commands in their order. */
  mix: number
  timers: number
  joined: number
  left: Record<LeaveReason, number>
  migrations: number
  remote: RemoteState
}

const timerMs = 50
const unmigratableOneIn = 3
/** These limits are so low that runs reach them. */
const limits = { sessionTimeoutMs: 1500, sessionsMax: 8, openCommandsMax: 3 }

/** The third version of a machine that uses every feature of the replicated state. */
export const testMachine: Machine = defineVersion(3)

function defineVersion(version: number): Machine<TestState> {
  const previous = version > 1 ? defineVersion(version - 1) : undefined
  const write = (state: TestState, name: CommandName, context: Context): Ordered => {
    state.count += 1
    // Each version computes another hash. So a replica that applies an entry with the wrong version gets
    // another state.
    state.mix = (Math.imul(state.mix ^ name.origin, 29 + 2 * version) + name.place) | 0
    context.emit({ what: 'command', name })
    return { index: context.index }
  }
  return defineMachine({
    name: 'tests',
    version,
    previous,
    initial: (): TestState => ({
      count: 0,
      mix: 0,
      timers: 0,
      joined: 0,
      left: { left: 0, 'process-died': 0, 'node-lost': 0 },
      migrations: 0,
      remote: {},
    }),
    limits: { ...limits, openCommandsMax: limits.openCommandsMax + version },
    ...(previous && {
      migrate(old: TestState) {
        // Any command can turn a state that can be migrated into one that cannot.
        if (old.count % unmigratableOneIn === 1) throw new Error('This state cannot be migrated')
        return { ...old, migrations: old.migrations + 1, mix: old.mix ^ previous.version }
      },
    }),
    onMembership(state, { joined, left }) {
      state.joined += joined.length
      for (const { reason } of left) state.left[reason] += 1
    },
    timers: {
      expire: (_state, key: string, context) => context.emit({ what: 'expiry', key }),
      fired(state, name: CommandName, context) {
        state.timers += 1
        context.emit({ what: 'timer', name })
      },
    },
    reducers: {
      write,
      remote: (state, command: RemoteCommand, context) => applyRemote(state.remote, command, context),
      lease(_state, { key, ttlMs }: { key: string; ttlMs: number }, context) {
        context.schedule(key, { ttlMs }, 'expire', key)
        return context.timeOfDay
      },
      later(state, name: CommandName, context) {
        context.schedule(`${name.origin}.${name.place}`, { afterMs: timerMs }, 'fired', name)
        return write(state, name, context)
      },
    },
  })
}
