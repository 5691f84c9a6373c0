// Finds deadlocks: cycles of requests that wait for each other. Each request is checked before it waits, and
// rejected if it would close a cycle. That suffices, because a waiting request never asks for more locks.
//
// The search simulates how the service would continue (Holt, Some deadlock properties of computer systems,
// 1972). Owners that wait for nothing release their locks. Free locks go to the next waiters, which then
// release them in turn. Requests that still wait at the end would wait forever. If the new request is among
// them, the search looks for a chain of waits from this request back to its own owner. If there is such a
// chain, the request is rejected.
//
// An owner is a task within a session, and a want is one of the locks in a request together with its mode.

import { countWork, hasBudget } from './budgets.ts'
import type { LockContext } from './events.ts'
import { covers } from './grant.ts'
import { reject } from './rejections.ts'
import { type Lock, lockPrefix, queueKey, type Request, requestKey, unusedLock, type Want } from './state.ts'
import { type Draft, fits, listOwnerRequests, withHold } from './tables.ts'

/** One wait in a cycle. */
export interface CycleStep {
  readonly session: string
  readonly owner: string
  readonly lock: string
}

/**
 * Maximum number of requests and locks that one search reads. The search blocks every replica, so its cost
 * must not grow with the size of the state. Locks beyond the limit count as free, which means that a larger
 * deadlock goes undetected, but every reported deadlock is real.
 */
const fullSearchReadsMax = 2_000

/**
 * Replaces `fullSearchReadsMax` once earlier searches have used up the work limit of the log entry. Such a
 * short search costs about as much as the command itself.
 */
const shortSearchReadsMax = 50

/** Maximum number of steps in a cycle's report. Reports are replicated and stored, so they must be short. */
const reportedStepsMax = 8

export interface Cycle {
  /** The first steps of the cycle, starting with the wait of the new request. */
  readonly steps: readonly CycleStep[]

  readonly length: number
}

/**
 * Returns the cycle that the request would close, or `null` if none was found.
 *
 * @throws {Rejection} `too-many-waiters` if other searches have used up the work limit of this log entry
 */
export function findCycle(state: Draft, ctx: LockContext, request: Request): Cycle | null {
  const hasFullBudget = hasBudget(state, ctx, 'searched', fullSearchReadsMax)
  const search = new DeadlockSearch(state, request, hasFullBudget ? fullSearchReadsMax : shortSearchReadsMax)
  const cycle = search.run()

  if (cycle === null && search.isCutShort && !hasFullBudget) {
    reject(
      'too-many-waiters',
      'Too many requests had to be checked for deadlocks at the same time: try again',
    )
  }

  countWork(state, ctx, 'searched', search.reads)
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
  hasLoadedHolders: boolean

  /** Sequence number up to which the search has read the queue. */
  loadedSequence: number
}

interface Owner {
  /** Locks that it holds. */
  readonly resources: Set<Resource>

  readonly waits: Set<Wait>
}

/** A request that is waiting for its locks. */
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

class DeadlockSearch {
  readonly #state: Draft
  readonly #resources = new Map<string, Resource>()

  /** Owners by `requestKey` of session and owner. */
  readonly #owners = new Map<string, Owner>()

  /** Waiting requests by `requestKey`. */
  readonly #waits = new Map<string, Wait>()

  /** The same requests, in the order in which they were found. */
  readonly #discovered: Wait[] = []

  readonly #newWait: Wait
  readonly #readsMax: number
  #reads = 0

  constructor(state: Draft, request: Request, readsMax: number) {
    this.#state = state
    this.#readsMax = readsMax
    this.#newWait = this.#ensureWait(request)
  }

  /** Number of requests and locks that the search has read. */
  get reads(): number {
    return this.#reads
  }

  /** True if the search has reached its limit. It may then have missed requests. */
  get isCutShort(): boolean {
    return this.#reads >= this.#readsMax
  }

