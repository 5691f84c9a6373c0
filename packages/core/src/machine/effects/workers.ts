// The replicated registry of workers, which are the processes that have offered to perform effects. It tracks
// their offers, leases and load, and chooses the worker for each attempt.
//
// A worker's lease only matters while it has effects. The lease starts with the first assignment, and each
// further offer renews it (R14.7).

import type { Incarnation, Process } from '../../model/identity.ts'
import type { Journal } from '../data/journal.ts'
import type { Nodes } from '../state/nodes.ts'
import type { GroupMember } from '../state/sessions.ts'
import type { Effect, Offer, OfferedEffect, RegisteredWorker } from './model.ts'

type Lease = Pick<RegisteredWorker, 'leaseStartMs' | 'leaseEndMs'>

export class Workers {
  readonly #byIncarnation = new Map<Incarnation, RegisteredWorker>()
  readonly #nodes: Nodes
  readonly #journal: Journal
  readonly #onOfferChange: () => void

  /** Number of running attempts for each worker and effect name, by `loadKey`. */
  readonly #loads = new Map<string, number>()

  /** @param onOfferChange called when a worker's offer or membership changes, even through a rollback */
  constructor(saved: readonly RegisteredWorker[], nodes: Nodes, journal: Journal, onOfferChange: () => void) {
    this.#nodes = nodes
    this.#journal = journal
    this.#onOfferChange = onOfferChange

    for (const worker of saved) this.#byIncarnation.set(worker.incarnation, worker)
  }

  /** Cluster time at which the next lease expires, or `Infinity` if no worker has effects. */
  get nextExpiryMs(): number {
    let nextMs = Number.POSITIVE_INFINITY
    for (const { keys, leaseEndMs } of this.#byIncarnation.values()) {
      if (keys.length > 0) nextMs = Math.min(nextMs, leaseEndMs)
    }
    return nextMs
  }

  get(incarnation: Incarnation): RegisteredWorker | undefined {
    return this.#byIncarnation.get(incarnation)
  }

  /** Returns all workers, in an order that may differ between replicas. */
  all(): RegisteredWorker[] {
    return [...this.#byIncarnation.values()]
  }

  save(): readonly RegisteredWorker[] {
    return this.all().sort(compareIncarnations)
  }

  /** Returns the workers whose lease has expired, in the same order on every replica. */
  listExpired(nowMs: number): readonly RegisteredWorker[] {
    return this.all()
      .filter(({ keys, leaseEndMs }) => keys.length > 0 && leaseEndMs <= nowMs)
      .sort(compareIncarnations)
  }

  /** Returns whether any worker could perform the effect once it has room. */
  hasSuitable(effect: Effect): boolean {
    for (const worker of this.#byIncarnation.values()) {
      if (this.#isSuitable(worker, effect)) return true
    }
    return false
  }

  /**
   * Returns the best suitable worker that has room for the effect. It prefers nodes that the effect does not
   * avoid, then the least busy worker, and then the one that has gone longest without an assignment (R14.11).
   */
  choose(effect: Effect): RegisteredWorker | undefined {
    const candidates = this.all().filter(
      (worker) => this.#isSuitable(worker, effect) && this.#hasRoom(worker, effect),
    )

    // `indexOf` returns -1 for a node that is not avoided, which puts it first.
    candidates.sort(
      (a, b) =>
        effect.avoid.indexOf(a.nodeid) - effect.avoid.indexOf(b.nodeid) ||
        this.#loadOf(a, effect) - this.#loadOf(b, effect) ||
        a.lastToken - b.lastToken ||
        a.nodeid - b.nodeid ||
        a.incarnation - b.incarnation,
    )
    return candidates[0]
  }

  /** Registers a worker, or replaces its offer and renews its lease. */
  register({ nodeid, incarnation }: Process, { leaseMs, effects, labels }: Offer, nowMs: number): void {
    const previous = this.get(incarnation)
    this.#set(incarnation, {
      nodeid,
      incarnation,
      leaseMs,
      effects,
      labels,
      isMember: true,
      keys: previous?.keys ?? [],
      lastToken: previous?.lastToken ?? 0,
      ...createLease(previous, leaseMs, nowMs),
    })
  }

  unregister(incarnation: Incarnation): void {
    this.#set(incarnation, undefined)
  }

