// The replicated state of all effects. An effect is work outside of the log, performed by one replica at a
// time (docs/protocol/effects.md).
//
// Replicas offer to perform effects (`$offer`), and report how an attempt has ended (`$settle`). At the end
// of each entry, waiting effects are assigned to replicas that have room. A replica with effects holds a
// lease. If it does not renew the lease in time, it loses all its effects.

import type { Incarnation, Process } from '../../model/identity.ts'
import { decode } from '../data/decode.ts'
import { encode } from '../data/encode.ts'
import { Journal } from '../data/journal.ts'
import { type CommandSource, encodeCommand } from '../run/commands.ts'
import { HashedMap } from '../state/hashed-map.ts'
import { Nodes, noNodes, type SavedNodes } from '../state/nodes.ts'
import type { GroupMember } from '../state/sessions.ts'
import { type SortedEffects, sortedEffects, WaitingEffects } from './waiting.ts'

/** Maximum `concurrency` of an offer. Each assignment takes CPU time on every replica. */
export const concurrencyMax = 1000

/** The outcome of an effect. `Result` is what its worker returned. */
export type EffectOutcome<Result = unknown> =
  | { readonly status: 'done'; readonly result: Result }
  /** The last attempt threw an error with this message. An attempt that throws a `Rejection` is the last. */
  | { readonly status: 'failed'; readonly error: string }
  /** The last attempt took longer than `timeoutMs`. */
  | { readonly status: 'timed-out' }
  /** The replica that performed the last attempt was closed or lost. The attempt may have done its work. */
  | { readonly status: 'lost' }
  /** A reducer called `ctx.stop`. */
  | { readonly status: 'stopped' }

/** Where an effect can and should be performed. */
export interface Placement {
  /** Sorted labels. The worker needs all of them. */
  readonly labels: readonly string[]
  /**
   * Nodes that get the effect only if no other has room, in this order. Each attempt moves its node to the
   * end.
   */
  readonly avoid: readonly number[]
}

/** An effect that has started, and whose `done` function has not run yet. */
export interface Effect extends Placement {
  readonly key: string
  readonly name: string
  readonly input: Uint8Array
  /**
   * Whether a user's command has started the effect, directly or through timers and other effects (R10.11).
   */
  readonly isByUser: boolean
  /** Number of effects that were started earlier. It orders effects with the same `waitsUntilMs`. */
  readonly sequence: number
  /** Number of the last attempt, which may still run; 0 before the first. */
  readonly attempt: number
  /** Cluster time from which the effect can be assigned; `null` if it is assigned or has ended. */
  readonly waitsUntilMs: number | null
  /** The process that performs the effect; `null` if it is not assigned. */
  readonly worker: Incarnation | null
  /** Fencing token of the last attempt; 0 before the first. */
  readonly token: number
  /** If the worker is lost, another attempt follows only if `attempt` is below this number. */
  readonly attemptsIfLost: number
  /** Whether a reducer has stopped the effect. Its worker may not know that yet. */
  readonly isStopped: boolean
  /** Why the last unsuccessful attempt has ended, in at most 1,000 characters; `null` if there was none. */
  readonly lastError: string | null
}

type NewEffect = Pick<Effect, 'key' | 'name' | 'input' | 'isByUser' | keyof Placement>

/**
 * An offer to perform one kind of effect. It contains `attemptsIfLost`, so that all replicas use the same
 * number even if their builds define different ones.
 */
export interface OfferedEffect extends Pick<Effect, 'attemptsIfLost'> {
  /** Maximum number of these effects that the process performs at the same time. */
  readonly concurrency: number
}

/**
 * The input of `$offer`. An offer replaces the last one of the same process, and renews the process's lease.
 */
export interface Offer {
  /** TTL of the lease. It does not shorten a lease that lasts longer. */
  readonly leaseMs: number
  readonly effects: Readonly<Record<string, OfferedEffect>>
  readonly labels: ReadonlySet<string>
}

/** The input of `$settle`: how an attempt has ended. */
export interface Settlement extends Pick<Effect, 'key' | 'token'> {
  /**
   * `null` if the process gives the effect back. The attempt then does not count, and another one follows
   * immediately.
   */
  readonly outcome: EffectOutcome | null
  /**
   * Time until the next attempt; `null` if none follows. After the outcome `lost`, `attemptsIfLost` decides
   * instead.
   */
  readonly retryAfterMs: number | null
}

