// The event loop that drives the protocol engine (protocol/engine.ts), which does no I/O itself. The loop
// turns transport events, timers and completed disk writes into inputs, feeds them to the engine one at a
// time, and carries out the resulting outputs in order: it sends messages, writes to storage and applies
// committed entries (apply.ts). When the state machine has used up its time slice, the loop pauses so that
// the rest of the process can run, and all inputs and outputs wait until its owner (../runtime.ts) resumes it
// (R7.8). Because the loop is synchronous and gets its clock from outside, the same code also runs in the
// simulator. Start reading at `#run` and `#outputs`.

import type { ResetSetting } from '../../machine/define/settings/schema.ts'
import { isReadable } from '../../machine/run/commands.ts'
import type { MachineFailure } from '../../machine/run/machine-failure.ts'
import { Pacer, type SlowCall, type Steps } from '../../machine/run/pacer.ts'
import type { CommandOutcome } from '../../machine/run/responses.ts'
import type { ReplicatedState } from '../../machine/state/replicated-state.ts'
import type { Chain, EntryBody, Index } from '../../model/entry.ts'
import type { Member } from '../../model/identity.ts'
import { digestFormat } from '../../model/storage-record.ts'
import type { CancelTimer, Clock } from '../../ports/clock.ts'
import type { StorageWrite } from '../../ports/storage.ts'
import type { Delivery, DirectDelivery, DirectEvent, TransportEvent, View } from '../../ports/transport.ts'
import { owesDigest } from '../../protocol/digests.ts'
import { Engine } from '../../protocol/engine.ts'
import type { Input } from '../../protocol/input.ts'
import type {
  ApplyOutput,
  Notice,
  Output,
  PersistOutput,
  RestoreChunkOutput,
  StopOutput,
} from '../../protocol/output.ts'
import type { EngineOptions } from '../../protocol/state.ts'
import { estimateTime } from '../../protocol/time.ts'
import { decodeMessage, encodeMessage, type UnreadableReason } from '../../wire/message-bytes.ts'
import type { Message } from '../../wire/messages.ts'
import { snapshotFailed } from '../calls/call-errors.ts'
import { archiveOnFirstWrite, storedState } from '../stored/stored-state.ts'
import { Applier } from './apply.ts'
import type { LoopStorage, Replayed } from './loop-storage.ts'
import { Outbox } from './outbox.ts'
import { Compaction, IncomingSnapshot, OutgoingSnapshot } from './snapshots.ts'

export interface LoopPorts {
  readonly clock: Clock
  /** `null` if the replica keeps everything in RAM. */
  readonly storage: LoopStorage | null
  /** Sends a message, as `Channel.send` does. */
  send(bytes: Uint8Array): boolean
  /** Sends a message on the direct channel, as `Channel.sendTo` does. */
  sendTo?(member: Member, bytes: Uint8Array): void
  /**
   * Asks the owner of the loop to call `flush` once no more events or inputs are waiting.
   *
   * @param isUrgent true if other replicas may be waiting for this one
   */
  wake(isUrgent: boolean): void
  /**
   * Asks the owner to call `resume` after one turn of the event loop, and to hold back transport events while
   * `isPaused` is true. Required if the clock has a stopwatch, because only then can the loop pause.
   */
  paused?(): void
}

/**
 * Work that cannot pause: a migration or its trial run, or restoring a donor's snapshot, which builds the
 * indexes of all tables.
 */
export type BlockingWork = 'migration' | 'restore'

/** Callbacks to the owner of the loop. Inputs that a callback adds are processed after it returns. */
export interface LoopListener {
  /**
   * These requests were sent and given consecutive numbers, starting at `first`, by which later callbacks
   * identify them.
   */
  numbered(first: number, requests: readonly number[]): void
  /**
   * @param costsMs for each outcome, how long its reducer took on this replica; `undefined` if it did not run
   */
  outcomes(outcomes: readonly CommandOutcome[], costsMs: readonly (number | undefined)[]): void
  /**
   * The group closed the session that these commands belong to, so it is unknown whether they were applied.
   */
  expired(numbers: readonly number[]): void
  /** These reads can now be served from the current state. */
  readable(reads: readonly number[]): void
  /** The stored entries up to `index` were replayed. Their events were already emitted before the restart. */
  replayed(index: Index): void
  emitted(index: Index, events: readonly unknown[]): void
  /** A function of the machine threw an error at this entry. Its changes were undone. */
  machineFailed(index: Index, failure: MachineFailure): void
  settingsReset?(settings: readonly ResetSetting[]): void
  slow?(index: Index, call: SlowCall): void
  applied(index: Index): void
  /** Called before work that cannot be interrupted and whose duration grows with the size of the state. */
  busy(work: BlockingWork): void
  notice(notice: Notice): void
  /** The loop has stopped: the protocol or the machine cannot continue, or the disk has failed. */
  stopped(reason: StopOutput['reason'] | 'machine' | 'storage', cause: Error): void
}