  run(): Cycle | null {
    const { request, owner } = this.#newWait

    // A request closes no cycle if its owner holds nothing.
    const ownerRequests = [...this.#readOwnerRequests(request)]
    if (ownerRequests.every(({ tokens }) => tokens === null)) return null

    this.#loadWaitGraph()
    this.#buildQueues()
    this.#simulate()

    const isGranted = !owner.waits.has(this.#newWait)
    return isGranted ? null : this.#findShortestCycle()
  }

  /** Returns the shortest cycle among the requests that still wait after the simulation. */
  #findShortestCycle(): Cycle | null {
    const visited = new Set<Wait | Resource>([this.#newWait])
    const steps = listSteps(this.#newWait, null)

    // Search breadth-first, with `steps` as a queue that grows while the loop runs.
    for (const step of steps) {
      const resource = this.#ensureResource(step.want.lock)
      if (isReentry(resource, step)) continue

      const owners = visited.has(resource) ? [] : blockingOwners(resource, step.want)
      if (owners.includes(this.#newWait.owner)) return traceCycle(step)
      if (owners.length > 0) visited.add(resource)

      // The request depends on its predecessor in the queue, and on everything that the holders wait for.
      const ownerWaits = owners.flatMap(({ waits }) => [...waits])
      for (const wait of [...listPredecessor(resource, step.wait), ...ownerWaits]) {
        if (visited.has(wait)) continue

        visited.add(wait)
        steps.push(...listSteps(wait, step))
      }
    }

    return null
  }

  /** Collects all requests that the new one waits for, directly or indirectly. */
  #loadWaitGraph(): void {
    // Both loops also visit requests that are discovered while they run.
    let holdersCursor = 0
    for (const { request } of this.#discovered) {
      if (this.isCutShort) return

      // Short cycles usually run through holders, so load all known locks' holders before the next queue.
      while (holdersCursor < this.#discovered.length) {
        const wait = this.#discovered[holdersCursor] as Wait
        for (const { lock } of wait.request.wants) this.#loadHolders(lock)
        holdersCursor += 1
      }

      for (const { lock } of request.wants) this.#loadQueue(lock, request.sequence)
    }
  }

  /** Puts the discovered requests into their locks' simulated queues, in order of arrival. */
  #buildQueues(): void {
    for (const wait of this.#discovered) {
      for (const { lock } of wait.request.wants) this.#ensureResource(lock).queue.push(wait)
    }
    for (const { queue } of this.#resources.values()) {
      queue.sort((a, b) => a.request.sequence - b.request.sequence)
    }
  }

  #ensureWait(request: Request): Wait {
    // `#ensureOwner` also adds the waiting requests of the owner, which may include `request`.
    const owner = this.#ensureOwner(request)
    const key = requestKey(request.session, request.id)
    const known = this.#waits.get(key)
    if (known !== undefined) return known

    const wait = { request, owner }
    owner.waits.add(wait)
    this.#waits.set(key, wait)
    this.#discovered.push(wait)
    this.#reads += request.wants.length
    return wait
  }

  #ensureOwner(request: Request): Owner {
    const key = requestKey(request.session, request.owner)
    const known = this.#owners.get(key)
    if (known !== undefined) return known

    // Register the owner first, because `#ensureWait` calls back into this method.
    const owner: Owner = { resources: new Set(), waits: new Set() }
    this.#owners.set(key, owner)
    for (const other of this.#readOwnerRequests(request)) {
      if (other.tokens === null) this.#ensureWait(other)
    }
    return owner
  }

  /** Yields the same owner's requests, counting each toward the limit and stopping when it is reached. */
  *#readOwnerRequests(request: Request): Iterable<Request> {
    for (const other of listOwnerRequests(this.#state, request)) {
      if (this.isCutShort) return
      this.#reads += 1
      yield other
    }
  }

  #ensureResource(lock: string): Resource {
    const known = this.#resources.get(lock)
    if (known !== undefined) return known

    const resource: Resource = {
      lock: unusedLock,
      holds: new Map(),
      queue: [],
      hasLoadedHolders: false,
      loadedSequence: 0,
    }
    this.#resources.set(lock, resource)
    return resource
  }

  #loadHolders(lock: string): void {
    const resource = this.#ensureResource(lock)
    if (resource.hasLoadedHolders || this.isCutShort) return
    resource.hasLoadedHolders = true

    for (const [, key] of this.#state.holders.prefix(lockPrefix(lock))) {
      if (this.isCutShort) return
      this.#reads += 1

      const request = this.#state.requests.get(key) as Request
      const heldWant = request.wants.find((want) => want.lock === lock) as Want
      addHold(resource, this.#ensureOwner(request), heldWant)
    }
  }

  /** Adds the requests before `sequence` in the queue. */
  #loadQueue(lock: string, sequence: number): void {
    const resource = this.#ensureResource(lock)
    if (sequence <= resource.loadedSequence) return

    const range = { from: queueKey(lock, resource.loadedSequence + 1), below: queueKey(lock, sequence) }
    resource.loadedSequence = sequence

    for (const [, key] of this.#state.queues.range(range)) {
      if (this.isCutShort) return
      this.#reads += 1
      this.#ensureWait(this.#state.requests.get(key) as Request)
    }
  }