/** A process that performs effects, or offers to. */
export interface RegisteredWorker extends Offer, Pick<Process, 'nodeid' | 'incarnation'> {
  /** Only members of the group are assigned further effects. */
  readonly isMember: boolean
  /** Cluster time at which the lease was granted or last renewed. */
  readonly leaseStartMs: number
  /** Cluster time at which the process loses its effects, unless it renews its lease. */
  readonly leaseEndMs: number
  /** Keys of the effects that are assigned to the process. */
  readonly keys: readonly string[]
  /** Token of the last assignment to the process; 0 before the first. */
  readonly lastToken: number
}

/** An effect that has ended. Its `done` function runs at the end of the entry. */
interface Ended {
  readonly effect: Effect
  readonly outcome: Uint8Array
}

export interface SavedEffects {
  readonly started: number
  readonly effects: readonly Effect[]
  readonly workers: readonly RegisteredWorker[]
  readonly nodes: SavedNodes
}

const noEffects: SavedEffects = { started: 0, effects: [], workers: [], nodes: noNodes }

/**
 * Names that start with `$` belong to Quorate. Effects with such names never end: they wait for the next
 * worker.
 */
export const isReserved = (name: string): boolean => name.startsWith('$')

/** The only effect with a reserved name: leadership (replica/effects/leadership.ts). */
export const leadership = '$lead'

/** Returns the key of an effect with a reserved name. The NUL distinguishes it from a machine's keys. */
export const reservedKey = (name: string): string => `\0${name}`

const errorLengthMax = 1_000

/** Notes why an attempt has ended. The outcome comes from a command, so its `error` may have any type. */
function withError(effect: Effect, outcome: EffectOutcome): Effect {
  if (outcome.status === 'failed' && typeof outcome.error === 'string') {
    return { ...effect, lastError: outcome.error.slice(0, errorLengthMax) }
  }
  const isLost = outcome.status === 'lost'
  return { ...effect, lastError: isLost ? 'Its node was lost or restarted' : 'It did not finish in time' }
}

export class Effects {
  readonly journal: Journal = new Journal()
  /** The default TTL of leases, and the nodes that get no effects. */
  readonly nodes: Nodes
  readonly #byKey = new HashedMap<Effect>()
  readonly #workers = new Map<Incarnation, RegisteredWorker>()
  readonly #waiting = new WaitingEffects()
  /** Number of effects that are performed now, for each process and effect name. */
  readonly #performed = new Map<string, number>()
  #ended: Ended[] = []
  #started = 0

