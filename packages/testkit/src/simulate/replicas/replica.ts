// One simulated replica, and the requests of its clients. The replica runs the event loop that is used in
// production, but its clock, network and storage are simulated.

import type { QuorateError } from '@quorate/core'
import {
  type CommandOutcome,
  encodeVariants,
  type Index,
  type InputVariant,
  type Loop,
  type LoopListener,
  type MachineFailure,
  type Notice,
  type State,
} from '@quorate/core/internal/simulation'
import type { DirectEvent, StorageWrite, TransportEvent } from '@quorate/core/ports'
import type { Place, Subject } from '../world/process.ts'
import { engineOptions, type Group } from './group.ts'
import type { Step } from './step.ts'
import { Violation } from './violation.ts'

export class Replica implements Subject, LoopListener {
  readonly nodeid: number
  readonly loop: Loop
  readonly #place: Place
  readonly #group: Group
  /** True from the first event on. Before that, the replica takes no requests. */
  isStarted = false
  #isBeginning = false
  #version = 0
  /** Commands without a response, by request. */
  readonly #commands = new Map<number, Command>()
  /** Linearizable reads without a response. */
  readonly #reads = new Map<number, () => void>()
  #lastRequest = 0

  constructor(place: Place, group: Group) {
    this.nodeid = place.nodeid
    this.#place = place
    this.#group = group
    this.loop = this.#makeLoop()
    group.invariants.started(this.nodeid, this.state)
    group.census.started(this.nodeid, this.state)
    watch(this.loop, this.nodeid, (step) => this.#look(step))
  }

  /**
   * Starts a replica. If the node's build is too old for its storage, the newest build is installed first.
   */
  static start(place: Place, group: Group): Replica {
    try {
      return new Replica(place, group)
    } catch (error) {
      if ((error as Partial<QuorateError>).code === 'Malformed') {
        throw new Violation('storage', `node ${place.nodeid} cannot start: ${(error as Error).message}`)
      }
      if (!isTooOld(error)) throw error
      group.programs.installNewest(place.nodeid)
      return new Replica(place, group)
    }
  }

  get state(): State {
    return this.loop.engine.state
  }

  get wallMs(): number {
    return this.#place.clock.wallMs()
  }

  /** The group's time of day, as this replica knows it. */
  get timeOfDayMs(): number {
    const clusterMs = (this.state.clusterOffsetMs ?? 0) + this.#place.clock.monotonicMs()
    return clusterMs + this.loop.replicated.timeOfDayOffsetMs
  }

  event(event: TransportEvent): void {
    if (!this.isStarted) {
      this.isStarted = true
      this.#isBeginning = true
      this.loop.start({ nodeid: this.nodeid, pid: this.#place.pid })
      this.#isBeginning = false
    }
    this.loop.event(event)
  }

  direct(event: DirectEvent): void {
    if (this.isStarted) this.loop.event(event)
  }

  settle(): void {
    if (this.isStarted) this.loop.flush()
  }

  /** Number of commands and reads of the clients that have no response yet. */
  get waiting(): number {
    return this.#commands.size + this.#reads.size
  }

  submit(
    name: string,
    variants: readonly InputVariant[],
    respond: (outcome: SubmitResult) => void,
  ): Submitted {
    const request = ++this.#lastRequest
    const command: Command = { respond, number: undefined }
    this.#commands.set(request, command)
    this.loop.input({ type: 'submit', request, command: encodeVariants(name, variants) })
    return command
  }

  read(respond: () => void): void {
    const read = ++this.#lastRequest
    this.#reads.set(read, respond)
    this.loop.input({ type: 'read', read })
  }

  /** Withdraws the oldest command that was not sent yet. Returns whether there was one. */
  withdraw(): boolean {
    const waiting = [...this.#commands].find(([, { number }]) => number === undefined)
    if (waiting === undefined) return false
    const [request] = waiting
    this.#commands.delete(request)
    this.loop.input({ type: 'withdraw', request })
    return true
  }

  numbered(first: number, requests: readonly number[]): void {
    for (const [place, request] of requests.entries()) {
      const command = this.#commands.get(request)
      if (command !== undefined) command.number = first + place
    }
  }

  outcomes(outcomes: readonly CommandOutcome[]): void {
    for (const outcome of outcomes) this.#respond(outcome.number, outcome)
  }

  expired(numbers: readonly number[]): void {
    for (const number of numbers) this.#respond(number, { type: 'unknown' })
  }

  readable(reads: readonly number[]): void {
    for (const read of reads) {
      const respond = this.#reads.get(read)
      this.#reads.delete(read)
      respond?.()
    }
  }

  replayed(): void {}

  busy(): void {}

  emitted(index: Index, events: readonly unknown[]): void {
    this.#group.workload.emitted(this, index, events)
  }

  machineFailed(index: Index, { phase, name, error }: MachineFailure): void {
    if (error instanceof Violation) throw error
    if (phase !== 'migration') {
      throw new Violation('machine', `'${name}' failed at entry ${index}: ${error}`, { cause: error })
    }
    if (!this.#group.workload.migrationsMayFail) {
      throw new Violation('upgrade', `'${name}' failed with the state of entry ${index}: ${error}`, {
        cause: error,
      })
    }
    this.#group.census.count('trial of a migration failed')
  }

  applied(index: Index): void {
    const { machine } = this.loop.replicated.versions
    if (this.#version !== 0 && machine > this.#version) this.#group.census.count('version raised by an entry')
    this.#version = machine
    this.#group.invariants.applied(this.nodeid, this.state, index, () => this.loop.replicated.digest())
  }

  notice(notice: Notice): void {
    this.#group.census.noticed(this.nodeid, notice)
    this.#group.invariants.noticed(this.nodeid, notice, this.state)
    if (notice.notice === 'archived') this.#archived()
  }

  /** A replica may stop only if its disk fails, or if its build is too old when it starts. */
  stopped(reason: string, cause: Error): void {
    if (cause instanceof Violation) throw cause
    if (this.#isBeginning && isTooOld(cause)) {
      this.#group.programs.installNewest(this.nodeid)
      this.#place.exit()
      return
    }
    if (reason !== 'storage') {
      throw new Violation('stopped', `node ${this.nodeid} has stopped (${reason}): ${cause.message}`)
    }
    this.#place.exit()
  }

  /** Responses can be repeated. Only the first one counts. */
  #respond(number: number, outcome: SubmitResult): void {
    for (const [request, command] of this.#commands) {
      if (command.number !== number) continue
      this.#commands.delete(request)
      command.respond(outcome)
    }
  }

  #look(step: Step): void {
    this.#group.invariants.stepped(step)
    this.#group.census.stepped(step)
    this.#group.faultModel.stepped(step)
    if (step.before.adoptions !== step.state.adoptions) this.#adopted()
  }

  #archived(): void {
    this.#group.faultModel.archived(this.nodeid)
    // The fault model now counts the replica as blank. If the replica has adopted an epoch in the same step,
    // report that epoch again.
    if (!this.state.blank) this.#adopted()
  }

  /** Without storage, a replica remembers an epoch as soon as it has adopted it. */
  #adopted(): void {
    if (this.#place.storage === null) this.#remembers(this.state.group)
  }

  #makeLoop(): Loop {
    const { nodeid, storage, clock } = this.#place
    const { configured, programs, workload } = this.#group
    const machine = programs.of(nodeid)
    const options = engineOptions(this.#place, this.#group, machine, configured)
    const ports = {
      clock,
      send: (bytes: Uint8Array) => this.#place.send(bytes),
      sendTo: this.#place.sendTo,
      wake: () => {},
      storage: storage && {
        stored: storage.stored,
        write: (write: StorageWrite, done: (error?: Error) => void) => this.#write(write, done),
      },
    }
    return new this.#group.Loop(() => workload.makeState(machine, nodeid), options, ports, this)
  }

  #write(write: StorageWrite, done: (error?: Error) => void): void {
    const { record } = write
    this.#place.storage?.write(write, (error) => {
      if (error === undefined && record?.blank === false && !this.state.blank) this.#remembers(record.group)
      done(error)
    })
  }

  #remembers(group: State['group']): void {
    if (group !== null && this.state.mayVote) this.#group.faultModel.remembers(this.nodeid, group.generation)
  }
}

