// Runs the lock service on simulated replicas, with crashes, partitions and lost disks. Clients do not always
// learn the results of their commands.
//
// npm run simulate -- --machine services/locks/simulation/simulation.ts --seeds 20000

import type { Machine } from '@quorate/core'
import {
  type SimulatedClient,
  type SimulatedReplica,
  type SimulationResult,
  simulate,
} from '@quorate/testkit'
import type { AcquireInput } from '../src/machine/acquire.ts'
import type { LockEvent } from '../src/machine/events.ts'
import { assertInvariants } from '../src/machine/invariants.test-support.ts'
import { locks } from '../src/machine/machine.ts'
import { defaultSettings } from '../src/machine/settings.ts'
import { type ReadonlyLockState, type Request, requestKey, type Want } from '../src/machine/state.ts'

/**
 * Runs are kept small so that we can afford many. Bugs depend on the order of commands rather than the
 * group's size.
 */
const scale = { nodes: 3, learners: 0, steps: 200 }

/** A lease expires this long after its TTL (R11.15). */
const leaseMarginMs = 500

/** A gap of this length between two entries postpones all leases (R11.12). */
const stallMsMin = 1_500

export default function play(seeds: { readonly seed: number; readonly seeds: number }): SimulationResult {
  let clients = new Clients()
  let checker = new InvariantChecker(clients)

  return simulate(locks, {
    ...seeds,
    ...scale,
    beforeRun() {
      clients = new Clients()
      checker = new InvariantChecker(clients)
    },
    client: (client) => clients.act(client),
    invariant: (replicas) => checker.check(replicas),
  })
}

type ClientOf<M> = M extends Machine<infer State, infer Commands> ? SimulatedClient<State, Commands> : never
type Client = ClientOf<typeof locks>
type Random = Client['random']

const sessions = ['a', 'b', 'c', 'd']
const lockNames = ['semaphore', 'x', 'y']

/** A client submits nothing while more than this many of its commands are pending. */
const waitingMax = 24

/** Maximum number of random commands that a client submits concurrently. */
const burstSizeMax = 12

/** Sessions must expire soon, because a run lasts only about a second. */
const ttlMs = 150
const shortTtlSettings = { ...defaultSettings, ttlMsMin: ttlMs }

/** Clients release or resend only this many of the latest requests. */
const recentRequestsMax = 12

/** The relative frequency of each action. */
const actionWeights = {
  openSession: 8,
  keepAlive: 4,
  closeSession: 1,
  forceRelease: 1,
  pause: 1,
  resend: 2,
  release: 10,
  acquire: 13,
}

type Action = keyof typeof actionWeights

/** Lists each action as many times as its weight. */
const weightedActions = Object.entries(actionWeights).flatMap(([action, weight]) =>
  Array.from({ length: weight }, () => action as Action),
)

/** Clients of the simulated service. They use few sessions and few locks, so that they compete for them. */
class Clients {
  /** Every request so far, by `requestKey`. */
  readonly requests = new Map<string, AcquireInput>()

  #recentRequests: AcquireInput[] = []
  #isSetUp = false

  act(client: Client): void {
    if (client.waiting > waitingMax) return
    if (!this.#isSetUp) this.#setUp(client)

    const burstSize = 1 + client.random.below(burstSizeMax)
    for (let count = 0; count < burstSize; count++) this.#submitRandomCommand(client)
  }

  #setUp({ submit }: Client): void {
    this.#isSetUp = true
    submit('$settings', shortTtlSettings)
    for (const id of sessions) submit('openSession', { id, client: 'all', ttlMs, lockDelayMs: 0 })
  }

  #submitRandomCommand({ submit, random }: Client): void {
    const session = random.pick(sessions)