  constructor({ started, effects, workers, nodes }: SavedEffects = noEffects) {
    this.nodes = new Nodes(nodes, this.journal, () => this.#waiting.workersChanged())
    this.#started = started
    for (const effect of effects) this.#put(effect.key, effect)
    for (const worker of workers) this.#workers.set(worker.incarnation, worker)
  }

  get size(): number {
    return this.#byKey.size
  }

  /** Estimated memory. */
  get bytes(): number {
    return this.#byKey.bytes
  }

  /** Next cluster time at which a lease expires or an effect can be assigned; infinite if there is none. */
  get nextMs(): number {
    let nextMs = this.#assignable().minKey()?.waitsUntilMs ?? Number.POSITIVE_INFINITY
    for (const { keys, leaseEndMs } of this.#workers.values()) {
      if (keys.length > 0) nextMs = Math.min(nextMs, leaseEndMs)
    }
    return nextMs
  }

  get(key: string): Effect | undefined {
    return this.#byKey.get(key)
  }

  /** Iterates over all effects. Unlike `all`, it costs no time for those that the caller does not reach. */
  values(): Iterable<Effect> {
    return this.#byKey.values()
  }

  /** Returns all effects in the order of their starts. */
  all(): readonly Effect[] {
    return [...this.#byKey.values()].sort((a, b) => a.sequence - b.sequence)
  }

  worker(incarnation: Incarnation): RegisteredWorker | undefined {
    return this.#workers.get(incarnation)
  }

  /** Returns the effects that the processes of a node perform, in the order of their starts. */
  performedOn(nodeid: number): readonly Effect[] {
    return [...this.#workers.values()]
      .flatMap((worker) => (worker.nodeid === nodeid ? worker.keys : []))
      .map((key) => this.#byKey.get(key) as Effect)
      .sort((a, b) => a.sequence - b.sequence)
  }

  save(): SavedEffects {
    return this.#saveWith(this.all())
  }

  /**
   * Returns a copy. Unlike a restored one, it also has the effects whose `done` has yet to run in this entry.
   */
  copy(): Effects {
    const copy = new Effects(this.#saveWith([]))
    copy.#byKey.copyFrom(this.#byKey)
    copy.#waiting.copyFrom(this.#waiting)
    for (const [id, count] of this.#performed) copy.#performed.set(id, count)
    copy.#ended = [...this.#ended]
    return copy
  }

  fingerprint(): unknown {
    return this.#saveWith(this.#byKey.fingerprint())
  }

  #saveWith<T>(effects: T): Omit<SavedEffects, 'effects'> & { readonly effects: T } {
    const workers = [...this.#workers.values()].sort((a, b) => a.incarnation - b.incarnation)
    return { started: this.#started, effects, workers, nodes: this.nodes.save() }
  }

  /** Starts an effect. Returns false if its key is in use. */
  start({ key, name, input, isByUser, labels, avoid }: NewEffect, nowMs: number): boolean {
    if (this.#byKey.has(key)) return false
    this.journal.note(() => {
      this.#started -= 1
    })
    this.#set(key, {
      key,
      name,
      input,
      isByUser,
      labels,
      avoid,
      sequence: this.#started,
      attempt: 0,
      waitsUntilMs: nowMs,
      worker: null,
      token: 0,
      attemptsIfLost: 0,
      isStopped: false,
      lastError: null,
    })
    this.#started += 1
    return true
  }

  /** Stops an effect: immediately if it waits, and otherwise when its worker reports or loses its lease. */
  stop(key: string): void {
    const effect = this.#byKey.get(key)
    if (effect === undefined || effect.isStopped || isReserved(effect.name)) return
    const hasEnded = effect.waitsUntilMs === null && effect.worker === null
    // An effect that has ended only waits for `done`. It must stay the same object, because `remove` compares
    // objects.
    if (hasEnded) return
    const stopped = { ...effect, isStopped: true }
    this.#set(key, stopped)
    if (effect.waitsUntilMs !== null) this.#end(stopped, { status: 'stopped' }, effect.waitsUntilMs)
  }

  offer({ nodeid, incarnation }: Process, { leaseMs, effects, labels }: Offer, nowMs: number): void {
    const before = this.#workers.get(incarnation)
    const { keys = [], lastToken = 0 } = before ?? {}
    const worker = { nodeid, incarnation, leaseMs, effects, labels, isMember: true, keys, lastToken }
    this.#setWorker(incarnation, { ...worker, ...renewedLease(before, leaseMs, nowMs) })
    for (const name of Object.keys(effects).filter(isReserved)) {
      this.start(
        {
          key: reservedKey(name),
          name,
          input: encode(undefined).slice(),
          isByUser: false,
          labels: [],
          avoid: [],
        },
        nowMs,
      )
    }
  }

  /** Records how an attempt has ended. Ignores reports of earlier attempts and of other processes. */
  settle({ incarnation }: Process, { key, token, outcome, retryAfterMs }: Settlement, nowMs: number): void {
    const effect = this.#byKey.get(key)
    if (effect?.token !== token || effect.worker !== incarnation) return
    if (outcome?.status === 'lost') {
      this.#lose(effect, nowMs)
      return
    }
    this.#release(effect)
    if (outcome === null) this.#retry({ ...effect, attempt: effect.attempt - 1 }, { status: 'lost' }, nowMs)
    else if (retryAfterMs === null) this.#end(effect, outcome, nowMs)
    else this.#retry(withError(effect, outcome), outcome, nowMs + retryAfterMs)
  }

  /** Records the members of the group. A worker that has left keeps its effects until its lease expires. */
  setMembers(members: readonly GroupMember[], voters: readonly number[]): void {
    this.nodes.setMembers(members, voters)
    for (const worker of [...this.#workers.values()]) {
      const isMember = members.some(({ incarnation }) => incarnation === worker.incarnation)
      if (!isMember && worker.keys.length === 0) this.#setWorker(worker.incarnation, undefined)
      else if (isMember !== worker.isMember) this.#setWorker(worker.incarnation, { ...worker, isMember })
    }
  }

  /** Takes the effects from workers whose lease has expired, and forgets their offers. */
  endLeases(nowMs: number): void {
    const late = [...this.#workers.values()].filter(
      ({ keys, leaseEndMs }) => keys.length > 0 && leaseEndMs <= nowMs,
    )
    for (const worker of late.sort((a, b) => a.incarnation - b.incarnation)) {
      for (const key of worker.keys) this.#lose(this.#byKey.get(key) as Effect, nowMs)
      this.#setWorker(worker.incarnation, undefined)
    }
  }

  /**
   * Returns the ended effects as commands that run `done`. The list grows if a `done` stops a waiting effect.
   */
  ended(): EndedEffects {
    return new EndedEffects(this, this.#ended)
  }

  removeEnded(): void {
    const ended = this.#ended
    if (ended.length === 0) return
    for (const { effect } of ended) this.remove(effect)
    this.journal.note(() => {
      this.#ended = ended
    })
    this.#ended = []
  }

  /** Removes an effect, unless another one has its key by now. */
  remove(effect: Effect): void {
    if (this.#byKey.get(effect.key) === effect) this.#set(effect.key, undefined)
  }

  /** Removes an effect without calling its `done`. Its worker aborts the attempt. */
  drop(effect: Effect): void {
    if (effect.worker !== null) this.#release(effect)
    this.#set(effect.key, undefined)
    const ended = this.#ended
    this.journal.note(() => {
      this.#ended = ended
    })
    this.#ended = ended.filter((each) => each.effect !== effect)
  }

  /** Assigns waiting effects in order, as long as workers have room. */
  assign(nowMs: number, nextToken: () => number): void {
    const assignable = this.#assignable()
    for (;;) {
      const effect = assignable.minKey()
      if (effect === undefined || (effect.waitsUntilMs as number) > nowMs) return
      assignable.delete(effect)
      const worker = this.#chooseWorker(effect)
      if (worker === undefined) continue
      this.#assign(effect, worker, nowMs, nextToken())
      const next = this.#waiting.firstInQueueOf(effect)
      if (next !== undefined) assignable.set(next, true)
    }
  }

  #assign(effect: Effect, worker: RegisteredWorker, nowMs: number, token: number): void {
    const { nodeid, incarnation, effects, keys, leaseMs } = worker
    this.#set(effect.key, {
      ...effect,
      waitsUntilMs: null,
      worker: incarnation,
      avoid: [...effect.avoid.filter((other) => other !== nodeid), nodeid],
      attempt: effect.attempt + 1,
      attemptsIfLost: (effects[effect.name] as OfferedEffect).attemptsIfLost,
      token,
    })
    const lease = keys.length === 0 && renewedLease(worker, leaseMs, nowMs)
    this.#setWorker(incarnation, { ...worker, ...lease, keys: [...keys, effect.key], lastToken: token })
  }

  /** Takes an effect from its worker, which may still be at work. */
  #lose(effect: Effect, nowMs: number): void {
    this.#release(effect)
    const outcome = { status: 'lost' } as const
    if (effect.attempt < effect.attemptsIfLost) this.#retry(withError(effect, outcome), outcome, nowMs)
    else this.#end(effect, outcome, nowMs)
  }

  #release({ key, worker: incarnation }: Effect): void {
    const worker = this.#workers.get(incarnation as Incarnation) as RegisteredWorker
    const keys = worker.keys.filter((each) => each !== key)
    const hasLeft = keys.length === 0 && !worker.isMember
    this.#setWorker(worker.incarnation, hasLeft ? undefined : { ...worker, keys })
  }

  #retry(effect: Effect, outcome: EffectOutcome, waitsUntilMs: number): void {
    if (effect.isStopped) this.#end(effect, outcome, waitsUntilMs)
    else this.#set(effect.key, { ...effect, worker: null, waitsUntilMs })
  }

  /**
   * Ends an effect. Its key stays in use until `done` starts. An effect of Quorate itself waits again
   * instead.
   */
  #end(effect: Effect, outcome: EffectOutcome, nowMs: number): void {
    if (isReserved(effect.name)) {
      this.#retry(effect, outcome, nowMs)
      return
    }
    const ended = { ...effect, worker: null, waitsUntilMs: null }
    this.#set(effect.key, ended)
    const isStopped = effect.isStopped && outcome.status !== 'done'
    this.journal.note(() => this.#ended.pop())
    this.#ended.push({ effect: ended, outcome: encode(isStopped ? { status: 'stopped' } : outcome) })
  }

  /** Returns the first waiting effect for each name and set of labels, if a worker has room for it. */
  #assignable(): SortedEffects {
    const workers = [...this.#workers.values()]
    const firsts = this.#waiting.firsts((effect) =>
      workers.some((worker) => this.#canPerform(worker, effect)),
    )
    return sortedEffects(firsts.filter((effect) => this.#chooseWorker(effect) !== undefined))
  }

  /**
   * Prefers nodes that the effect does not avoid, then the least busy workers. Equal ones take turns
   * (R14.11).
   */
  #chooseWorker(effect: Effect): RegisteredWorker | undefined {
    const free = [...this.#workers.values()].filter(
      (worker) => this.#canPerform(worker, effect) && this.#hasRoom(worker, effect),
    )
    return free.sort(
      (a, b) =>
        effect.avoid.indexOf(a.nodeid) - effect.avoid.indexOf(b.nodeid) ||
        this.#load(a, effect) - this.#load(b, effect) ||
        a.lastToken - b.lastToken ||
        a.nodeid - b.nodeid ||
        a.incarnation - b.incarnation,
    )[0]
  }

  /** Whether a process may perform the effect as soon as the process has room. */
  #canPerform(worker: RegisteredWorker, { name, labels }: Effect): boolean {
    const isOffered = Object.hasOwn(worker.effects, name) && labels.every((each) => worker.labels.has(each))
    return isOffered && worker.isMember && !this.nodes.isDraining(worker)
  }

  #hasRoom(worker: RegisteredWorker, effect: Effect): boolean {
    return this.#load(worker, effect) < (worker.effects[effect.name] as OfferedEffect).concurrency
  }

  /** Returns how many effects with the name of this one the process performs now. */
  #load({ incarnation }: RegisteredWorker, effect: Effect): number {
    return this.#performed.get(performedId(incarnation, effect)) ?? 0
  }

  #set(key: string, effect: Effect | undefined): void {
    const before = this.#byKey.get(key)
    this.journal.note(() => this.#put(key, before))
    this.#put(key, effect)
  }

  #put(key: string, effect: Effect | undefined): void {
    const before = this.#byKey.get(key)
    if (before !== undefined) this.#index(before, false)
    this.#byKey.put(key, effect)
    if (effect !== undefined) this.#index(effect, true)
  }

