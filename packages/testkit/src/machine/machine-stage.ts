import type {
  Machine as AnyMachine,
  Caller,
  EffectOutcome,
  EventOf,
  Process,
  StateMemory,
  StateOf,
} from '@quorate/core'
import {
  commandFailed,
  createByName,
  type EntryBody,
  encodeCommand,
  encodeVariants,
  type Incarnation,
  type Machine,
  MachineView,
  noBallot,
  ReplicatedState,
  searchCron,
  withCaller,
} from '@quorate/core/internal/simulation'
import type { LeaveReason } from '@quorate/core/ports'

type Offer = Parameters<ReplicatedState['effects']['offer']>[1]

/** The commands of a machine. They return their result directly, without a promise. */
export type StagedCommands<M> =
  M extends AnyMachine<infer _State, infer CommandTypes>
    ? { readonly [Name in keyof CommandTypes]: CommandTypes[Name] }
    : never

/** The state and the commands of an older version of the machine, as `replica.previous` has them. */
export type StagedPrevious<M> = M extends AnyMachine
  ? {
      readonly state: StateOf<M>
      readonly submit: StagedCommands<M>
      /** Returns the commands of this version. Their reducers get `caller` as `ctx.caller`. */
      as(caller: Caller): StagedCommands<M>
      readonly previous: StagedPrevious<M['previous']>
    }
  : undefined

export interface MachineStageOptions {
  /** Initial cluster time, in ms since 1970. Default: the start of 2026. */
  readonly startMs?: number
  /** Nodeids of the initial members. Default: `[1]`. */
  readonly nodeids?: readonly number[]
  /** Initial version of the machine; `upgrade` raises it. Default: the machine's version. */
  readonly version?: number
}

/** Maximum number of entries that `advance` applies at one instant. Only an endless timer needs more. */
const ticksAtOnceMax = 10_000

/**
 * Runs a machine without a group, for fast tests of its rules. The determinism guard, timers, membership and
 * the undoing of failed commands work as in a replica.
 *
 * ```ts
 * import { defineMachine } from '@quorate/core'
 * import { MachineStage } from '@quorate/testkit'
 *
 * const counter = defineMachine({
 *   name: 'counter',
 *   version: 1,
 *   initial: () => ({ value: 0 }),
 *   timers: { add: (state, by: number) => (state.value += by) },
 *   reducers: {
 *     add: (state, by: number) => (state.value += by),
 *     addLater: (_state, by: number, { schedule }) => schedule('later', { afterMs: 1000 }, 'add', by),
 *   },
 * })
 * const stage = new MachineStage(counter)
 * stage.submit.add(5)
 * stage.submit.addLater(1)
 * stage.advance(1000)
 * console.log(stage.state.value) // 6
 * ```
 */
export class MachineStage<M extends AnyMachine> {
  /**
   * Applies a command that the first of the initial members submits, and returns the command's result. Throws
   * the command's `Rejection`, or a `QuorateError` with the code `InvalidInput` or `CommandFailed`.
   */
  readonly submit: StagedCommands<M>
  readonly #view: MachineView
  #version: number
  #nodeids: readonly number[] = []
  readonly #replicated: ReplicatedState<StateOf<M>>
  #nowMs: number
  #clocksAheadMs = 0
  /** Last command number of each session. */
  readonly #numbers = new Map<number, number>()
  #events: unknown[] = []
  #views = 0

  constructor(
    machine: M,
    { startMs = Date.UTC(2026, 0, 1), nodeids = [1], version = machine.version }: MachineStageOptions = {},
  ) {
    this.#view = new MachineView(machine)
    this.#replicated = new ReplicatedState(machine as Machine) as ReplicatedState<StateOf<M>>
    this.#nowMs = startMs
    this.#version = version
    this.submit = this.from(nodeids[0] as number)
    this.setMembers(nodeids)
  }

  /** The frozen state, as readers of a replica see it. */
  get state(): StateOf<M> {
    return this.#view.select(this.#replicated.state, this.#version) as StateOf<M>
  }

  /**
   * The machine's `previous` version. Use it to fill a stage that has the option `version`, before `upgrade`.
   */
  get previous(): StagedPrevious<M['previous']> {
    return this.#stagePrevious(this.#view) as StagedPrevious<M['previous']>
  }

  #stagePrevious({ previous: view }: MachineView): object | undefined {
    if (view === undefined) return undefined
    const select = () => view.select(this.#replicated.state, this.#version)
    return {
      get state() {
        return select()
      },
      submit: this.#commands(view, this.#nodeids[0] as number),
      as: (caller: Caller) => this.#commands(view, this.#nodeids[0] as number, caller),
      previous: this.#stagePrevious(view),
    }
  }

