// The replicated state of all effects. An effect is work that happens outside the log, and that one worker
// performs at a time (docs/protocol/state.md). It passes through three stages:
//
// 1. Waiting. At the end of each log entry, waiting effects are assigned to workers that have offered to
//    perform them (`$offer`) and have room.
// 2. Assigned. The worker makes an attempt and reports how it went (`$settle`). If the worker does not renew
//    its lease in time, the attempt counts as lost. An effect that is to be retried goes back to waiting.
// 3. Ended. The effect's `done` function runs at the end of the entry, and the effect is removed.
//
// The stage is not stored, but follows from two fields (see `isWaiting`, `isAssigned` and `hasEnded`).
//
// `Effect` objects are immutable, so every change stores a new one. Once an effect has ended, its object is
// never replaced, which lets us tell it by identity from a later effect that reuses the key.

import type { Incarnation, Process } from '../../model/identity.ts'
import { decode } from '../data/decode.ts'
import { encode } from '../data/encode.ts'
import { Journal } from '../data/journal.ts'
import { type CommandSource, encodeCommand } from '../run/commands.ts'
import { HashedMap } from '../state/hashed-map.ts'
import { Nodes, noNodes, type SavedNodes } from '../state/nodes.ts'
import type { GroupMember } from '../state/sessions.ts'
import type {
  Effect,
  EffectOutcome,
  Offer,
  OfferedEffect,
  Placement,
  RegisteredWorker,
  Settlement,
} from './model.ts'
import { createQueue, type EffectQueue, WaitingEffects } from './waiting.ts'
import { Workers } from './workers.ts'

export type { Effect, EffectOutcome, Offer, OfferedEffect, RegisteredWorker, Settlement }

type NewEffect = Pick<Effect, 'key' | 'name' | 'input' | 'isByUser' | 'startedMs' | keyof Placement>

/** An effect whose `done` function has yet to run, with its encoded outcome. */
interface EndedEffect {
  readonly effect: Effect
  readonly outcome: Uint8Array

  /** True if the outcome is neither `done` nor `stopped`. */
  readonly hasFailed: boolean
}

export interface SavedEffects {
  /** Number of effects that were ever started. */
  readonly started: number

  readonly effects: readonly Effect[]
  readonly workers: readonly RegisteredWorker[]
  readonly nodes: SavedNodes
}

const noEffects: SavedEffects = { started: 0, effects: [], workers: [], nodes: noNodes }

/** Maximum `concurrency` of an offer. It is limited since each assignment costs CPU time on every replica. */
export const concurrencyMax = 1000

const errorLengthMax = 1_000

/** The only effect with a reserved name. Its worker is the leader (see replica/effects/leadership.ts). */
export const leadership = '$lead'

/**
 * Returns whether a name belongs to Quorate. An effect with such a name starts with the first offer to
 * perform it and never ends: after each attempt, it waits for the next worker.
 */
export const isReserved = (name: string): boolean => name.startsWith('$')

/** Returns the key of an effect with a reserved name. The NUL distinguishes it from a machine's keys. */
export const reservedKey = (name: string): string => `\0${name}`

export class Effects {
  readonly journal: Journal = new Journal()
  readonly nodes: Nodes

  readonly #byKey = new HashedMap<Effect>()
  readonly #waiting = new WaitingEffects()
  readonly #workers: Workers
  #startedCount: number

  /** Number of effects of each name. It has no zeros. */
  readonly #countsByName = new Map<string, number>()

  /**
   * The effects that ended during the current entry. `doneCalls` shares this array with its result, so it
   * must be modified in place until all of those calls have run.
   */
  #ended: EndedEffect[] = []

  constructor({ started, effects, workers, nodes }: SavedEffects = noEffects) {
    const onWorkersChange = () => this.#waiting.invalidateCache()
    this.nodes = new Nodes(nodes, this.journal, onWorkersChange)
    this.#workers = new Workers(workers, this.nodes, this.journal, onWorkersChange)

    this.#startedCount = started
    for (const effect of effects) this.#setUnjournaled(effect.key, effect)
  }

  get size(): number {
    return this.#byKey.size
  }

  /** Estimated memory that the effects use. */
  get bytes(): number {
    return this.#byKey.bytes
  }

  /** Number of effects of each name that has any. */
  get countsByName(): ReadonlyMap<string, number> {
    return this.#countsByName
  }