/**
 * Returns whether the machine can read the commands in a message, which the protocol itself treats as opaque.
 */
function isApplicable(message: Message): boolean {
  const isFine = (body: EntryBody): boolean => body.type !== 'commands' || isReadable(body)
  if (message.type === 'propose') return isFine(message.body)
  return message.type !== 'entries' || message.entries.every(({ body }) => isFine(body))
}

export type LoopEngineOptions = Omit<EngineOptions, 'stored' | 'wallOffsetMs'>

/** An `apply` output that is in progress. */
interface Applying {
  readonly applier: Applier
  readonly steps: Steps<void>
  /** Later outputs, which are held back until all of its entries are applied. */
  readonly outputs: Output[]
}

type Handlers<Union extends { readonly type: string }> = {
  readonly [Type in Union['type']]: (each: Extract<Union, { type: Type }>) => void
}

/**
 * How often the loop reads the wall clock (R11.4) and computes the digest of a changed state (R13.1, R13.6).
 */
const everySecondMs = 1000
/** Maximum fraction of the elapsed time that may be spent on these periodic digests. */
const digestShareMax = 0.05

export class Loop {
  readonly engine: Engine
  readonly unreadable: Record<UnreadableReason, number> = { foreign: 0, damaged: 0, version: 0, kind: 0 }
  appliedCommands = 0
  readonly #makeState: () => ReplicatedState
  readonly #ports: LoopPorts
  readonly #listener: LoopListener
  readonly #outbox: Outbox
  readonly #pacer: Pacer
  #inputs: Input[] = []
  readonly #events: Handlers<TransportEvent | DirectEvent> = {
    direct: (event) => this.#message(event),
    connections: (event) => this.input(event),
    message: (event) => this.#message(event),
    view: (event) => this.#view(event),
    quorum: (event) => this.input(event),
    drain: () => this.#outbox.flush(),
    up: (event) => this.input(event),
    down: () => {
      this.#outbox.clear()
      this.input({ type: 'down' })
    },
  }
  readonly #outputs: Handlers<Output> = {
    send: ({ message }) => this.#outbox.send(message.type, encodeMessage(this.#sender(), message)),
    'send-to': ({ to, message }) => this.#ports.sendTo?.(to, encodeMessage(this.#sender(), message)),
    persist: (output) => this.#persist(output),
    apply: (output) => {
      const applier = this.#applier()
      this.#continue({ applier, steps: this.#apply(output, applier), outputs: [] })
    },
    'restore-chunk': (output) => this.#restoreChunk(output),
    restore: ({ index }) => this.#restore(index),
    'drop-restore': () => {
      this.#incoming = null
    },
    'take-snapshot': () =>
      this.#trySnapshot(() => {
        this.#inputs.push({ type: 'snapshot', index: this.#outgoing.take(this.replicated) })
      }),
    'encode-chunk': ({ bytes }) =>
      this.#trySnapshot(() => {
        const chunk = this.#outgoing.next(bytes)
        if (chunk !== null) this.#inputs.push(chunk)
      }),
    'drop-snapshot': () => this.#outgoing.drop(),
    'try-migration': ({ version }) => this.#tryMigration(version),
    archive: () => this.#archive(),
    numbered: ({ first, requests }) => this.#listener.numbered(first, requests),
    expired: ({ numbers }) => this.#listener.expired(numbers),
    readable: ({ reads }) => this.#listener.readable(reads),
    notice: ({ notice }) => this.#listener.notice(notice),
    stop: ({ reason, text }) => this.#fail(reason, new Error(text)),
  }
  /**
   * The machine's replicated state. A new object replaces it when the replica archives its state and starts
   * over.
   */
  replicated: ReplicatedState
  /** `null` if there is no storage. */
  compaction: Compaction | null
  /** See `replica.internals.commitMs`. */
  commitMs = 0
  /** The entry that is currently being timed for `commitMs`, and when it was appended. */
  #measured: { readonly index: Index; readonly sinceMs: number } | null = null
  /**
   * Last index of the log at the previous `#measureCommit`. Only entries after it are new enough to be timed.
   */
  #lastSeen: Index = 0
  /** Result of replaying the stored log; `null` once it has been reported. */
  #replayed: Replayed | null
  /**
   * A migration failure from startup, held until the first view so that the application can add its
   * listeners.
   */
  #migrationFailure: MachineFailure | null
  #storage: LoopStorage | null
  /** The snapshot that this replica sends to joiners. */
  readonly #outgoing = new OutgoingSnapshot()
  /** The snapshot that this replica receives from a donor. */
  #incoming: IncomingSnapshot | null = null
  /** True while inputs are being processed. New inputs are queued in the meantime. */
  #busy = false
  #paused: Applying | null = null
  /** True if inputs were processed since the last `flush`. */
  #unflushed = false
  #stopped = false
  #timer: CancelTimer | undefined
  #timerMs = Number.POSITIVE_INFINITY
  #everySecondTimer: CancelTimer | undefined
  /** Log index of the last digest that this loop saved. */
  #savedIndex: Index = 0
  #nextDigestMs = 0
  /** The applied index at the previous `#compareIfIdle`. If it has not moved since, the replica is idle. */
  #earlierIndex: Index = 0
  /** Cached time that is passed to the engine with the next input; `null` if the clock must be read again. */
  #nowMs: number | null = null

  /**
   * @param makeState creates the machine's state before the first entry
   * @throws {QuorateError} the stored state belongs to another machine, or to a version that this build
   * cannot run
   */
  constructor(
    makeState: () => ReplicatedState,
    options: LoopEngineOptions,
    ports: LoopPorts,
    listener: LoopListener,
  ) {
    this.#makeState = makeState
    this.#replayed = ports.storage?.stored?.replayed ?? null
    this.#migrationFailure = ports.storage?.stored?.migrationFailure ?? null
    this.replicated = this.#replayed?.replicated ?? makeState()
    this.#ports = ports
    this.#pacer = new Pacer(ports.clock.stopwatchMs)
    this.#storage = ports.storage
    this.#listener = listener
    this.#outbox = new Outbox((bytes) => ports.send(bytes))
    const stored = storedState(this.replicated, ports.storage?.stored ?? null)
    this.engine = new Engine({ ...options, wallOffsetMs: this.#wallOffsetMs(), stored })
    this.compaction = this.#makeCompaction()
    if (ports.storage !== null) ports.storage.stored = null
  }

  get clusterTimeMs(): number {
    const { state } = this.engine
    return estimateTime(state) + this.#ports.clock.monotonicMs() - state.nowMs
  }

  get isPaused(): boolean {
    return this.#paused !== null
  }

  /** If the loop is paused, continues applying entries for another time slice. */
  resume(): void {
    const paused = this.#paused
    if (paused === null) return
    this.#pacer.startSlice()
    this.#continue(paused)
    if (this.#paused !== null) return
    // Callers who withdrew a request during the pause were told that it will never be sent. The `time` and
    // `flush` inputs could still send it, so they move to the end of the queue, behind the withdrawals.
    this.#inputs = this.#inputs.filter(({ type }) => type !== 'time' && type !== 'flush')
    this.#inputs.push({ type: 'time' }, { type: 'flush' })
    this.#run(paused.outputs)
  }

  /** Starts the engine and reports what was replayed from storage. Call it once, before any other method. */
  start(self: Member): void {
    this.#run(this.engine.start())
    // Report even if no entry followed the snapshot, because the engine also learns the cluster time from
    // this report.
    if (this.replicated.index > 0) this.#reportReplayed(this.#replayed)
    this.#replayed = null
    this.input({ type: 'up', self })
    this.#repeatEverySecond()
  }

  event(event: TransportEvent | DirectEvent): void {
    const handle = this.#events[event.type] as (event: TransportEvent | DirectEvent) => void
    handle(event)
  }

  /** Processes an input immediately, or queues it if the loop is busy with another input or paused. */
  input(input: Input): void {
    if (this.#stopped) return
    this.#inputs.push(input)
    if (!this.#busy) this.#run([])
  }

  /**
   * Queues an input until the next `flush` at the latest, because processing several inputs together is
   * cheaper.
   */
  enqueue(input: Input): void {
    if (this.#stopped) return
    this.#inputs.push(input)
    if (!this.#busy) this.#ports.wake(false)
  }

  /** Makes the engine send and store what it has held back. */
  flush(): void {
    this.input({ type: 'flush' })
  }

  /** Stores `commit` and the state's digest, if any entry was applied since the last call (R13.6). */
  save(): void {
    const { index } = this.replicated
    if (this.#stopped || this.#storage === null || index === this.#savedIndex) return
    this.#savedIndex = index
    const digest = this.replicated.digest()
    this.input({
      type: 'save',
      digest: { index, format: digestFormat, digest, nodeVersion: process.version },
    })
  }

  stop(): void {
    this.#stopped = true
    this.#paused = null
    this.#inputs.length = 0
    this.#timer?.()
    this.#everySecondTimer?.()
  }

  #view({ members, left, ring, nodeids, quorate }: View): void {
    if (this.#migrationFailure !== null) {
      this.#listener.machineFailed(this.replicated.index, this.#migrationFailure)
    }
    this.#migrationFailure = null
    this.input({ type: 'view', members, left, ring, nodeids })
    if (quorate !== null) this.input({ type: 'quorum', ring, quorate })
  }

  #message({ type, from, bytes }: Delivery | DirectDelivery): void {
    const decoded = decodeMessage(bytes)
    if (!decoded.ok) this.unreadable[decoded.reason] += 1
    else if (!isApplicable(decoded.message)) this.unreadable.damaged += 1
    else {
      const { incarnation, message } = decoded
      this.input({ type, received: { from: { ...from, incarnation }, message } })
    }
  }

  /** Carries out the outputs in `first`, and then processes all waiting inputs. */
  #run(first: readonly Output[]): void {
    if (this.#stopped || this.isPaused) return
    this.#busy = true
    // Read the clock only once for all queued inputs, because a read costs as much as processing a small
    // input.
    this.#nowMs = null
    try {
      this.#perform(first)
      while (this.#inputs.length > 0 && !this.isPaused) {
        const input = this.#inputs.shift() as Input
        // After any input except `stored`, the engine may hold back messages or writes until `flush`.
        if (input.type !== 'stored') this.#unflushed = input.type !== 'flush'
        this.#nowMs ??= this.#ports.clock.monotonicMs()
        this.#perform(this.engine.step(input, this.#nowMs))
      }
    } finally {
      this.#busy = false
    }
    if (this.isPaused) return
    this.#measureCommit()
    if (this.compaction !== null) this.#trySnapshot(() => this.#compact())
    this.#setTimer()
    if (this.#unflushed && !this.#stopped) this.#ports.wake(true)
  }

  /**
   * Updates `commitMs` by timing one entry at a time. The measurement is discarded if a round interrupts it,
   * because the wait for a round says nothing about the latency of normal operation.
   */
  #measureCommit(): void {
    const { active, log, nowMs } = this.engine.state
    const { index } = this.replicated
    if (!active) this.#measured = null
    else if (this.#measured !== null && index >= this.#measured.index) {
      this.commitMs = nowMs - this.#measured.sinceMs
      this.#measured = null
    }
    if (active && log.last > Math.max(index, this.#lastSeen)) {
      this.#measured ??= { index: log.last, sinceMs: nowMs }
    }
    this.#lastSeen = log.last
  }

  #perform(outputs: readonly Output[]): void {
    for (const output of outputs) {
      if (this.#stopped) return
      const perform = this.#outputs[output.type] as (output: Output) => void
      if (this.#paused === null) perform(output)
      else this.#paused.outputs.push(output)
    }
  }

  #sender(): { incarnation: EngineOptions['self']['incarnation']; group: number } {
    const { self, group } = this.engine.state
    return { incarnation: self.incarnation, group: group?.random ?? 0 }
  }

  #persist({ token, record, snapshot, begin, truncate, append, forget }: PersistOutput): void {
    const snapshotWrite = { ...(snapshot !== null && { snapshot }), ...(begin !== null && { begin }) }
    this.#store({ record, truncate, append, ...snapshotWrite, ...(forget !== null && { forget }) }, token)
  }

  /**
   * Writes to storage and tells the engine when the write is done. Without storage, it counts as done
   * immediately.
   */
  #store(write: StorageWrite, token: number): void {
    const stored: Input = { type: 'stored', token }
    if (this.#storage === null) this.#inputs.push(stored)
    else this.#write(this.#storage, write, () => this.input(stored))
  }

  #write(storage: LoopStorage, write: StorageWrite, done: () => void): void {
    const { compaction } = this
    storage.write(write, (error) => {
      if (error !== undefined) return this.#fail('storage', error)
      compaction?.stored(write)
      done()
    })
  }

  #restoreChunk({ token, offset, bytes }: RestoreChunkOutput): void {
    if (offset === 0) {
      this.#incoming = new IncomingSnapshot()
      this.compaction?.cancel()
    }
    this.#incoming?.add(bytes)
    this.#store({ chunk: { offset, bytes } }, token)
  }

  #applier(): Applier {
    return new Applier(this.replicated, this.engine.state.self.incarnation)
  }

  *#apply({ first, entries }: ApplyOutput, applier: Applier): Steps<void> {
    let index = first - 1
    for (const { body, payload } of entries) {
      index += 1
      if (this.#pacer.isSliceOver) yield
      if (this.replicated.isMigratedBy(body)) this.#beginBlocking('migration')
      const { events, failures, resetSettings } = yield* applier.apply(index, body, this.#pacer)
      if (body.type === 'commands') this.appliedCommands += body.count
      this.compaction?.applied(payload.length, this.replicated.versions.machine)
      if (events.length > 0) this.#listener.emitted(index, events)
      for (const failure of failures) this.#listener.machineFailed(index, failure)
      if (resetSettings !== undefined) this.#listener.settingsReset?.(resetSettings)
      this.#reportSlowCall(index)
    }
  }

  /**
   * Applies entries until they are all done or the machine must pause, and reports the ones that were
   * completed.
   */
  #continue(applying: Applying): void {
    const before = this.replicated.index
    let isDone: boolean
    try {
      isDone = applying.steps.next().done === true
    } catch (error) {
      this.#fail('machine', error as Error)
      return
    }
    const { index } = this.replicated
    if (isDone || index > before) this.#report(applying.applier, index)
    this.#paused = isDone || this.#stopped ? null : applying
    if (this.#paused === null) return
    applying.applier.clear()
    this.#reportSlowCall(index + 1)
    this.#ports.paused?.()
  }

  #reportSlowCall(index: Index): void {
    const { slowCall } = this.#pacer
    this.#pacer.slowCall = null
    if (slowCall !== null) this.#listener.slow?.(index, slowCall)
  }

  #tryMigration(target: number): void {
    this.#beginBlocking('migration')
    const { index } = this.replicated
    const { version, failure } = this.replicated.tryMigration(target)
    // The result goes to the front of the queue, so that the next PROMISE includes it.
    this.#inputs.unshift({ type: 'trial', index, version, hasFailed: failure !== null })
    if (failure !== null) this.#listener.machineFailed(index, failure)
  }

  #beginBlocking(work: BlockingWork): void {
    // Drop the cached time, which will be so stale after this work that new timeouts would expire
    // immediately.
    this.#nowMs = null
    this.#listener.busy(work)
  }

  #reportReplayed(replayed: Replayed | null): void {
    const { index } = this.replicated
    this.compaction?.applied(replayed?.bytes ?? 0, this.replicated.versions.machine)
    this.#inputs.push(...(replayed?.digests ?? []))
    this.#listener.replayed(index)
    this.#report(this.#applier(), index)
  }

  /**
   * Starts writing a snapshot of the state if one is due. It must not be called while an input is being
   * processed, because the new chunks could overwrite a donor's snapshot that has fully arrived but is not
   * yet in use.
   */
  #compact(): void {
    const { limits, timeouts, nowMs, log } = this.engine.state
    const { machine } = this.replicated.versions
    if (this.#stopped || this.#incoming !== null) return
    if (!this.compaction?.isDue(limits, timeouts, nowMs, machine)) return
    const { index } = this.replicated
    const at = { index, chain: log.chainAt(index) as Chain }
    this.compaction.begin(at, this.replicated.captureSnapshot(), nowMs, machine)
    this.#storeChunk(this.compaction)
  }

  #storeChunk(compaction: Compaction): void {
    const next = compaction.next(this.engine.state.limits)
    if (next === null || this.#stopped) return
    const { at, last, ...chunk } = next
    this.#write(this.#storage as LoopStorage, { chunk }, () => {
      if (!compaction.isWriting(at)) return
      if (!last) return this.#trySnapshot(() => this.#storeChunk(compaction))
      compaction.finish()
      this.input({ type: 'compact', at })
    })
  }

  #makeCompaction(): Compaction | null {
    if (this.#storage === null) return null
    const { index, bytes } = this.#storage.stored?.snapshot ?? { index: 0, bytes: 0 }
    const { machine } = this.engine.state.log.versionsAt(Math.max(index, 1))
    return new Compaction(index, bytes, machine, this.#ports.clock.monotonicMs())
  }

  #restore(index: Index): void {
    const applier = this.#applier()
    const incoming = this.#incoming as IncomingSnapshot
    this.#beginBlocking('restore')
    try {
      applier.restore(incoming)
    } catch (error) {
      this.#fail('machine', error as Error)
      return
    }
    this.compaction?.replaced(incoming.bytes, this.replicated.versions.machine)
    this.#incoming = null
    this.#report(applier, index)
  }

  #report(applier: Applier, index: Index): void {
    this.#inputs.push(...applier.digests, applier.appliedInput())
    if (applier.outcomes.length > 0) this.#listener.outcomes(applier.outcomes, applier.costsMs)
    this.#listener.applied(index)
  }

  #archive(): void {
    this.replicated = this.#makeState()
    this.#savedIndex = 0
    this.#storage = this.#storage && archiveOnFirstWrite(this.#storage)
    this.compaction?.cancel()
    this.compaction = this.#makeCompaction()
    this.#inputs.push(this.#applier().appliedInput())
  }

  /** Runs a function that encodes a snapshot. If the machine's state cannot be encoded, the replica stops. */
  #trySnapshot(act: () => void): void {
    try {
      act()
    } catch (error) {
      this.#fail('machine', snapshotFailed(error))
    }
  }

  #fail(reason: Parameters<LoopListener['stopped']>[0], cause: Error): void {
    if (this.#stopped) return
    this.stop()
    this.#listener.stopped(reason, cause)
  }

  #repeatEverySecond(): void {
    if (this.#stopped) return
    const run = (): void => {
      this.#pacer.startSlice()
      // Poll the wall clock, because we get no notification when somebody sets it.
      this.input({ type: 'wall', offsetMs: this.#wallOffsetMs() })
      this.#digestIfCheap()
      this.#repeatEverySecond()
    }
    this.#everySecondTimer = this.#ports.clock.setTimer(everySecondMs, run, false)
  }

  /**
   * Saves and compares the state's digest, unless that would exceed `digestShareMax`. A digest can be slow if
   * a large collection outside a table has changed, or contains dates or byte arrays.
   */
  #digestIfCheap(): void {
    const { clock } = this.#ports
    const startMs = clock.monotonicMs()
    if (startMs < this.#nextDigestMs) return
    this.save()
    this.#compareIfIdle()
    this.#nextDigestMs = startMs + (clock.monotonicMs() - startMs) / digestShareMax
  }

  /**
   * Gives the engine a digest to compare once the state has stopped changing. All replicas of an idle group
   * stop at the same index, so they need no log entry to agree on where to compare (R13.1).
   */
  #compareIfIdle(): void {
    const { index } = this.replicated
    if (index === this.#earlierIndex && !this.isPaused && owesDigest(this.engine.state, index)) {
      this.input({ type: 'digest', index, digest: this.replicated.digest() })
    }
    this.#earlierIndex = index
  }

  #wallOffsetMs(): number {
    const { clock } = this.#ports
    return clock.wallMs() - clock.monotonicMs()
  }

  #setTimer(): void {
    const { deadlineMs } = this.engine
    if (this.#stopped || deadlineMs === this.#timerMs) return
    this.#timer?.()
    this.#timer = undefined
    this.#timerMs = deadlineMs
    if (deadlineMs === Number.POSITIVE_INFINITY) return
    const { clock } = this.#ports
    this.#timer = clock.setTimer(Math.max(0, deadlineMs - clock.monotonicMs()), () => {
      this.#timer = undefined
      this.#timerMs = Number.POSITIVE_INFINITY
      this.input({ type: 'time' })
    })
  }
}