    switch (this.#chooseAction(random)) {
      case 'openSession':
        submit('openSession', { id: session, client: 'all', ttlMs, lockDelayMs: random.pick([0, 50]) })
        break
      case 'keepAlive':
        submit('keepAlive', [session])
        break
      case 'closeSession':
        submit('closeSession', session)
        break
      case 'forceRelease':
        submit('forceRelease', { lock: random.pick(lockNames), by: 'operator' })
        break
      case 'pause':
        submit('pause', { paused: random.oneIn(4), by: 'operator' })
        break
      case 'resend':
        submit('acquire', random.pick(this.#recentRequests))
        break
      case 'release':
        submit('release', random.pick(this.#recentRequests))
        break
      case 'acquire':
        submit('acquire', this.#createRequest(session, random))
        break
    }
  }

  #chooseAction(random: Random): Action {
    const action = weightedActions[random.below(weightedActions.length)] as Action
    const needsRequest = action === 'resend' || action === 'release'
    return needsRequest && this.#recentRequests.length === 0 ? 'acquire' : action
  }

  /** Creates and remembers a random request. Its id is unique, as the service requires. */
  #createRequest(session: string, random: Random): AcquireInput {
    const wanted = random.oneIn(4) ? lockNames : [random.pick(lockNames)]
    const input: AcquireInput = {
      session,
      id: `${this.requests.size}`,
      owner: random.pick(['', 'other']),
      value: null,
      wants: wanted.map((lock) => randomWant(random, lock)),
      waitMs: random.pick([null, null, 0, 50]),
      reentrant: random.oneIn(3),
      detectDeadlock: true,
    }

    this.requests.set(requestKey(session, input.id), input)
    this.#recentRequests = [...this.#recentRequests, input].slice(-recentRequestsMax)
    return input
  }
}

function randomWant(random: Random, lock: string): Want {
  if (lock === 'semaphore') return { mode: 'permits', lock, count: 1 + random.below(2), of: 3 }
  return { mode: random.oneIn(3) ? 'shared' : 'exclusive', lock }
}

type Granted = Extract<LockEvent, { type: 'granted' }>

/**
 * Checks the invariants of a simulated run. Some invariants compare two moments, so the checker remembers
 * what it has seen. All replicas apply the same log, so each entry is checked only once, on the first replica
 * that shows it.
 */
class InvariantChecker {
  readonly #clients: Clients

  /** Index of the last entry whose state was checked. */
  #checkedStateIndex = 0
  #checkedStateMs: number | null = null
  #stallEndMs = 0

  /** Index of the last entry whose events were checked. */
  #checkedEventsIndex = 0

  /** Highest token of each lock. */
  readonly #highestTokens = new Map<string, number>()

  /** Index of the entry at which each request was first seen. */
  #firstSeenAt = new Map<Request['sequence'], number>()

  constructor(clients: Clients) {
    this.#clients = clients
  }

  /** Checks all replicas. Returns the first violation, or `undefined`. */
  check(replicas: readonly SimulatedReplica<ReadonlyLockState>[]): string | undefined {
    for (const replica of replicas) {
      const violation = this.#checkEvents(replica) ?? this.#checkState(replica)
      if (violation !== undefined) return violation
    }
    return undefined
  }

  #checkEvents({ events }: SimulatedReplica<ReadonlyLockState>): string | undefined {
    const newEvents = events.filter(({ index }) => index > this.#checkedEventsIndex)
    this.#checkedEventsIndex = Math.max(this.#checkedEventsIndex, ...newEvents.map(({ index }) => index))

    const lastGrantIndexes = new Map<string, number>()
    for (const { index, event } of newEvents as readonly { index: number; event: LockEvent }[]) {
      if (event.type === 'granted') {
        lastGrantIndexes.set(event.session, index)
        const violation = this.#checkTokens(event)
        if (violation !== undefined) return `entry ${index}: ${violation}`
      }

      const hasExpired = event.type === 'session-ended' && event.reason === 'expired'
      if (hasExpired && lastGrantIndexes.get(event.session) === index) {
        return `entry ${index}: session '${event.session}' expired and was granted a request in the same entry`
      }
    }
    return undefined
  }

  /** Checks that the tokens of a lock only grow, except when an owner reenters it. */
  #checkTokens({ session, id, tokens }: Granted): string | undefined {
    const { wants = [], reentrant = false } = this.#clients.requests.get(requestKey(session, id)) ?? {}

    for (const [index, { lock }] of wants.entries()) {
      const token = tokens[index] as number
      const highest = this.#highestTokens.get(lock) ?? 0
      if (token > highest) {
        this.#highestTokens.set(lock, token)
      } else if (!reentrant) {
        return `'${lock}' got token ${token} after ${highest}`
      }
    }
    return undefined
  }

  #checkState({ index, state, nowMs }: SimulatedReplica<ReadonlyLockState>): string | undefined {
    if (index <= this.#checkedStateIndex) return undefined
    this.#checkedStateIndex = index

    const gapMs = nowMs - (this.#checkedStateMs ?? nowMs)
    if (gapMs >= stallMsMin) this.#stallEndMs = nowMs
    this.#checkedStateMs = nowMs

    // A session may survive one more entry, because an entry that switches versions fires no timers.
    const mayBePostponed = nowMs - gapMs < this.#stallEndMs + ttlMs + leaseMarginMs
    const lateMsMax = mayBePostponed ? Number.POSITIVE_INFINITY : leaseMarginMs + gapMs
    assertInvariants(state, `entry ${index}`, nowMs, lateMsMax)

    const requests = [...state.requests].map(([, request]) => request as Request)
    this.#firstSeenAt = new Map(
      requests.map(({ sequence }) => [sequence, this.#firstSeenAt.get(sequence) ?? index] as const),
    )
    return this.#checkFairness(requests)
  }

  /**
   * Checks that no request overtook an earlier one for the same lock. Reentrant requests may, because their
   * owner already held the lock.
   */
  #checkFairness(requests: readonly Request[]): string | undefined {
    const firstSeenAt = ({ sequence }: Request): number => this.#firstSeenAt.get(sequence) as number
    const waiters = requests.filter(({ tokens }) => tokens === null)
    const holders = requests.filter(({ tokens, isReentrant }) => tokens !== null && !isReentrant)

    for (const waiter of waiters) {
      for (const holder of holders) {
        if (firstSeenAt(holder) <= firstSeenAt(waiter)) continue

        const contested = holder.wants.find(({ lock }) => waiter.wants.some((want) => want.lock === lock))
        if (contested !== undefined) {
          return `entry ${this.#checkedStateIndex}: ${nameOf(holder)} holds '${contested.lock}', but ${nameOf(waiter)} has waited longer`
        }
      }
    }
    return undefined
  }
}

const nameOf = ({ session, id }: Request): string => `${session}/${id}`
