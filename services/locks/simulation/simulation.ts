// The lock service on simulated replicas, with crashes, partitions and lost disks. Clients do not always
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
 * Runs are small, so that many can be played. Bugs depend on the order of commands, not on the size of the
 * group.
 */
const scale = { nodes: 3, learners: 0, steps: 200 }

export default function play(seeds: { readonly seed: number; readonly seeds: number }): SimulationResult {
  let clients = new Clients()
  let witness = new Witness(clients)
  return simulate(locks, {
    ...seeds,
    ...scale,
    beforeRun() {
      clients = new Clients()
      witness = new Witness(clients)
    },
    client: (client) => clients.act(client),
    invariant: (replicas) => witness.look(replicas),
  })
}

type ClientOf<M> = M extends Machine<infer State, infer Commands> ? SimulatedClient<State, Commands> : never
type Client = ClientOf<typeof locks>
type Random = Client['random']

const sessions = ['a', 'b', 'c', 'd']
const names = ['semaphore', 'x', 'y']
const waitingMax = 24
/** Maximum number of random commands that a client submits concurrently. */
const atOnceMax = 12
/** Sessions must expire soon, because a run lasts only about a second. */
const ttlMs = 150
const quick = { ...defaultSettings, ttlMsMin: ttlMs }
/** Clients release or resend only this many of the latest requests. */
const latestMax = 12

/** Clients of the simulated service. They use few sessions and few locks, so that they compete for them. */
class Clients {
  /** Every request so far, by `requestKey`. */
  readonly asked = new Map<string, AcquireInput>()
  #latest: AcquireInput[] = []
  #hasBegun = false

  act(client: Client): void {
    if (client.waiting > waitingMax) return
    if (!this.#hasBegun) this.#begin(client)
    for (let count = client.random.below(atOnceMax); count >= 0; count--) this.#actOnce(client)
  }

  #begin({ submit }: Client): void {
    this.#hasBegun = true
    submit('$settings', quick)
    for (const id of sessions) submit('openSession', { id, client: 'all', ttlMs, lockDelayMs: 0 })
  }

  #actOnce({ submit, random }: Client): void {
    const session = random.pick(sessions)
    const chance = random.below(40)
    if (chance < 8) {
      submit('openSession', { id: session, client: 'all', ttlMs, lockDelayMs: random.pick([0, 50]) })
    } else if (chance < 12) submit('keepAlive', [session])
    else if (chance < 13) submit('closeSession', session)
    else if (chance < 14) submit('forceRelease', { lock: random.pick(names), by: 'operator' })
    else if (chance < 15) submit('pause', { paused: random.oneIn(4), by: 'operator' })
    else if (chance < 17 && this.#latest.length > 0) submit('acquire', random.pick(this.#latest))
    else if (chance < 27 && this.#latest.length > 0) submit('release', random.pick(this.#latest))
    else submit('acquire', this.#ask(session, random))
  }

  /** Returns a new request with a new id, as the service requires. */
  #ask(session: string, random: Random): AcquireInput {
    const wanted = random.oneIn(4) ? names : [random.pick(names)]
    const input: AcquireInput = {
      session,
      id: `${this.asked.size}`,
      owner: random.pick(['', 'other']),
      value: null,
      wants: wanted.map((lock) => wantOf(random, lock)),
      waitMs: random.pick([null, null, 0, 50]),
      reentrant: random.oneIn(3),
      detectDeadlock: true,
    }
    this.asked.set(requestKey(session, input.id), input)
    this.#latest = [...this.#latest, input].slice(-latestMax)
    return input
  }
}

function wantOf(random: Random, lock: string): Want {
  if (lock === 'semaphore') return { mode: 'permits', lock, count: 1 + random.below(2), of: 3 }
  return { mode: random.oneIn(3) ? 'shared' : 'exclusive', lock }
}

type Granted = Extract<LockEvent, { type: 'granted' }>

/**
 * Checks the invariants of a simulated run. Some invariants compare two moments, so the witness remembers
 * what it has seen. All replicas apply the same log, so each entry is checked only once, on the first replica
 * that shows it.
 */
class Witness {
  readonly #clients: Clients
  /** Index of the last entry whose state was checked. */
  #seen = 0
  /** Index of the last entry whose events were checked. */
  #heard = 0
  /** Highest token of each lock. */
  readonly #tokens = new Map<string, number>()
  /** Index of the entry at which each request was first seen. */
  #since = new Map<Request['sequence'], number>()

  constructor(clients: Clients) {
    this.#clients = clients
  }

  /** Checks all replicas. Returns what is wrong, or `undefined`. */
  look(replicas: readonly SimulatedReplica<ReadonlyLockState>[]): string | undefined {
    for (const replica of replicas) {
      const violation = this.#hear(replica) ?? this.#lookAt(replica)
      if (violation !== undefined) return violation
    }
    return undefined
  }

  #hear({ events }: SimulatedReplica<ReadonlyLockState>): string | undefined {
    const news = events.filter(({ index }) => index > this.#heard)
    this.#heard = Math.max(this.#heard, ...news.map(({ index }) => index))
    const granted = new Map<string, number>()
    for (const { index, event } of news as readonly { index: number; event: LockEvent }[]) {
      if (event.type === 'granted') {
        granted.set(event.session, index)
        const violation = this.#checkTokens(event)
        if (violation !== undefined) return `entry ${index}: ${violation}`
      }
      const hasExpired = event.type === 'session-ended' && event.reason === 'expired'
      if (hasExpired && granted.get(event.session) === index) {
        return `entry ${index}: session '${event.session}' expired and was granted a request in the same entry`
      }
    }
    return undefined
  }

  /** Checks that the tokens of a lock only grow, except when an owner reenters it. */
  #checkTokens({ session, id, tokens }: Granted): string | undefined {
    const { wants = [], reentrant = false } = this.#clients.asked.get(requestKey(session, id)) ?? {}
    for (const [place, { lock }] of wants.entries()) {
      const token = tokens[place] as number
      const last = this.#tokens.get(lock) ?? 0
      if (token > last) this.#tokens.set(lock, token)
      else if (!reentrant) return `'${lock}' got token ${token} after ${last}`
    }
    return undefined
  }

  #lookAt({ index, state, nowMs }: SimulatedReplica<ReadonlyLockState>): string | undefined {
    if (index <= this.#seen) return undefined
    this.#seen = index
    assertInvariants(state, `entry ${index}`, nowMs)
    const requests = [...state.requests].map(([, request]) => request as Request)
    this.#since = new Map(
      requests.map(({ sequence }) => [sequence, this.#since.get(sequence) ?? index] as const),
    )
    return this.#overtaken(requests)
  }

  /**
   * Checks that no request overtook an earlier one for the same lock. Reentrant requests may, because their
   * owner already held the lock.
   */
  #overtaken(requests: readonly Request[]): string | undefined {
    const since = ({ sequence }: Request): number => this.#since.get(sequence) as number
    for (const waiting of requests.filter(({ tokens }) => tokens === null)) {
      for (const holder of requests.filter(({ tokens, isReentrant }) => tokens !== null && !isReentrant)) {
        for (const { lock } of holder.wants) {
          if (since(waiting) < since(holder) && waiting.wants.some((want) => want.lock === lock)) {
            return `entry ${this.#seen}: ${nameOf(holder)} holds '${lock}', but ${nameOf(waiting)} has waited longer`
          }
        }
      }
    }
    return undefined
  }
}

const nameOf = ({ session, id }: Request): string => `${session}/${id}`
