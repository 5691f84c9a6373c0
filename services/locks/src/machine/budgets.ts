// Two budgets keep clients from harming the whole group.
//
// Memory: the service estimates how many bytes each client uses on every node. There is a limit for each client, and
// one for all together. Otherwise one client could crash all nodes, or leave no room for others.
//
// Work: every replica waits while a log entry is applied, so the work of one entry is limited. Timers continue the rest
// in later entries.

import type { Config } from './config.ts'
import type { LockContext } from './events.ts'
import { reject } from './rejections.ts'
import type { Client, Effort, Request, Session } from './state.ts'
import type { Draft } from './tables.ts'

/** Measured memory of a table entry: the objects in it, and its share of the tree that stores the table. */
const entryBytes = 300

/** V8 stores strings with characters outside Latin-1 in two bytes per character. */
const textBytes = (...strings: readonly string[]): number =>
  2 * strings.reduce((length, text) => length + text.length, 0)

/** Returns the bytes of a named entry, such as a session, with its timer and the references to it. */
export const bytesOfName = (...names: readonly string[]): number => 3 * (entryBytes + textBytes(...names))

export const bytesOfSession = (
  id: string,
  { client, application }: Pick<Session, 'client' | 'application'>,
): number => bytesOfName(id, client) + textBytes(application ?? '')

export const bytesOfValue = (place: string, value: string): number => bytesOfName(place) + textBytes(value)

/** Returns the bytes of a request, waiting or granted, with its entries in the queues or among the holders. */
export function bytesOfRequest({ session, id, owner, value, wants }: Request): number {
  const name = textBytes(session, id, owner)
  const locks = wants.reduce((sum, { lock }) => sum + 3 * entryBytes + 3 * textBytes(lock) + 2 * name, 0)
  return 3 * entryBytes + 4 * name + textBytes(value ?? '') + locks
}

const nobody: Client = { sessions: 0, bytes: 0 }

export const clientOf = ({ clients }: Pick<Draft, 'clients'>, name: string): Client =>
  clients.get(name) ?? nobody

/** Adds to what a client uses, or subtracts if the numbers are negative. */
export function charge(state: Draft, name: string, bytes: number, sessions = 0): void {
  const before = clientOf(state, name)
  const client = { sessions: before.sessions + sessions, bytes: before.bytes + bytes }
  if (client.sessions + client.bytes > 0) state.clients.set(name, client)
  else state.clients.delete(name)
  state.bytes += bytes
}

/** @throws {Rejection} `too-many-bytes`: the client, or all clients together, would exceed their limit */
export function checkBytes(state: Draft, name: string, more: number): void {
  const { bytesMax, bytesPerClientMax }: Config = state.config
  if (more <= 0) return
  if (clientOf(state, name).bytes + more > bytesPerClientMax)
    reject(
      'too-many-bytes',
      `'${name}' has used up its ${bytesPerClientMax} bytes (bytesPerClientMax): release some locks first`,
    )
  if (state.bytes + more > bytesMax)
    reject(
      'too-many-bytes',
      `All clients together have used up the service's ${bytesMax} bytes (bytesMax): try again later`,
    )
}

const workMax = {
  /** Work to check, grant or remove requests: one unit per lock. */
  served: 1_000,
  /** Requests and locks that deadlock searches look at. */
  searched: 20_000,
}

type Kind = keyof typeof workMax

const workOf = ({ work }: Draft, { index }: LockContext): Effort =>
  work.index === index ? work : { index, served: 0, searched: 0 }

/** Returns whether this entry may still do `more` units of work. */
export const hasBudget = (state: Draft, ctx: LockContext, kind: Kind, more = 1): boolean =>
  workOf(state, ctx)[kind] + more <= workMax[kind]

/**
 * Adds to the work of this entry. Changes the object `state.work` instead of replacing it. Commands share an immer
 * draft until one of them puts a new object into the state. The next command then needs a new draft, which is slow.
 */
export function countWork(state: Draft, ctx: LockContext, kind: Kind, done: number): void {
  Object.assign(state.work, workOf(state, ctx))
  state.work[kind] += done
}
