// Holders can publish values: strings for others to read. The value of a request is deleted when its locks
// are released. A named value belongs to a lock, and stays until a holder of the lock deletes it.

import { checkGeneration, checkSession, type RequestName } from './acquire.ts'
import { bytesOfRequest, bytesOfValue, charge, checkBytes } from './budgets.ts'
import type { LockContext } from './events.ts'
import { checkName, checkValue, idLengthMax, reject } from './rejections.ts'
import { type NamedValue, type Request, requestKey, type Session, valueKey } from './state.ts'
import { type Draft, lockOf, storeLock } from './tables.ts'

const valuesMax = 16

export interface ProclaimInput extends RequestName {
  readonly value: string | null
}

/** Changes the value of a request that holds its locks. */
export function proclaim(state: Draft, input: ProclaimInput, ctx: LockContext): void {
  const before = requireHold(state, input, ctx)
  checkValue(input.value)
  const request = { ...before, value: input.value }
  const { client } = state.sessions.get(input.session) as Session
  request.bytes = bytesOfRequest(request)
  const more = request.bytes - before.bytes
  checkBytes(state, client, more, ctx)
  charge(state, client, more)
  state.requests.set(requestKey(input.session, input.id), request)
  for (const { lock } of request.wants) storeLock(state, lock, lockOf(state, lock))
}

export interface SetValueInput extends ProclaimInput {
  readonly lock: string
  readonly name: string
}

/** Sets a named value of a lock that the request holds; `null` deletes it. */
export function setValue(state: Draft, input: SetValueInput, ctx: LockContext): void {
  const { lock, name, value } = input
  const request = requireHold(state, input, ctx)
  if (!request.wants.some((want) => want.lock === lock)) {
    reject('not-holder', `The request does not hold '${lock}'`)
  }
  checkName('name', name, idLengthMax)
  checkValue(value)
  forgetValue(state, lock, name)
  if (value !== null) {
    const { client } = state.sessions.get(input.session) as Session
    putValue(state, lock, name, { client, value }, ctx)
  }
}

function putValue(state: Draft, lock: string, name: string, named: NamedValue, ctx: LockContext): void {
  const record = lockOf(state, lock)
  if (record.values >= valuesMax) {
    reject('too-many-values', `'${lock}' already has ${valuesMax} values: delete one first`)
  }
  const key = valueKey(lock, name)
  const bytes = bytesOfValue(key, named)
  checkBytes(state, named.client, bytes, ctx)
  charge(state, named.client, bytes)
  state.values.set(key, named)
  storeLock(state, lock, { ...record, values: record.values + 1 })
}

function forgetValue(state: Draft, lock: string, name: string): void {
  const key = valueKey(lock, name)
  const named = state.values.get(key)
  if (named === undefined) return
  charge(state, named.client, -bytesOfValue(key, named))
  state.values.delete(key)
  const record = lockOf(state, lock)
  storeLock(state, lock, { ...record, values: record.values - 1 })
}

function requireHold(state: Draft, name: ProclaimInput, ctx: LockContext): Request {
  const { session, id } = name
  checkSession(state, session, ctx)
  checkGeneration(state, name)
  const request = state.requests.get(requestKey(session, id))
  if (request === undefined || request.tokens === null) {
    return reject('not-holder', 'The request holds no locks, or has lost them')
  }
  return request
}