  /** Next cluster time at which a lease expires or an effect can be assigned, or `Infinity`. */
  get nextMs(): number {
    const nextAssignmentMs = this.#findAssignable().minKey()?.waitsUntilMs ?? Number.POSITIVE_INFINITY
    return Math.min(nextAssignmentMs, this.#workers.nextExpiryMs)
  }

  get(key: string): Effect | undefined {
    return this.#byKey.get(key)
  }

  /** Iterates lazily over all effects, in no particular order. */
  values(): Iterable<Effect> {
    return this.#byKey.values()
  }

  /** Returns all effects, oldest first. */
  all(): readonly Effect[] {
    return [...this.#byKey.values()].sort(compareSequences)
  }

  worker(incarnation: Incarnation): RegisteredWorker | undefined {
    return this.#workers.get(incarnation)
  }

  /** Returns whether a member offers to perform effects of this name, whatever its labels, load or drain. */
  isOffered(name: string): boolean {
    return this.#workers.all().some(({ isMember, effects }) => isMember && Object.hasOwn(effects, name))
  }

  /** Returns the effects that are assigned to the workers on a node, oldest first. */
  performedOn(nodeid: number): readonly Effect[] {
    const keys = this.#workers.all().flatMap((worker) => (worker.nodeid === nodeid ? worker.keys : []))
    return keys.map((key) => this.#byKey.get(key) as Effect).sort(compareSequences)
  }

  save(): SavedEffects {
    return this.#saveWith(this.all())
  }

  /** Like `save`, but with a hash in place of the list of effects. */
  fingerprint(): unknown {
    return this.#saveWith(this.#byKey.fingerprint())
  }

  /** Returns an independent copy. Unlike a snapshot, it includes the pending calls to `done`. */
  copy(): Effects {
    const copy = new Effects(this.#saveWith([]))
    copy.#byKey.copyFrom(this.#byKey)
    copy.#waiting.copyFrom(this.#waiting)
    copy.#workers.copyLoadsFrom(this.#workers)
    for (const [name, count] of this.#countsByName) copy.#countsByName.set(name, count)
    copy.#ended = [...this.#ended]
    return copy
  }

  /** Starts an effect. Returns false if its key is in use. */
  start({ key, name, input, isByUser, labels, avoid, startedMs }: NewEffect, nowMs: number): boolean {
    if (this.#byKey.has(key)) return false

    this.journal.record(() => {
      this.#startedCount -= 1
    })
    this.#set(key, {
      key,
      name,
      input,
      isByUser,
      labels,
      avoid,
      sequence: this.#startedCount,
      attempt: 0,
      waitsUntilMs: nowMs,
      worker: null,
      token: 0,
      attemptsIfLost: 0,
      isStopped: false,
      lastError: null,
      ...(startedMs !== undefined && { startedMs }),
    })
    this.#startedCount += 1

    return true
  }

  /** Stops an effect: immediately if it is waiting, or else when its worker reports or loses its lease. */
  stop(key: string): void {
    const effect = this.#byKey.get(key)
    if (effect === undefined || effect.isStopped || isReserved(effect.name)) return

    // It is too late to change the outcome, and `remove` would not recognize a modified copy.
    if (hasEnded(effect)) return

    const stopped = { ...effect, isStopped: true }
    this.#set(key, stopped)
    if (isWaiting(effect)) this.#end(stopped, { status: 'stopped' })
  }

  /** Records a worker's offer, and starts any reserved effect that is offered for the first time. */
  offer(process: Process, offer: Offer, nowMs: number): void {
    this.#workers.register(process, offer, nowMs)

    for (const name of Object.keys(offer.effects).filter(isReserved)) {
      // Copy the bytes, because they are a view into a larger buffer that the effect would keep alive.
      const input = encode(undefined).slice()
      this.start({ key: reservedKey(name), name, input, isByUser: false, labels: [], avoid: [] }, nowMs)
    }
  }

  /** Records how an attempt ended. Ignores reports about earlier attempts or from other workers. */
  settle({ incarnation }: Process, { key, token, outcome, retryAfterMs }: Settlement, nowMs: number): void {
    const effect = this.#byKey.get(key)
    if (effect?.token !== token || effect.worker !== incarnation) return

    if (outcome?.status === 'lost') {
      this.#abandonAttempt(effect, nowMs)
      return
    }

    this.#workers.release(effect)
    if (outcome === null) {
      // The worker handed the effect back, so the attempt does not count.
      this.#retry({ ...effect, attempt: effect.attempt - 1 }, { status: 'lost' }, nowMs)
    } else if (retryAfterMs === null) {
      this.#finishLastAttempt(effect, outcome, nowMs)
    } else {
      this.#retry({ ...effect, lastError: describeFailure(outcome) }, outcome, nowMs + retryAfterMs)
    }
  }

  /** Records the members of the group. A worker that has left keeps its effects until its lease expires. */
  setMembers(members: readonly GroupMember[], voters: readonly number[]): void {
    this.nodes.setMembers(members, voters)
    this.#workers.setMembers(members)
  }

  /** Unregisters the workers whose lease has expired, and treats their attempts as lost. */
  endLeases(nowMs: number): void {
    for (const worker of this.#workers.listExpired(nowMs)) {
      for (const key of worker.keys) this.#abandonAttempt(this.#byKey.get(key) as Effect, nowMs)
      this.#workers.unregister(worker.incarnation)
    }
  }

  /**
   * Returns a live view of the pending calls to `done`. If one of them stops a waiting effect, the view
   * grows, so that the stopped effect's `done` runs in the same entry.
   */
  doneCalls(): CommandSource {
    return new DoneCalls(this, this.#ended)
  }

  /** Returns the name of each effect that has failed for good in this entry. Call it before `removeEnded`. */
  listFailed(): readonly string[] {
    return this.#ended.filter(({ hasFailed }) => hasFailed).map(({ effect }) => effect.name)
  }

  /** Cleans up after `doneCalls`, removing any effect that a rollback put back because its `done` threw. */
  removeEnded(): void {
    if (this.#ended.length === 0) return

    for (const { effect } of this.#ended) this.remove(effect)
    this.#setEnded([])
  }

  /** Removes an ended effect, unless a new one has taken over its key. */
  remove(effect: Effect): void {
    if (this.#byKey.get(effect.key) === effect) this.#set(effect.key, undefined)
  }

  /** Removes an effect without calling its `done`. If it is assigned, its worker will abort the attempt. */
  drop(effect: Effect): void {
    if (isAssigned(effect)) this.#workers.release(effect)

    this.#set(effect.key, undefined)
    this.#setEnded(this.#ended.filter((ended) => ended.effect !== effect))
  }

  /** Assigns the waiting effects that are due, in order, for as long as workers have room. */
  assign(nowMs: number, nextToken: () => number): void {
    const heads = this.#findAssignable()

    for (;;) {
      const effect = heads.minKey()
      if (effect === undefined || (effect.waitsUntilMs as number) > nowMs) return
      heads.delete(effect)

      // If no worker has room for this effect, none has room for the rest of its queue either.
      const worker = this.#workers.choose(effect)
      if (worker === undefined) continue
      this.#startAttempt(effect, worker, nowMs, nextToken())

      const nextHead = this.#waiting.findHead(effect)
      if (nextHead !== undefined) heads.set(nextHead, true)
    }
  }

  /** Returns the head of each queue of waiting effects for which a worker has room. */
  #findAssignable(): EffectQueue {
    const heads = this.#waiting.collectHeads((effect) => this.#workers.hasSuitable(effect))
    return createQueue(heads.filter((effect) => this.#workers.choose(effect) !== undefined))
  }

  #startAttempt(effect: Effect, worker: RegisteredWorker, nowMs: number, token: number): void {
    const { attemptsIfLost } = worker.effects[effect.name] as OfferedEffect

    // Move this node to the end of `avoid`, which makes it the last choice for a retry (R14.11).
    const otherAvoidedNodes = effect.avoid.filter((nodeid) => nodeid !== worker.nodeid)

    this.#set(effect.key, {
      ...effect,
      waitsUntilMs: null,
      worker: worker.incarnation,
      avoid: [...otherAvoidedNodes, worker.nodeid],
      attempt: effect.attempt + 1,
      attemptsIfLost,
      token,
    })
    this.#workers.assign(worker, effect, token, nowMs)
  }

  /** Treats the current attempt as lost, although its worker may still be running it. */
  #abandonAttempt(effect: Effect, nowMs: number): void {
    this.#workers.release(effect)

    const outcome = { status: 'lost' } as const
    if (effect.attempt < effect.attemptsIfLost) {
      this.#retry({ ...effect, lastError: describeFailure(outcome) }, outcome, nowMs)
    } else {
      this.#finishLastAttempt(effect, outcome, nowMs)
    }
  }

  /** Schedules another attempt, or ends the effect if a reducer has stopped it in the meantime. */
  #retry(effect: Effect, outcome: EffectOutcome, waitsUntilMs: number): void {
    if (effect.isStopped) {
      this.#end(effect, outcome)
    } else {
      this.#requeue(effect, waitsUntilMs)
    }
  }

  /** Ends an effect that gets no retry. A reserved effect never ends, but waits for its next worker. */
  #finishLastAttempt(effect: Effect, outcome: EffectOutcome, nowMs: number): void {
    if (isReserved(effect.name)) {
      this.#requeue(effect, nowMs)
    } else {
      this.#end(effect, outcome)
    }
  }

  #requeue(effect: Effect, waitsUntilMs: number): void {
    this.#set(effect.key, { ...effect, worker: null, waitsUntilMs })
  }

  /** Ends an effect and queues the call to its `done`. The key stays in use until that call starts. */
  #end(effect: Effect, outcome: EffectOutcome): void {
    const ended = { ...effect, worker: null, waitsUntilMs: null }
    this.#set(effect.key, ended)

    // If the work succeeded despite being stopped, `done` still receives its result.
    const finalOutcome = effect.isStopped && outcome.status !== 'done' ? { status: 'stopped' } : outcome
    const hasFailed = finalOutcome.status !== 'done' && finalOutcome.status !== 'stopped'
    this.journal.record(() => this.#ended.pop())
    this.#ended.push({ effect: ended, outcome: encode(finalOutcome), hasFailed })
  }

  #setEnded(ended: EndedEffect[]): void {
    const previous = this.#ended
    this.journal.record(() => {
      this.#ended = previous
    })
    this.#ended = ended
  }

  /** Stores or deletes an effect, and journals the change so that it can be undone. */
  #set(key: string, effect: Effect | undefined): void {
    const previous = this.#byKey.get(key)
    this.journal.record(() => this.#setUnjournaled(key, previous))
    this.#setUnjournaled(key, effect)
  }

  #setUnjournaled(key: string, effect: Effect | undefined): void {
    const previous = this.#byKey.get(key)
    if (previous !== undefined) this.#removeFromIndexes(previous)

    this.#byKey.put(key, effect)
    if (effect !== undefined) this.#addToIndexes(effect)
  }