  /** Adds an effect to the indexes of waiting and performed effects, or removes it from them. */
  #index(effect: Effect, isAdded: boolean): void {
    const { waitsUntilMs, worker } = effect
    if (waitsUntilMs !== null) this.#waiting[isAdded ? 'add' : 'delete'](effect)
    if (worker === null) return
    const id = performedId(worker, effect)
    const count = (this.#performed.get(id) ?? 0) + (isAdded ? 1 : -1)
    if (count === 0) this.#performed.delete(id)
    else this.#performed.set(id, count)
  }

  #setWorker(incarnation: Incarnation, worker: RegisteredWorker | undefined): void {
    const before = this.#workers.get(incarnation)
    this.journal.note(() => this.#putWorker(incarnation, before))
    this.#putWorker(incarnation, worker)
  }

  #putWorker(incarnation: Incarnation, worker: RegisteredWorker | undefined): void {
    const before = this.#workers.get(incarnation)
    if (worker === undefined) this.#workers.delete(incarnation)
    else this.#workers.set(incarnation, worker)
    // An offer replaces `effects` and `labels` together, so comparing `effects` is enough.
    const isSameOffer = worker?.effects === before?.effects && worker?.isMember === before?.isMember
    if (!isSameOffer) this.#waiting.workersChanged()
  }
}

