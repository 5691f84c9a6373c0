// Finds deadlocks: cycles of requests that wait for each other. Each request is checked before it starts to
// wait, and rejected if it would close a cycle. That is enough, because a waiting request never asks for more
// locks.
//
// The search simulates how the service would continue (Holt, Some deadlock properties of computer systems,
// 1972). Owners that wait for nothing release their locks. Free locks go to the next waiters, which then
// release them in turn. Requests that still wait at the end would wait forever. If the new request is among
// them, the search looks for a chain of waits from this request back to its own owner. If there is such a
// chain, the request is rejected.

import { countWork, hasBudget } from './budgets.ts'
import type { LockContext } from './events.ts'
import { covers } from './grant.ts'
import { reject } from './rejections.ts'
import { type Lock, lockPrefix, placeKey, type Request, requestKey, unused, type Want } from './state.ts'
import { type Draft, fits, requestsOfOwner, withHold } from './tables.ts'

/** One wait in a cycle. */
export interface CycleStep {
  readonly session: string
  readonly owner: string
  readonly lock: string
}

/**
 * Maximum number of requests and locks that one search reads. Every replica waits for the search, so its cost
 * must not grow with what clients have stored. Locks beyond this limit count as free. So larger deadlocks are
 * not found, but each deadlock that is found is real.
 */
const looksMax = 2_000

/**
 * Replaces `looksMax` once earlier searches have used up the work limit of the log entry. Such a short search
 * costs about as much as the command itself.
 */
const looksMin = 50

/**
 * Maximum number of steps in the report of a cycle. Reports are replicated and stored, so they must be short.
 */
const stepsMax = 8

export interface Cycle {
  /** The first steps of the cycle, starting with the wait of the new request. */
  readonly steps: readonly CycleStep[]
  readonly length: number
}

/**
 * Returns the cycle that the request would close, or `null` if none was found.
 *
 * @throws {Rejection} `too-many-waiters`: other searches have used up the work limit of this log entry
 */
export function findCycle(state: Draft, ctx: LockContext, request: Request): Cycle | null {
  const hasFullBudget = hasBudget(state, ctx, 'searched', looksMax)
  const search = new Search(state, request, hasFullBudget ? looksMax : looksMin)
  const cycle = search.cycle()
  if (cycle === null && search.isCutShort && !hasFullBudget) {
    reject(
      'too-many-waiters',
      'Too many requests had to be checked for deadlocks at the same time: try again',
    )
  }
  countWork(state, ctx, 'searched', search.looks)
  return cycle
}

/** @throws {Rejection} `deadlock` */
export function rejectDeadlock({ length, steps: cycle }: Cycle): never {
  return reject(
    'deadlock',
    `The request would deadlock, in a cycle of ${length} waits. Release what its owner holds, then start over`,
    { cycle },
  )
}

/** A lock as the simulation sees it, with the holders and waiters that are left. */
interface Resource {
  lock: Lock
  readonly holds: Map<Owner, Want[]>
  readonly queue: Wait[]
  /** True once the search has read the holders. */
  isKnown: boolean
  /** Sequence number up to which the search has read the queue. */
  knownTo: number
}

interface Owner {
  /** Locks that it holds. */
  readonly resources: Set<Resource>
  readonly waits: Set<Wait>
}

interface Wait {
  readonly request: Request
  readonly owner: Owner
}

/** A request and one of the locks that it waits for. `from` is the step that led to it. */
interface Step {
  readonly wait: Wait
  readonly want: Want
  readonly from: Step | null
}

class Search {
  readonly #state: Draft
  readonly #resources = new Map<string, Resource>()
  /** Owners by `requestKey` of session and owner. */
  readonly #owners = new Map<string, Owner>()
  /** Waiting requests by `requestKey`. */
  readonly #waits = new Map<string, Wait>()
  /** The same requests, in the order in which they were found. */
  readonly #found: Wait[] = []
  /** The new request. */
  readonly #own: Wait
  readonly #looksMax: number
  #looks = 0

  constructor(state: Draft, request: Request, looksMax: number) {
    this.#state = state
    this.#looksMax = looksMax
    this.#own = this.#add(request)
  }