  #addToIndexes(effect: Effect): void {
    this.#adjustCount(effect, 1)
    if (isWaiting(effect)) this.#waiting.add(effect)
    if (isAssigned(effect)) this.#workers.adjustLoad(effect.worker, effect, 1)
  }

  #removeFromIndexes(effect: Effect): void {
    this.#adjustCount(effect, -1)
    if (isWaiting(effect)) this.#waiting.delete(effect)
    if (isAssigned(effect)) this.#workers.adjustLoad(effect.worker, effect, -1)
  }

  #adjustCount({ name }: Effect, delta: 1 | -1): void {
    const count = (this.#countsByName.get(name) ?? 0) + delta

    if (count === 0) {
      this.#countsByName.delete(name)
    } else {
      this.#countsByName.set(name, count)
    }
  }

  #saveWith<T>(effects: T): Omit<SavedEffects, 'effects'> & { readonly effects: T } {
    return { started: this.#startedCount, effects, workers: this.#workers.save(), nodes: this.nodes.save() }
  }
}

/** Presents the ended effects as commands, so that `done` can run like any other reducer. */
class DoneCalls implements CommandSource {
  name = ''
  input: readonly unknown[] = []
  isByUser = false

  readonly #effects: Effects
  readonly #ended: readonly EndedEffect[]