export class EndedEffects implements CommandSource {
  readonly #effects: Effects
  readonly #ended: readonly Ended[]
  name = ''
  input: readonly unknown[] = []
  isByUser = false

  constructor(effects: Effects, ended: readonly Ended[]) {
    this.#effects = effects
    this.#ended = ended
  }

  get count(): number {
    return this.#ended.length
  }

  /** Reads a command, and removes its effect, so that `done` can start another one with the same key. */
  read(place: number): void {
    const ended = this.#ended[place] as Ended
    this.#effects.remove(ended.effect)
    this.name = ended.effect.name
    this.input = argumentsOfDone(ended)
    this.isByUser = ended.effect.isByUser
  }

  encoded(): Uint8Array {
    return Buffer.concat(this.#ended.map((ended) => encodeCommand(ended.effect.name, argumentsOfDone(ended))))
  }
}

const argumentsOfDone = ({ effect, outcome }: Ended): readonly unknown[] => [
  decode(effect.input),
  decode(outcome),
]

const performedId = (worker: Incarnation, { name }: Effect): string => `${worker} ${name}`

/**
 * Returns a lease that starts now. The worker relies on the time that it was granted, so it keeps it (R14.7).
 */
function renewedLease(
  before: RegisteredWorker | undefined,
  leaseMs: number,
  nowMs: number,
): Pick<RegisteredWorker, 'leaseStartMs' | 'leaseEndMs'> {
  const grantedUntilMs = before !== undefined && before.keys.length > 0 ? before.leaseEndMs : 0
  return { leaseStartMs: nowMs, leaseEndMs: Math.max(grantedUntilMs, nowMs + leaseMs) }
}