  /** Number of requests and locks that the search has read. */
  get looks(): number {
    return this.#looks
  }

  /** True if the search has reached its limit. It may then have missed requests. */
  get isCutShort(): boolean {
    return this.#looks >= this.#looksMax
  }

  cycle(): Cycle | null {
    const { request, owner } = this.#own
    // A request closes no cycle if its owner holds nothing.
    if (![...this.#requestsOf(request)].some(({ tokens }) => tokens !== null)) return null
    this.#collect()
    this.#simulate()
    const isGranted = !owner.waits.has(this.#own)
    return isGranted ? null : this.#shortest()
  }

  /** Returns the shortest cycle among the requests that still wait after the simulation. */
  #shortest(): Cycle | null {
    const visited = new Set<Wait | Resource>([this.#own])
    const steps = stepsOf(this.#own, null)
    // The loop also visits steps that are added while it runs.
    for (const step of steps) {
      const resource = this.#resourceOf(step.want.lock)
      if (isReentry(resource, step)) continue
      const owners = visited.has(resource) ? [] : blockingOwners(resource, step.want)
      if (owners.includes(this.#own.owner)) return describe(step)
      if (owners.length > 0) visited.add(resource)
      // The request also waits for the one before it in the queue.
      for (const wait of [...before(resource, step.wait), ...owners.flatMap(({ waits }) => [...waits])]) {
        if (!visited.has(wait)) {
          visited.add(wait)
          steps.push(...stepsOf(wait, step))
        }
      }
    }
    return null
  }

  /** Collects all requests that the new one waits for, directly or indirectly. */
  #collect(): void {
    let holdersRead = 0
    // Both loops also visit requests that are found while they run.
    for (let queuesRead = 0; queuesRead < this.#found.length && !this.isCutShort; queuesRead++) {
      // Short cycles usually consist of waits for holders. So read the holders of known locks before the next
      // queue.
      for (; holdersRead < this.#found.length; holdersRead++) {
        for (const { lock } of (this.#found[holdersRead] as Wait).request.wants) this.#lookAtHolders(lock)
      }
      const { request } = this.#found[queuesRead] as Wait
      for (const { lock } of request.wants) this.#lookAhead(lock, request.sequence)
    }
    for (const wait of this.#found) {
      for (const { lock } of wait.request.wants) this.#resourceOf(lock).queue.push(wait)
    }
    for (const { queue } of this.#resources.values()) {
      queue.sort((a, b) => a.request.sequence - b.request.sequence)
    }
  }

  #add(request: Request): Wait {
    // `#ownerOf` also adds the waiting requests of the owner, which may include `request`.
    const owner = this.#ownerOf(request)
    const key = requestKey(request.session, request.id)
    const known = this.#waits.get(key)
    if (known !== undefined) return known
    const wait = { request, owner }
    owner.waits.add(wait)
    this.#waits.set(key, wait)
    this.#found.push(wait)
    this.#looks += request.wants.length
    return wait
  }

  #ownerOf(request: Request): Owner {
    const key = requestKey(request.session, request.owner)
    const known = this.#owners.get(key)
    if (known !== undefined) return known
    const owner: Owner = { resources: new Set(), waits: new Set() }
    this.#owners.set(key, owner)
    for (const other of this.#requestsOf(request)) if (other.tokens === null) this.#add(other)
    return owner
  }

  /** Yields all requests of the same owner. */
  *#requestsOf(request: Request): Iterable<Request> {
    for (const other of requestsOfOwner(this.#state, request)) {
      if (this.isCutShort) return
      this.#looks += 1
      yield other
    }
  }

  #resourceOf(lock: string): Resource {
    const known = this.#resources.get(lock)
    if (known !== undefined) return known
    const resource: Resource = { lock: unused, holds: new Map(), queue: [], isKnown: false, knownTo: 0 }
    this.#resources.set(lock, resource)
    return resource
  }

  #lookAtHolders(lock: string): void {
    const resource = this.#resourceOf(lock)
    if (resource.isKnown || this.isCutShort) return
    resource.isKnown = true
    for (const [, key] of this.#state.holders.prefix(lockPrefix(lock))) {
      if (this.isCutShort) return
      this.#looks += 1
      const request = this.#state.requests.get(key) as Request
      hold(resource, this.#ownerOf(request), request.wants.find((want) => want.lock === lock) as Want)
    }
  }

  /** Adds the requests before `sequence` in the queue. */
  #lookAhead(lock: string, sequence: number): void {
    const resource = this.#resourceOf(lock)
    if (sequence <= resource.knownTo) return
    const range = { from: placeKey(lock, resource.knownTo + 1), below: placeKey(lock, sequence) }
    resource.knownTo = sequence
    for (const [, key] of this.#state.queues.range(range)) {
      if (this.isCutShort) return
      this.#looks += 1
      this.#add(this.#state.requests.get(key) as Request)
    }
  }

  /**
   * Grants what can be granted, and lets owners that wait for nothing release their locks, until nothing
   * changes.
   */
  #simulate(): void {
    const changed = new Set(this.#resources.values())
    for (const owner of this.#owners.values()) if (owner.waits.size === 0) giveBack(owner, changed)
    // The loop also visits locks that are added while it runs.
    for (const resource of changed) {
      changed.delete(resource)
      for (
        let [first] = resource.queue;
        first !== undefined && this.#isGrantable(first);
        [first] = resource.queue
      ) {
        this.#grant(first, changed)
      }
    }
  }

  #isGrantable(wait: Wait): boolean {
    return wait.request.wants.every((want) => {
      const resource = this.#resourceOf(want.lock)
      return isReentry(resource, { wait, want }) || (resource.queue[0] === wait && hasRoom(resource, want))
    })
  }

  #grant(wait: Wait, changed: Set<Resource>): void {
    const { request, owner } = wait
    for (const want of request.wants) {
      const resource = this.#resourceOf(want.lock)
      resource.queue.splice(resource.queue.indexOf(wait), 1)
      // Locks that the simulation grants to the owner of the new request do not count as held. The client can
      // release these locks while the new request waits.
      if (owner !== this.#own.owner) hold(resource, owner, want)
      changed.add(resource)
    }
    owner.waits.delete(wait)
    if (owner.waits.size === 0) giveBack(owner, changed)
  }
}

function hold(resource: Resource, owner: Owner, want: Want): void {
  const held = resource.holds.get(owner)
  if (held === undefined) resource.holds.set(owner, [want])
  else held.push(want)
  owner.resources.add(resource)
  resource.lock = withHold(resource.lock, want, 1)
}

function giveBack(owner: Owner, changed: Set<Resource>): void {
  for (const resource of owner.resources) {
    for (const want of resource.holds.get(owner) ?? []) resource.lock = withHold(resource.lock, want, -1)
    resource.holds.delete(owner)
    changed.add(resource)
  }
  owner.resources.clear()
}

/**
 * Returns whether the lock has room for `want` beside its holders. Ignores lock delays, which end
 * automatically.
 */
const hasRoom = ({ lock }: Resource, want: Want): boolean => fits(lock, want, Number.POSITIVE_INFINITY)

/** Returns the holders of the lock if they leave no room for `want`, and otherwise nobody. */
const blockingOwners = (resource: Resource, want: Want): readonly Owner[] =>
  hasRoom(resource, want) ? [] : [...resource.holds.keys()]

const isReentry = ({ holds }: Resource, { wait: { request, owner }, want }: Omit<Step, 'from'>): boolean =>
  request.isReentrant && (holds.get(owner) ?? []).some((held) => covers(held, want))

/** Returns the request before this one in the queue, if any. */
function before({ queue }: Resource, wait: Wait): readonly Wait[] {
  const index = queue.indexOf(wait)
  return queue.slice(Math.max(0, index - 1), index)
}

const stepsOf = (wait: Wait, from: Step | null): Step[] =>
  wait.request.wants.map((want) => ({ wait, want, from }))

function describe(last: Step): Cycle {
  const steps: CycleStep[] = []
  for (let step: Step | null = last; step !== null; step = step.from) {
    const { session, owner } = step.wait.request
    steps.push({ session, owner, lock: step.want.lock })
  }
  return { steps: steps.reverse().slice(0, stepsMax), length: steps.length }
}