  constructor(effects: Effects, ended: readonly EndedEffect[]) {
    this.#effects = effects
    this.#ended = ended
  }

  get count(): number {
    return this.#ended.length
  }

  /** Loads a call and removes its effect, so that `done` can start another one with the same key. */
  prepare(index: number): void {
    const ended = this.#ended[index] as EndedEffect
    this.#effects.remove(ended.effect)

    this.name = ended.effect.name
    this.input = decodeDoneInput(ended)
    this.isByUser = ended.effect.isByUser
  }

  encoded(): Uint8Array {
    return Buffer.concat(this.#ended.map((ended) => encodeCommand(ended.effect.name, decodeDoneInput(ended))))
  }
}

function isWaiting(effect: Effect): boolean {
  return effect.waitsUntilMs !== null
}

function isAssigned(effect: Effect): effect is Effect & { readonly worker: Incarnation } {
  return effect.worker !== null
}

function hasEnded(effect: Effect): boolean {
  return !isWaiting(effect) && !isAssigned(effect)
}

function decodeDoneInput({ effect, outcome }: EndedEffect): readonly unknown[] {
  return [decode(effect.input), decode(outcome)]
}

/** The state keeps this wording, because a log entry must give the same state in every build. */
const storedLossMessage = 'Its node was lost or restarted'

/** Returns an effect's `lastError` as people should see it. */
export function presentLastError({ lastError }: Pick<Effect, 'lastError'>): string | null {
  if (lastError !== storedLossMessage) return lastError
  return `${lastError}, or commits were too slow to renew its lease`
}

/** Explains why an attempt did not succeed. The outcome comes from a command, so `error` may be anything. */
function describeFailure(outcome: EffectOutcome): string {
  if (outcome.status === 'failed' && typeof outcome.error === 'string') {
    return outcome.error.slice(0, errorLengthMax)
  }
  return outcome.status === 'lost' ? storedLossMessage : 'It did not finish in time'
}

function compareSequences(a: Effect, b: Effect): number {
  return a.sequence - b.sequence
}
