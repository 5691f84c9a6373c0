// Barriers and countdowns. A barrier opens when a given number of parties has arrived. These parties wait for each
// other. A countdown opens when a given number of parties has counted down, or when a client opens it. Its parties need
// not wait, and others can wait for them.

import { checkGeneration, checkRequests, checkSession, type RequestName } from './acquire.ts'
import { bytesOfCountdown, bytesOfName, charge, checkBytes } from './budgets.ts'
import type { LockContext } from './events.ts'
import { isExpired } from './grant.ts'
import { checkName, idLengthMax, reject } from './rejections.ts'
import { type Arrival, type Barrier, type Countdown, type ReadonlyLockState, requestKey } from './state.ts'
import { countRequests, type Draft } from './tables.ts'

const partiesMax = 10_000
/** Highest count of a countdown. Each `countDown` writes the list of all parties, so long lists would be slow. */
const countMax = 1_000

export interface ArriveInput extends RequestName {
  readonly barrier: string
  /** Number of arrivals that opens the barrier. All parties must give the same number. */
  readonly parties: number
}

export interface ArrivalStatus {
  readonly isOpen: boolean
}

/** Arrives at a barrier. Repeating the command tells whether the barrier has opened since. */
export function arrive(state: Draft, input: ArriveInput, ctx: LockContext): ArrivalStatus {
  const session = checkSession(state, input.session, ctx)
  checkGeneration(state, input)
  checkArrival(input)
  const key = requestKey(input.session, input.id)
  const before = state.arrivals.get(key)
  if (before !== undefined) return { isOpen: isOpen(state, before) }
  const bytes = bytesOfName(key, input.barrier)
  checkRequests(state, session, 1, bytes)
  const barrier = barrierFor(state, input)
  countRequests(state, input.session, 1, bytes)
  state.arrivals.set(key, { barrier: input.barrier, opened: barrier.opened })
  const arrived = barrier.arrived + 1
  const isLast = arrived === barrier.parties
  state.barriers.set(input.barrier, {
    parties: barrier.parties,
    present: barrier.present + 1,
    ...(isLast ? { arrived: 0, opened: barrier.opened + 1 } : { arrived, opened: barrier.opened }),
  })
  if (isLast) ctx.emit({ type: 'barrier-opened', barrier: input.barrier })
  return { isOpen: isLast }
}

/** Ends an arrival. If the barrier has not opened yet, it needs another party instead. */
export function leave(state: Draft, name: RequestName, ctx: LockContext): void {
  if (isExpired(state, name.session, ctx.now)) return
  checkGeneration(state, name)
  removeArrival(state, name.session, requestKey(name.session, name.id))
}

/** Removes an arrival, named by its key, from its barrier. */
export function removeArrival(state: Draft, session: string, key: string): void {
  const arrival = state.arrivals.get(key)
  if (arrival === undefined) return
  const barrier = state.barriers.get(arrival.barrier) as Barrier
  const arrived = isOpen(state, arrival) ? barrier.arrived : barrier.arrived - 1
  state.arrivals.delete(key)
  countRequests(state, session, -1, -bytesOfName(key, arrival.barrier))
  if (barrier.present === 1) state.barriers.delete(arrival.barrier)
  else state.barriers.set(arrival.barrier, { ...barrier, arrived, present: barrier.present - 1 })
}

/** Yields the keys of a session's arrivals. */
export function* arrivalsOf({ arrivals }: Draft, session: string): Iterable<string> {
  for (const [key] of arrivals.prefix(requestKey(session, ''))) yield key
}

export interface BeginCountdownInput {
  readonly countdown: string
  readonly count: number
  /** Client whose memory budget pays for the countdown, with all its parties, until it opens. */
  readonly client: string
}

/** Creates a countdown. If it already exists, `count` must be the same. */
export function beginCountdown(
  state: Draft,
  { countdown, count, client }: BeginCountdownInput,
  { revision: id }: LockContext,
): { readonly left: number } {
  checkName('countdown', countdown)
  checkName('client', client, idLengthMax)
  checkParties('count', count, countMax)
  const before = state.countdowns.get(countdown)
  if (before === undefined) {
    if (state.countdowns.size >= state.config.locksMax)
      reject(
        'too-many-locks',
        `There are already ${state.config.locksMax} countdowns (locksMax): try again later`,
      )
    const bytes = bytesOfCountdown(countdown, count)
    checkBytes(state, client, bytes)
    charge(state, client, bytes)
    state.countdowns.set(countdown, { id, left: count, parties: [], client })
    return { left: count }
  }
  if (before.left + before.parties.length !== count)
    reject(
      'parties-differ',
      `'${countdown}' exists already and counts down from ${before.left + before.parties.length} (got ${count})`,
    )
  return { left: before.left }
}

export interface CountDownInput {
  readonly countdown: string
  readonly party: string
  /** Id of the countdown. If it is given, a late command does not count in the next countdown of the same name. */
  readonly id?: number | undefined
}

/** Counts a party, but only once. A countdown that does not exist counts as open, with 0 parties left. */
export function countDown(
  state: Draft,
  { countdown, party, id }: CountDownInput,
  ctx: LockContext,
): { readonly left: number } {
  checkName('party', party, idLengthMax)
  const before = state.countdowns.get(countdown)
  if (before === undefined || (id ?? before.id) !== before.id) return { left: 0 }
  if (before.parties.includes(party)) return { left: before.left }
  const left = before.left - 1
  if (left === 0) forgetCountdown(state, countdown, before)
  else state.countdowns.set(countdown, { ...before, left, parties: [...before.parties, party] })
  ctx.emit({ type: 'countdown-changed', countdown, left })
  return { left }
}

/** Opens a countdown at once. Does nothing if it does not exist. */
export function openCountdown(state: Draft, countdown: string, ctx: LockContext): void {
  const before = state.countdowns.get(countdown)
  if (before === undefined) return
  forgetCountdown(state, countdown, before)
  ctx.emit({ type: 'countdown-changed', countdown, left: 0 })
}

function forgetCountdown(state: Draft, name: string, { left, parties, client }: Countdown): void {
  charge(state, client, -bytesOfCountdown(name, left + parties.length))
  state.countdowns.delete(name)
}

/** Returns whether the barrier has opened for this arrival; `false` if there is no such arrival. */
export function hasOpened(state: ReadonlyLockState, { session, id }: RequestName): boolean {
  const arrival = state.arrivals.get(requestKey(session, id))
  return arrival !== undefined && isOpen(state, arrival)
}

const isOpen = ({ barriers }: ReadonlyLockState, { barrier, opened }: Arrival): boolean =>
  (barriers.get(barrier) as Barrier).opened > opened

function barrierFor({ barriers, config }: Draft, { barrier: name, parties }: ArriveInput): Barrier {
  const barrier = barriers.get(name)
  if (barrier === undefined) {
    if (barriers.size >= config.locksMax)
      reject('too-many-locks', `There are already ${config.locksMax} barriers (locksMax): try again later`)
    return { parties, arrived: 0, opened: 0, present: 0 }
  }
  if (barrier.parties !== parties)
    reject('parties-differ', `'${name}' opens for ${barrier.parties} parties (got ${parties})`)
  return barrier
}

function checkArrival({ id, barrier, parties }: ArriveInput): void {
  checkName('id', id, idLengthMax)
  checkName('barrier', barrier)
  checkParties('parties', parties, partiesMax)
}

function checkParties(field: string, count: number, most: number): void {
  if (!(Number.isSafeInteger(count) && count >= 1 && count <= most))
    reject('bad-request', `${field} must be a whole number from 1 to ${most} (got ${count})`)
}