  /** The estimated size of the state, and its limit. */
  get memory(): StateMemory {
    return this.#replicated.memory
  }

  /** Cluster time in ms since 1970. */
  get nowMs(): number {
    return this.#nowMs
  }

  /** How far the time of day is ahead of cluster time, in ms. */
  get clocksAheadMs(): number {
    return this.#clocksAheadMs
  }

  /** Returns a hash of the state, with 53 bits. Equal states have equal digests. */
  digest(): number {
    return this.#replicated.digest()
  }

  /** Returns the events emitted since the last call. */
  takeEvents(): EventOf<M>[] {
    return this.#events.splice(0) as EventOf<M>[]
  }

  /** Keys of the effects that have not ended, in the order in which they were started. */
  get effects(): readonly string[] {
    return this.#replicated.effects.all().map(({ key }) => key)
  }

  /**
   * Lets the first member perform an effect. The member also performs all other effects with the same name
   * that wait now, except those that need other labels.
   *
   * @returns the fencing token of the attempt
   * @throws {Error} `effects` does not contain this key
   */
  startEffect(key: string): number {
    const effect = this.#replicated.effects.get(key)
    if (effect === undefined) throw new Error(`No effect with the key '${key}' has started, or it has ended`)
    if (effect.worker === null) {
      const offered = { concurrency: Number.POSITIVE_INFINITY, attemptsIfLost: 0 }
      this.#offer({ [effect.name]: offered }, effect.labels)
      this.#offer({}, []) // Ends the offer.
    }
    return this.#replicated.effects.get(key)?.token as number
  }

  /**
   * Ends an effect with this outcome, as its worker does after the last attempt.
   *
   * ```ts
   * stage.endEffect('backup', { status: 'done', result: { exitCode: 0 } })
   * ```
   *
   * @throws {Error} `effects` does not contain this key, or the function that handles the outcome threw
   */
  endEffect(key: string, outcome: EffectOutcome): void {
    const token = this.startEffect(key)
    this.#submit(this.#nodeids[0] as number, '$settle', { key, token, outcome, retryAfterMs: null })
  }

  /** Returns the commands of the machine as functions. The member on node `nodeid` submits them. */
  from(nodeid: number): StagedCommands<M> {
    return this.#commands(this.#view, nodeid)
  }

  /** Returns the commands of the machine as functions. Their reducers get `caller` as `ctx.caller`. */
  as(caller: Caller): StagedCommands<M> {
    return this.#commands(this.#view, this.#nodeids[0] as number, caller)
  }

  #commands(view: MachineView, nodeid: number, caller?: Caller): never {
    const submit = (name: string, input: unknown): unknown => {
      const { variants } = view.parse(name, input, this.#version, true)
      return this.#submitEncoded(nodeid, encodeVariants(...withCaller(name, variants, caller)))
    }
    return createByName((name) => (input: unknown) => submit(name, input)) as never
  }

