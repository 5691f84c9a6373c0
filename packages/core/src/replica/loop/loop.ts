// The event loop that drives the protocol engine (protocol/engine.ts), which does no I/O itself. The loop
// turns transport events, timers and completed disk writes into inputs, feeds them to the engine one at a
// time, and carries out the resulting outputs in order: it sends messages, writes to storage and applies
// committed entries (apply.ts).
//
// When the state machine has used up its time slice, the loop pauses so that the rest of the process can run,
// and all inputs and outputs wait until its owner (../runtime.ts) resumes it (R7.8).
//
// Because the loop is synchronous and gets its clock from outside, the same code also runs in the simulator.
// Start reading at `#run` and `#outputHandlers`.

import { isReadable } from '../../machine/run/commands.ts'
import type { MachineFailure } from '../../machine/run/machine-failure.ts'
import { Pacer, type Steps } from '../../machine/run/pacer.ts'
import type { ReplicatedState } from '../../machine/state/replicated-state.ts'
import type { Chain, EntryBody, Index } from '../../model/entry.ts'
import type { Member } from '../../model/identity.ts'
import { digestFormat } from '../../model/storage-record.ts'
import type { CancelTimer } from '../../ports/clock.ts'
import type { StorageWrite } from '../../ports/storage.ts'
import type { Delivery, DirectDelivery, DirectEvent, TransportEvent, View } from '../../ports/transport.ts'
import { owesDigest } from '../../protocol/digests.ts'
import { Engine } from '../../protocol/engine.ts'
import { isHalted } from '../../protocol/halt.ts'
import type { Input } from '../../protocol/input.ts'
import type { ApplyOutput, Output, PersistOutput, RestoreChunkOutput } from '../../protocol/output.ts'
import type { EngineOptions } from '../../protocol/state.ts'
import { estimateTime } from '../../protocol/time.ts'
import {
  decodeMessage,
  encodeMessage,
  findIntactFault,
  type UnreadableReason,
} from '../../wire/message-bytes.ts'
import type { Message } from '../../wire/messages.ts'
import { snapshotFailed } from '../calls/call-errors.ts'
import { restoreForEngine } from '../stored/stored-state.ts'
import { Applier } from './apply.ts'
import { CommitLatency } from './commit-latency.ts'
import { Compaction, emptyLogSize } from './compaction.ts'
import { DeadlineTimer } from './deadline-timer.ts'
import { DigestBudget } from './digest-budget.ts'
import type { BlockingWork, LoopListener, LoopPorts, StopReason } from './loop-ports.ts'
import { archiveOnFirstWrite, type LoopStorage, type Replayed } from './loop-storage.ts'
import { Outbox } from './outbox.ts'
import { IncomingSnapshot, OutgoingSnapshot } from './snapshots.ts'

export type LoopEngineOptions = Omit<EngineOptions, 'stored' | 'wallOffsetMs'>

/** An `apply` output that is in progress. */
interface ApplyTask {
  readonly applier: Applier
  readonly steps: Steps<void>

  /** Later outputs, which must wait until all of the task's entries are applied. */
  readonly heldOutputs: Output[]
}

/** One handler for each member of a union, keyed by its `type`. */
type Handlers<Union extends { readonly type: string }> = {
  readonly [Type in Union['type']]: (value: Extract<Union, { type: Type }>) => void
}

/** How often the loop reads the wall clock (R11.4) and digests a changed state (R13.1, R13.6). */
const housekeepingIntervalMs = 1000

export class Loop {
  readonly engine: Engine

  /** The machine's replicated state. It is replaced when the replica archives its state and starts over. */
  replicated: ReplicatedState

  /** `null` if there is no storage. */
  compaction: Compaction | null

  // Statistics
  readonly unreadable: Record<UnreadableReason, number> = { foreign: 0, damaged: 0, version: 0, kind: 0 }
  readonly commitLatency: CommitLatency = new CommitLatency()
  appliedCommands = 0

  readonly #createState: () => ReplicatedState
  readonly #ports: LoopPorts
  readonly #listener: LoopListener
  readonly #outbox: Outbox
  readonly #pacer: Pacer
  readonly #digestBudget: DigestBudget
  readonly #engineTimer: DeadlineTimer
  #storage: LoopStorage | null

  #inputs: Input[] = []
  #pausedTask: ApplyTask | null = null
  #isProcessing = false
  #needsFlush = false
  #isStopped = false