  /** Grants what it can, and lets owners that are not waiting release their locks, until nothing changes. */
  #simulate(): void {
    const changed = new Set(this.#resources.values())
    for (const owner of this.#owners.values()) {
      if (owner.waits.size === 0) releaseAll(owner, changed)
    }

    // The loop also visits locks that are added while it runs.
    for (const resource of changed) {
      changed.delete(resource)

      let head = resource.queue[0]
      while (head !== undefined && this.#isGrantable(head)) {
        this.#grant(head, changed)
        head = resource.queue[0]
      }
    }
  }

  #isGrantable(wait: Wait): boolean {
    return wait.request.wants.every((want) => {
      const resource = this.#resources.get(want.lock) as Resource
      return isReentry(resource, { wait, want }) || (resource.queue[0] === wait && hasRoom(resource, want))
    })
  }

  #grant(wait: Wait, changed: Set<Resource>): void {
    const { request, owner } = wait
    for (const want of request.wants) {
      const resource = this.#ensureResource(want.lock)
      resource.queue.splice(resource.queue.indexOf(wait), 1)

      // Locks that the simulation grants to the owner of the new request do not count as held, because the
      // client can release these locks while the new request waits.
      if (owner !== this.#newWait.owner) addHold(resource, owner, want)
      changed.add(resource)
    }

    owner.waits.delete(wait)
    if (owner.waits.size === 0) releaseAll(owner, changed)
  }
}

function addHold(resource: Resource, owner: Owner, want: Want): void {
  const held = resource.holds.get(owner)
  if (held === undefined) {
    resource.holds.set(owner, [want])
  } else {
    held.push(want)
  }

  owner.resources.add(resource)
  resource.lock = withHold(resource.lock, want, 1)
}

function releaseAll(owner: Owner, changed: Set<Resource>): void {
  for (const resource of owner.resources) {
    for (const want of resource.holds.get(owner) ?? []) resource.lock = withHold(resource.lock, want, -1)
    resource.holds.delete(owner)
    changed.add(resource)
  }
  owner.resources.clear()
}

/** Whether the lock has room for `want` beside its holders. Ignores lock delays, which end automatically. */
const hasRoom = ({ lock }: Resource, want: Want): boolean => fits(lock, want, Number.POSITIVE_INFINITY)

/** Returns the holders of the lock if they leave no room for `want`, and otherwise nobody. */
const blockingOwners = (resource: Resource, want: Want): readonly Owner[] =>
  hasRoom(resource, want) ? [] : [...resource.holds.keys()]

/** Whether the request may skip the queue because its owner already holds the lock. */
function isReentry({ holds }: Resource, { wait, want }: Omit<Step, 'from'>): boolean {
  if (!wait.request.isReentrant) return false

  const heldWants = holds.get(wait.owner) ?? []
  return heldWants.some((held) => covers(held, want))
}

/** Returns the request directly ahead in the queue, or an empty list if `wait` is first. */
function listPredecessor({ queue }: Resource, wait: Wait): readonly Wait[] {
  const index = queue.indexOf(wait)
  return queue.slice(Math.max(0, index - 1), index)
}

const listSteps = (wait: Wait, from: Step | null): Step[] =>
  wait.request.wants.map((want) => ({ wait, want, from }))

/** Follows the steps back from `last` to the new request, and reports them in forward order. */
function traceCycle(last: Step): Cycle {
  const steps: CycleStep[] = []
  for (let step: Step | null = last; step !== null; step = step.from) {
    const { session, owner } = step.wait.request
    steps.push({ session, owner, lock: step.want.lock })
  }

  steps.reverse()
  return { steps: steps.slice(0, reportedStepsMax), length: steps.length }
}