  /** @param reason why members that are not in `nodeids` have left */
  setMembers(nodeids: readonly number[], reason: LeaveReason = 'node-lost'): void {
    const [first] = nodeids as readonly [number]
    const left = this.#nodeids.filter((nodeid) => !nodeids.includes(nodeid))
    this.#views += 1
    this.#nodeids = nodeids
    const members = nodeids.map(memberOf)
    this.#apply({
      type: 'view',
      ballot: { number: this.#views, nodeid: first, incarnation: incarnationOf(first) },
      group: { random: 1, generation: noBallot, replaced: [] },
      voters: { nodeids: nodeids.toSorted((a, b) => a - b), policy: 'majority' },
      participants: members.map((member) => ({ ...member, role: 'voter', storeId: 0 })),
      members,
      left: left.map((nodeid) => ({ ...memberOf(nodeid), reason })),
      versions: { protocol: 1, machine: this.#version, names: [] },
      timeMs: this.#nowMs,
      clocks: nodeids.map((nodeid) => ({ nodeid, aheadMs: this.#clocksAheadMs })),
      guard: true,
    })
  }

  /** Drains a node, as `replica.admin.drain` does, or resumes it. */
  setDraining(nodeid: number, isDraining: boolean): void {
    this.#submit(this.#nodeids[0] as number, '$drain', { nodeid, isDraining })
  }

  /** Lets the memory count as full, whatever the size of the state, or ends this. */
  setMemoryFull(isFull: boolean): void {
    this.setStateBytesMax(isFull ? 0 : Number.MAX_SAFE_INTEGER)
  }

  /** Sets the group's limit for its state, in bytes. At first, a stage has none. */
  setStateBytesMax(stateBytesMax: number): void {
    this.#submit(this.#nodeids[0] as number, '$report', {
      failureDetectionMs: 0,
      isStopping: false,
      stateBytesMax,
    })
  }

  /** Sets the clocks of all nodes, and so the time of day, to cluster time plus `aheadMs`. */
  setClocks(aheadMs: number): void {
    this.#clocksAheadMs = aheadMs
    this.setMembers(this.#nodeids)
  }

  /**
   * Raises the version of the machine step by step, with a call of `migrate` for each step.
   *
   * @throws {QuorateError} `migrate` failed, or the new version lacks the function of a pending timer or
   * effect
   */
  upgrade(version: number = this.#view.machine.version): void {
    this.#version = version
    this.setMembers(this.#nodeids)
  }

  /**
   * Advances the time. Each timer fires at its own instant.
   *
   * @throws {Error} a timer endlessly schedules itself for the current time
   */
  advance(ms: number): void {
    const untilMs = this.#nowMs + ms
    const nextMs = (): number => this.#replicated.nextTimerMs ?? Number.POSITIVE_INFINITY
    for (let ticks = 0; nextMs() <= untilMs; this.tick()) {
      ticks = nextMs() > this.#nowMs ? 0 : ticks + 1
      if (ticks > ticksAtOnceMax) {
        throw new Error(
          'A timer schedules itself with { afterMs: 0 } without end. In a group, it would run again with every log entry. Give it a longer delay.',
        )
      }
    }
    this.#nowMs = untilMs
  }

  /**
   * Advances the time while the group has no quorum. Timers that are due meanwhile fire with the next entry,
   * but leases (`ttlMs`) are postponed. End the outage with `setMembers`, or else it counts as a slow commit
   * (R11.12).
   */
  loseQuorum(ms: number): void {
    this.#nowMs += ms
  }

  /**
   * Advances the time to the next timer or pulse of a lease, and applies one entry. More may be due
   * afterwards.
   */
  tick(): void {
    this.#nowMs = Math.max(this.#nowMs, this.#replicated.nextTimerMs ?? 0)
    this.#apply({ type: 'tick', timeMs: this.#nowMs })
  }

  /** Restores the state from its own snapshot, as a replica that joins does. */
  restart(): void {
    this.#replicated.restore(this.#replicated.snapshot())
  }

  #submit(nodeid: number, name: string, input: unknown): unknown {
    return this.#submitEncoded(nodeid, encodeCommand(name, input))
  }

  #submitEncoded(nodeid: number, commands: Uint8Array): unknown {
    const origin = incarnationOf(nodeid)
    const session = this.#replicated.session(origin)
    const number = (this.#numbers.get(session) ?? 0) + 1
    this.#numbers.set(session, number)
    const { outcomes } = this.#apply(
      {
        type: 'commands',
        origin,
        session,
        first: number,
        count: 1,
        lowest: number,
        timeMs: this.#nowMs,
        commands,
      },
      origin,
    )
    const [outcome] = outcomes
    if (outcome?.type === 'result') return outcome.result
    if (outcome?.type === 'rejected') throw outcome.rejection
    throw new Error(`Node ${nodeid} is not a member, and cannot submit: ${outcome?.type}`)
  }

  /** Offers to perform effects, without the limits that the command `$offer` has. */
  #offer(effects: Offer['effects'], labels: readonly string[]): void {
    const offer = { leaseMs: Number.POSITIVE_INFINITY, effects, labels: new Set(labels) }
    this.#replicated.effects.offer(memberOf(this.#nodeids[0] as number), offer, this.#nowMs)
    this.#apply({ type: 'tick', timeMs: this.#nowMs })
  }

  #apply(body: EntryBody, own: Incarnation = 0 as Incarnation) {
    const applied = this.#replicated.apply(this.#replicated.index + 1, body, own)
    this.#events.push(...applied.events)
    // Replicas compute the times of cron expressions outside of the log, and then submit the times.
    const timers = this.#replicated.cronSearches(1000)
    if (timers.length > 0) this.#submit(this.#nodeids[0] as number, '$cron', timers.map(searchCron))
    const [failure] = applied.failures
    if (failure !== undefined) throw commandFailed(failure)
    return applied
  }
}

const memberOf = (nodeid: number): Process => ({ nodeid, pid: nodeid, incarnation: incarnationOf(nodeid) })

const incarnationOf = (nodeid: number): Incarnation => (nodeid + 1_000_000) as Incarnation