  /** The time to pass to the engine with the next input; `null` if the clock must be read again. */
  #cachedNowMs: number | null = null

  /** The result of replaying the stored log; `null` once it has been reported. */
  #replayed: Replayed | null

  /** A migration failure from startup, held until the first view so the application can add listeners. */
  #migrationFailure: MachineFailure | null

  readonly #outgoingSnapshot = new OutgoingSnapshot()
  #incomingSnapshot: IncomingSnapshot | null = null

  #cancelHousekeeping: CancelTimer | undefined
  #savedDigestIndex: Index = 0
  #indexAtLastIdleCheck: Index = 0

  readonly #eventHandlers: Handlers<TransportEvent | DirectEvent> = {
    message: (event) => this.#handleMessage(event),
    direct: (event) => this.#handleMessage(event),
    view: (event) => this.#handleView(event),
    connections: (event) => this.input(event),
    quorum: (event) => this.input(event),
    drain: () => this.#outbox.flush(),
    up: (event) => this.input(event),
    down: () => this.#handleDown(),
  }

  readonly #outputHandlers: Handlers<Output> = {
    send: ({ message }) => this.#outbox.send(message.type, this.#encode(message)),
    'send-to': ({ to, message }) => this.#ports.sendTo?.(to, this.#encode(message)),

    persist: (output) => this.#persist(toStorageWrite(output), output.token),
    archive: () => this.#archive(),

    apply: (output) => this.#startApplying(output),
    'try-migration': ({ version }) => this.#tryMigration(version),

    'take-snapshot': () => this.#stopIfUnencodable(() => this.#captureOutgoingSnapshot()),
    'encode-chunk': ({ bytes }) => this.#stopIfUnencodable(() => this.#encodeOutgoingChunk(bytes)),
    'drop-snapshot': () => this.#outgoingSnapshot.drop(),

    'restore-chunk': (output) => this.#receiveChunk(output),
    restore: ({ index }) => this.#restoreIncomingSnapshot(index),
    'drop-restore': () => {
      this.#incomingSnapshot = null
    },

    numbered: ({ first, requests }) => this.#listener.numbered(first, requests),
    expired: ({ numbers }) => this.#listener.expired(numbers),
    'rejected-commands': ({ requests }) => this.#listener.rejectedCommands?.(requests),
    'abandoned-commands': ({ numbers }) => this.#listener.abandonedCommands?.(numbers),
    'rejected-reads': ({ reads }) => this.#listener.rejectedReads?.(reads),
    readable: ({ reads }) => this.#listener.readable(reads),
    notice: ({ notice }) => this.#listener.notice(notice),
    stop: ({ reason, text }) => this.#fail(reason, new Error(text)),
  }

  /**
   * @param makeState creates the machine's state as it is before the first entry
   * @throws {QuorateError} if the stored state belongs to another machine, or to a version that this build
   * cannot run
   */
  constructor(
    makeState: () => ReplicatedState,
    options: LoopEngineOptions,
    ports: LoopPorts,
    listener: LoopListener,
  ) {
    this.#createState = makeState
    this.#ports = ports
    this.#listener = listener
    this.#storage = ports.storage
    this.#outbox = new Outbox((bytes) => ports.send(bytes))
    this.#pacer = new Pacer(ports.clock.stopwatchMs)
    this.#digestBudget = new DigestBudget(ports.clock)
    this.#engineTimer = new DeadlineTimer(ports.clock, () => this.input({ type: 'time' }))

    const loaded = ports.storage?.stored ?? null
    this.#replayed = loaded?.replayed ?? null
    this.#migrationFailure = loaded?.migrationFailure ?? null
    this.replicated = this.#replayed?.replicated ?? makeState()

    const stored = restoreForEngine(this.replicated, loaded)
    this.engine = new Engine({ ...options, wallOffsetMs: this.#wallOffsetMs(), stored })
    this.compaction = this.#createCompaction()

    // Let the loaded data be garbage-collected.
    if (ports.storage !== null) ports.storage.stored = null
  }

  /** This replica's estimate of the current cluster time. */
  get clusterTimeMs(): number {
    const { state } = this.engine
    return estimateTime(state) + this.#ports.clock.monotonicMs() - state.nowMs
  }

  /** True while this replica knows that the states differ, and that none has a majority (R13.9). */
  get isHalted(): boolean {
    return isHalted(this.engine.state)
  }

  get isPaused(): boolean {
    return this.#pausedTask !== null
  }

  /** Starts the engine and reports what was replayed from storage. Call it once, before any other method. */
  start(self: Member): void {
    this.#run(this.engine.start())

    // Report even if no entry followed the snapshot, because the engine also learns the cluster time from
    // this report.
    if (this.replicated.index > 0) this.#reportReplayed(this.#replayed)
    this.#replayed = null

    this.input({ type: 'up', self })
    this.#scheduleHousekeeping()
  }

  /** Processes an event from the transport. */
  event(event: TransportEvent | DirectEvent): void {
    const handle = this.#eventHandlers[event.type] as (event: TransportEvent | DirectEvent) => void
    handle(event)
  }

  /** Processes an input immediately, or queues it if the loop is busy with another input or paused. */
  input(input: Input): void {
    if (this.#isStopped) return

    this.#inputs.push(input)
    if (!this.#isProcessing) this.#run([])
  }

  /** Queues an input until the next `flush` at the latest, because inputs are cheaper in batches. */
  enqueue(input: Input): void {
    if (this.#isStopped) return

    this.#inputs.push(input)
    if (!this.#isProcessing) this.#ports.wake(/* isUrgent */ false)
  }

  /** Makes the engine send and store what it has held back. */
  flush(): void {
    this.input({ type: 'flush' })
  }

  /** If the loop is paused, continues applying entries for another time slice. */
  resume(): void {
    const task = this.#pausedTask
    if (task === null) return

    this.#pacer.startSlice()
    this.#applySlice(task)
    if (this.isPaused) return

    // Callers who withdrew a request during the pause were told that it will never be sent. The `time` and
    // `flush` inputs could still send it, so they move to the end of the queue, behind the withdrawals.
    this.#inputs = this.#inputs.filter(({ type }) => type !== 'time' && type !== 'flush')
    this.#inputs.push({ type: 'time' }, { type: 'flush' })

    this.#run(task.heldOutputs)
  }

  /** Stores the commit index and the state's digest, if any entry was applied since the last call (R13.6). */
  save(): void {
    const { index } = this.replicated
    if (this.#isStopped || this.#storage === null || index === this.#savedDigestIndex) return

    this.#savedDigestIndex = index
    const digest = this.replicated.digest()
    this.input({
      type: 'save',
      digest: { index, format: digestFormat, digest, nodeVersion: process.version },
    })
  }

  stop(): void {
    this.#isStopped = true
    this.#pausedTask = null
    this.#inputs.length = 0

    this.#engineTimer.clear()
    this.#cancelHousekeeping?.()
  }

  // Driving the engine

  /** Carries out `pendingOutputs`, and then processes all waiting inputs. */
  #run(pendingOutputs: readonly Output[]): void {
    if (this.#isStopped || this.isPaused) return

    this.#isProcessing = true
    this.#cachedNowMs = null
    try {
      this.#perform(pendingOutputs)
      while (this.#inputs.length > 0 && !this.isPaused) {
        this.#step(this.#inputs.shift() as Input)
      }
    } finally {
      this.#isProcessing = false
    }
    if (this.isPaused) return

    this.commitLatency.update(this.engine.state, this.replicated.index)
    if (this.compaction !== null) this.#stopIfUnencodable(() => this.#compactIfDue())
    if (this.#isStopped) return

    this.#engineTimer.set(this.engine.deadlineMs)
    if (this.#needsFlush) this.#ports.wake(/* isUrgent */ true)
  }

  #step(input: Input): void {
    // After any input except `stored`, the engine may hold back messages or writes until the next `flush`.
    if (input.type === 'flush') {
      this.#needsFlush = false
    } else if (input.type !== 'stored') {
      this.#needsFlush = true
    }

    // All queued inputs share one reading of the clock, which costs as much as processing a small input.
    this.#cachedNowMs ??= this.#ports.clock.monotonicMs()
    this.#perform(this.engine.step(input, this.#cachedNowMs))
  }

  #perform(outputs: readonly Output[]): void {
    for (const output of outputs) {
      if (this.#isStopped) return

      if (this.#pausedTask === null) {
        const handle = this.#outputHandlers[output.type] as (output: Output) => void
        handle(output)
      } else {
        this.#pausedTask.heldOutputs.push(output)
      }
    }
  }

  #fail(reason: StopReason, cause: Error): void {
    if (this.#isStopped) return

    this.stop()
    this.#listener.stopped(reason, cause)
  }

  // Transport

  #handleView({ members, left, ring, nodeids, quorate }: View): void {
    if (this.#migrationFailure !== null) {
      this.#listener.machineFailed(this.replicated.index, this.#migrationFailure)
      this.#migrationFailure = null
    }

    this.input({ type: 'view', members, left, ring, nodeids })
    if (quorate !== null) this.input({ type: 'quorum', ring, quorate })
  }

  #handleMessage({ type, from, bytes }: Delivery | DirectDelivery): void {
    const decoded = decodeMessage(bytes)
    if (!decoded.ok) {
      this.#dropMessage(from, bytes, decoded.reason)
      return
    }

    const { incarnation, message } = decoded
    if (!hasReadableCommands(message)) {
      this.#dropMessage(from, bytes, 'damaged')
      return
    }

    this.#listener.decoded?.(from, message)

    // Spreading `from` would be several times slower.
    const sender = { nodeid: from.nodeid, pid: from.pid, incarnation }
    this.input({ type, received: { from: sender, message } })
  }

  /** Counts a message that cannot be read, and reports its sender unless it was damaged on the way (R4.1). */
  #dropMessage(from: Member, bytes: Uint8Array, reason: UnreadableReason): void {
    this.unreadable[reason] += 1

    const fault = findIntactFault(bytes, reason)
    if (fault !== null) this.#listener.undecodable?.(from, fault)
  }

  #handleDown(): void {
    this.#outbox.clear()
    this.input({ type: 'down' })
  }

  #encode(message: Message): Uint8Array {
    const { self, group } = this.engine.state
    const sender = { incarnation: self.incarnation, group: group?.random ?? 0 }
    return encodeMessage(sender, message)
  }

  // Storage

  /** Writes to storage and then passes `token` back to the engine, immediately if there is no storage. */
  #persist(write: StorageWrite, token: number): void {
    const confirmation: Input = { type: 'stored', token }

    if (this.#storage === null) {
      this.#inputs.push(confirmation)
    } else {
      this.#write(this.#storage, write, () => this.input(confirmation))
    }
  }

  #write(storage: LoopStorage, write: StorageWrite, onStored: () => void): void {
    // `#archive` may replace the compaction while the write is in flight.
    const { compaction } = this

    storage.write(write, (error) => {
      if (error !== undefined) {
        this.#fail('storage', error)
        return
      }

      compaction?.recordStored(write)
      onStored()
    })
  }

  /** Starts over with an empty state, because the group no longer continues this replica's log. */
  #archive(): void {
    this.replicated = this.#createState()
    this.#savedDigestIndex = 0
    if (this.#storage !== null) this.#storage = archiveOnFirstWrite(this.#storage)

    this.compaction?.cancel()
    this.compaction = this.#createCompaction()

    this.#inputs.push(this.#createApplier().appliedInput())
  }

  // Applying entries

  #createApplier(): Applier {
    const { state } = this.engine
    return new Applier(this.replicated, state.self.incarnation, { state, budget: this.#digestBudget })
  }

  #startApplying(output: ApplyOutput): void {
    const applier = this.#createApplier()
    const steps = this.#applyEntries(output, applier)
    this.#applySlice({ applier, steps, heldOutputs: [] })
  }

  /** Yields whenever the loop must pause, which can be between entries or in the middle of one. */
  *#applyEntries({ first, entries }: ApplyOutput, applier: Applier): Steps<void> {
    let index = first

    for (const { body, payload } of entries) {
      if (this.#pacer.isSliceOver) yield
      if (this.replicated.isMigratedBy(body)) this.#prepareToBlock('migration')

      const { events, failures, failedEffects, resetSettings, largeCollections } = yield* applier.apply(
        index,
        body,
        this.#pacer,
      )
      if (body.type === 'commands') this.appliedCommands += body.count

      const size = { bytes: payload.length, applyMs: this.#pacer.lastEntryMs }
      this.compaction?.recordApplied(size, this.replicated.versions.machine)

      if (events.length > 0) this.#listener.emitted(index, events)
      for (const failure of failures) this.#listener.machineFailed(index, failure)
      for (const name of failedEffects) this.#listener.effectFailed?.(name)
      if (resetSettings !== undefined) this.#listener.settingsReset?.(resetSettings)
      for (const collection of largeCollections) this.#listener.largeCollection?.(collection)
      this.#reportSlowCall(index)

      if (this.compaction?.isSnapshotBehind) yield* this.#catchUpSnapshot(this.compaction)
      index += 1
    }
  }

  /** Runs a task for one time slice, reports the entries that it completed, and pauses if any are left. */
  #applySlice(task: ApplyTask): void {
    const startIndex = this.replicated.index

    let isDone: boolean
    try {
      isDone = task.steps.next().done === true
    } catch (error) {
      this.#fail('machine', error as Error)
      return
    }

    const { index } = this.replicated
    if (isDone || index > startIndex) this.#reportApplied(task.applier, index)

    if (isDone || this.#isStopped) {
      this.#pausedTask = null
      return
    }

    this.#pausedTask = task
    task.applier.clear()

    // A slow call that has not been reported yet belongs to the entry that is still being applied.
    this.#reportSlowCall(index + 1)
    this.#ports.paused?.()
  }

  #tryMigration(targetVersion: number): void {
    this.#prepareToBlock('migration')
    const { index } = this.replicated
    const { version, failure } = this.replicated.tryMigration(targetVersion)

    // The result goes to the front of the queue, so that the next PROMISE includes it.
    this.#inputs.unshift({ type: 'trial', index, version, hasFailed: failure !== null })
    if (failure !== null) this.#listener.machineFailed(index, failure)
  }

  #prepareToBlock(work: BlockingWork): void {
    // The cached time will be so stale after this work that new timeouts would expire immediately.
    this.#cachedNowMs = null
    this.#listener.busy(work)
  }

  #reportApplied(applier: Applier, index: Index): void {
    for (const digest of applier.digests) this.#inputs.push(digest)
    this.#inputs.push(applier.appliedInput())

    if (applier.outcomes.length > 0) this.#listener.outcomes(applier.outcomes, applier.costsMs)
    this.#listener.applied(index)
  }

  #reportReplayed(replayed: Replayed | null): void {
    const { index, versions } = this.replicated
    this.compaction?.recordApplied(replayed?.logSize ?? emptyLogSize, versions.machine)
    for (const digest of replayed?.digests ?? []) this.#inputs.push(digest)

    this.#listener.replayed(index)
    this.#reportApplied(this.#createApplier(), index)
  }

  #reportSlowCall(index: Index): void {
    const { slowCall } = this.#pacer
    if (slowCall === null) return

    this.#pacer.slowCall = null
    this.#listener.slow?.(index, slowCall)
  }

  // Transferring snapshots (snapshots.ts)

  #captureOutgoingSnapshot(): void {
    this.#outgoingSnapshot.capture(this.replicated)
    this.#inputs.push({ type: 'snapshot', index: this.replicated.index })
  }

  #encodeOutgoingChunk(bytesMax: number): void {
    const chunk = this.#outgoingSnapshot.encodeNextChunk(bytesMax)
    if (chunk !== null) this.#inputs.push(chunk)
  }

  #receiveChunk({ token, offset, bytes }: RestoreChunkOutput): void {
    // The donor's chunks must not be interleaved on disk with those of our own snapshot (R9.7).
    if (offset === 0) {
      this.#incomingSnapshot = new IncomingSnapshot()
      this.compaction?.cancel()
    }

    this.#incomingSnapshot?.add(bytes)
    this.#persist({ chunk: { offset, bytes } }, token)
  }

  #restoreIncomingSnapshot(index: Index): void {
    const applier = this.#createApplier()
    const snapshot = this.#incomingSnapshot as IncomingSnapshot

    this.#prepareToBlock('restore')
    try {
      applier.restore(snapshot)
    } catch (error) {
      this.#fail('machine', error as Error)
      return
    }

    this.compaction?.recordRestored(snapshot.bytes, this.replicated.versions.machine)
    this.#incomingSnapshot = null
    this.#reportApplied(applier, index)
  }

  /** Runs a function that encodes a snapshot, and stops the loop if it throws. */
  #stopIfUnencodable(encode: () => void): void {
    try {
      encode()
    } catch (error) {
      this.#fail('machine', snapshotFailed(error))
    }
  }

  // Compacting the log (compaction.ts)

  #createCompaction(): Compaction | null {
    if (this.#storage === null) return null

    const { index, bytes } = this.#storage.stored?.snapshot ?? { index: 0, bytes: 0 }

    // Without a snapshot, a replay starts at entry 1, the VIEW entry that records the first versions.
    const versions = this.engine.state.log.versionsAt(Math.max(index, 1))
    return new Compaction(index, bytes, versions.machine, this.#ports.clock.monotonicMs())
  }

  /**
   * Starts writing a snapshot of the state if one is due. It must not be called while an input is being
   * processed, because the new chunks could overwrite a donor's snapshot that has fully arrived but is not
   * yet in use.
   */
  #compactIfDue(): void {
    if (this.#isStopped || this.#incomingSnapshot !== null) return

    const { limits, timeouts, nowMs, log } = this.engine.state
    const { index, versions } = this.replicated
    if (!this.compaction?.isDue(limits, timeouts, nowMs, versions.machine)) return

    const position = { index, chain: log.chainAt(index) as Chain }
    this.compaction.start(position, this.replicated.captureSnapshot(), nowMs, versions.machine)
    this.#storeNextChunk(this.compaction)
  }

  /** Stores chunks without waiting for the disk, until the snapshot has advanced as far as the log (R9.7). */
  *#catchUpSnapshot(compaction: Compaction): Steps<void> {
    while (compaction.isSnapshotBehind && !this.#isStopped) {
      this.#pacer.charge(() => this.#stopIfUnencodable(() => this.#storeNextChunk(compaction)))
      if (this.#pacer.isSliceOver) yield
    }
  }

  #storeNextChunk(compaction: Compaction): void {
    const next = compaction.encodeNextChunk(this.engine.state.limits)
    if (next === null || this.#isStopped) return

    const { position, chunk, isLast } = next
    this.#write(this.#storage as LoopStorage, { chunk }, () => {
      // While this chunk was being written, the snapshot may have been cancelled or have moved on.
      if (!compaction.isNewest(next)) return

      if (isLast) {
        compaction.finish(this.#ports.clock.monotonicMs())
        this.input({ type: 'compact', at: position })
      } else {
        this.#stopIfUnencodable(() => this.#storeNextChunk(compaction))
      }
    })
  }

  // Housekeeping

  #scheduleHousekeeping(): void {
    if (this.#isStopped) return

    const run = (): void => {
      this.#pacer.startSlice()

      // Poll the wall clock, because we get no notification when somebody sets it.
      this.input({ type: 'wall', offsetMs: this.#wallOffsetMs() })

      this.#digestBudget.runHousekeeping(() => {
        this.save()
        this.#compareIfIdle()
      })
      this.#scheduleHousekeeping()
    }
    this.#cancelHousekeeping = this.#ports.clock.setTimer(housekeepingIntervalMs, run, /* keepsAlive */ false)
  }

  /**
   * Gives the engine a digest to compare once the state has stopped changing. All replicas of an idle group
   * stop at the same index, so they need no log entry to agree on where to compare (R13.1).
   */
  #compareIfIdle(): void {
    const { index } = this.replicated
    const isIdle = index === this.#indexAtLastIdleCheck && !this.isPaused
    this.#indexAtLastIdleCheck = index

    if (isIdle && owesDigest(this.engine.state, index)) {
      this.input({ type: 'digest', series: 'regular', index, digest: this.replicated.digest() })
    }
  }

  #wallOffsetMs(): number {
    const { clock } = this.#ports
    return clock.wallMs() - clock.monotonicMs()
  }
}

/** Returns whether the machine can read all commands in a message, which the protocol treats as opaque. */
function hasReadableCommands(message: Message): boolean {
  if (message.type === 'propose') return isReadableBody(message.body)
  if (message.type === 'entries') return message.entries.every(({ body }) => isReadableBody(body))
  return true
}

function isReadableBody(body: EntryBody): boolean {
  return body.type !== 'commands' || isReadable(body)
}

/** The engine sets unused fields to `null`, whereas the storage expects them to be absent. */
function toStorageWrite({ record, truncate, append, snapshot, begin, forget }: PersistOutput): StorageWrite {
  const write: { -readonly [Key in keyof StorageWrite]: StorageWrite[Key] } = { record, truncate, append }
  if (snapshot !== null) write.snapshot = snapshot
  if (begin !== null) write.begin = begin
  if (forget !== null) write.forget = forget

  return write
}