/** Returns whether `cause` says that the build is too old for the state in its storage. */
function isTooOld(cause: unknown): boolean {
  // Compares the code, because a copy of core with a seeded fault can have its own class `QuorateError`.
  return (cause as Partial<QuorateError>).code === 'VersionTooNew'
}

/** `unknown` means that the session of the command has ended. */
export type SubmitResult = CommandOutcome | { readonly type: 'unknown' }

export interface Submitted {
  /** Number of the command in its session; `undefined` until the command is sent. */
  readonly number: number | undefined
}

interface Command extends Submitted {
  readonly respond: (outcome: SubmitResult) => void
  number: number | undefined
}

/** Calls `look` after each step of the loop's engine. */
export function watch({ engine }: Loop, nodeid: number, look: (step: Step) => void): void {
  const { state } = engine
  const step = engine.step.bind(engine)
  engine.step = (input, nowMs) => {
    const before = {
      active: state.active,
      adoptions: state.adoptions,
      blank: state.blank,
      group: state.group,
      voters: state.voters,
      sawCommit: state.sawCommit,
      promised: state.promised,
      epoch: state.epoch.ballot,
      certain: state.certain,
      possible: state.possible,
      last: state.log.last,
      hasOpenReads: state.reads.length > 0,
    }
    const outputs = step(input, nowMs)
    look({ nodeid, before, input, state, outputs })
    return outputs
  }
}