  /** Updates the workers' membership. A worker that has left stays registered while it still has effects. */
  setMembers(members: readonly GroupMember[]): void {
    for (const worker of this.all()) {
      const isMember = members.some(({ incarnation }) => incarnation === worker.incarnation)

      if (!isMember && worker.keys.length === 0) {
        this.unregister(worker.incarnation)
      } else if (isMember !== worker.isMember) {
        this.#set(worker.incarnation, { ...worker, isMember })
      }
    }
  }

  /** Adds an effect to a worker, and starts the worker's lease if it was idle. */
  assign(worker: RegisteredWorker, effect: Effect, token: number, nowMs: number): void {
    const wasIdle = worker.keys.length === 0
    const { leaseStartMs, leaseEndMs } = wasIdle ? createLease(worker, worker.leaseMs, nowMs) : worker

    const keys = [...worker.keys, effect.key]
    this.#set(worker.incarnation, { ...worker, leaseStartMs, leaseEndMs, keys, lastToken: token })
  }

  /** Removes an assigned effect from its worker. */
  release(effect: Effect): void {
    const worker = this.get(effect.worker as Incarnation) as RegisteredWorker
    const keys = worker.keys.filter((key) => key !== effect.key)

    if (!worker.isMember && keys.length === 0) {
      this.unregister(worker.incarnation)
    } else {
      this.#set(worker.incarnation, { ...worker, keys })
    }
  }

  /**
   * Counts an attempt toward a worker's load, or stops counting it. Loads are neither saved nor journaled,
   * because `Effects` derives them from its own records.
   */
  adjustLoad(incarnation: Incarnation, effect: Effect, delta: 1 | -1): void {
    const key = loadKey(incarnation, effect)
    const load = (this.#loads.get(key) ?? 0) + delta

    if (load === 0) {
      this.#loads.delete(key)
    } else {
      this.#loads.set(key, load)
    }
  }

  copyLoadsFrom(source: Workers): void {
    for (const [key, load] of source.#loads) this.#loads.set(key, load)
  }

  #isSuitable(worker: RegisteredWorker, { name, labels }: Effect): boolean {
    const isOffered = Object.hasOwn(worker.effects, name) && labels.every((label) => worker.labels.has(label))
    return isOffered && worker.isMember && !this.#nodes.isDraining(worker)
  }

  #hasRoom(worker: RegisteredWorker, effect: Effect): boolean {
    const { concurrency } = worker.effects[effect.name] as OfferedEffect
    return this.#loadOf(worker, effect) < concurrency
  }

  #loadOf({ incarnation }: RegisteredWorker, effect: Effect): number {
    return this.#loads.get(loadKey(incarnation, effect)) ?? 0
  }

  /** Stores or deletes a worker, and journals the change so that it can be undone. */
  #set(incarnation: Incarnation, worker: RegisteredWorker | undefined): void {
    const previous = this.get(incarnation)
    this.#journal.record(() => this.#setUnjournaled(incarnation, previous))
    this.#setUnjournaled(incarnation, worker)
  }

  #setUnjournaled(incarnation: Incarnation, worker: RegisteredWorker | undefined): void {
    const previous = this.get(incarnation)
    if (worker === undefined) {
      this.#byIncarnation.delete(incarnation)
    } else {
      this.#byIncarnation.set(incarnation, worker)
    }

    // Every offer brings a new `effects` object, so comparing it by identity also detects new `labels`.
    const isSameOffer = worker?.effects === previous?.effects && worker?.isMember === previous?.isMember
    if (!isSameOffer) this.#onOfferChange()
  }
}

/**
 * Returns a lease that starts now. It never ends before a running lease, on which the worker relies (R14.7).
 */
function createLease(worker: RegisteredWorker | undefined, leaseMs: number, nowMs: number): Lease {
  const holdsLease = worker !== undefined && worker.keys.length > 0
  const grantedUntilMs = holdsLease ? worker.leaseEndMs : 0
  return { leaseStartMs: nowMs, leaseEndMs: Math.max(grantedUntilMs, nowMs + leaseMs) }
}

function loadKey(incarnation: Incarnation, { name }: Effect): string {
  return `${incarnation} ${name}`
}

function compareIncarnations(a: RegisteredWorker, b: RegisteredWorker): number {
  return a.incarnation - b.incarnation
}
