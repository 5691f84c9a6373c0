// Lets holders publish strings for others to read. There are two kinds: a request's value, such as a leader's
// address, disappears when its locks are released, whereas a named value belongs to a lock and stays until a
// holder deletes it.

import { advanceGeneration, type RequestName, requireSession } from './acquire.ts'
import { charge, checkBytes, estimateRequestBytes, estimateValueBytes } from './budgets.ts'
import type { LockContext } from './events.ts'
import { checkName, checkValue, idLengthMax, reject } from './rejections.ts'
import { type NamedValue, type Request, requestKey, type SessionRecord, valueKey } from './state.ts'
import { type Draft, lockOf, storeLock } from './tables.ts'

const valuesPerLockMax = 16

export interface ProclaimInput extends RequestName {
  readonly value: string | null
}

/** Changes the value of a request that holds its locks. */
export function proclaim(state: Draft, input: ProclaimInput, ctx: LockContext): void {
  const previous = requireHold(state, input, ctx)
  checkValue(input.value)

  const request = { ...previous, value: input.value }
  request.bytes = estimateRequestBytes(request)

  const { client } = state.sessions.get(input.session) as SessionRecord
  const addedBytes = request.bytes - previous.bytes
  checkBytes(state, client, addedBytes, ctx)
  charge(state, client, addedBytes)
  state.requests.set(requestKey(input.session, input.id), request)

  // Storing the unchanged records gives them a new revision, which notifies the locks' watchers.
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

  // Delete the old value first, so that it does not count against the limits for its replacement.
  deleteValue(state, lock, name)
  if (value !== null) {
    const { client } = state.sessions.get(input.session) as SessionRecord
    insertValue(state, lock, name, { client, value }, ctx)
  }
}

function insertValue(
  state: Draft,
  lock: string,
  name: string,
  namedValue: NamedValue,
  ctx: LockContext,
): void {
  const record = lockOf(state, lock)
  if (record.values >= valuesPerLockMax) {
    reject('too-many-values', `'${lock}' already has ${valuesPerLockMax} values: delete one first`)
  }

  const key = valueKey(lock, name)
  const bytes = estimateValueBytes(key, namedValue)
  checkBytes(state, namedValue.client, bytes, ctx)
  charge(state, namedValue.client, bytes)

  state.values.set(key, namedValue)
  storeLock(state, lock, { ...record, values: record.values + 1 })
}

function deleteValue(state: Draft, lock: string, name: string): void {
  const key = valueKey(lock, name)
  const namedValue = state.values.get(key)
  if (namedValue === undefined) return

  charge(state, namedValue.client, -estimateValueBytes(key, namedValue))
  state.values.delete(key)

  const record = lockOf(state, lock)
  storeLock(state, lock, { ...record, values: record.values - 1 })
}

/**
 * Returns the granted request that a command refers to, and advances the session's generation.
 *
 * @throws {Rejection} `session-ended`, `superseded` or `not-holder`
 */
function requireHold(state: Draft, name: RequestName, ctx: LockContext): Request {
  const { session, id } = name
  requireSession(state, session, ctx)
  advanceGeneration(state, name)

  const request = state.requests.get(requestKey(session, id))
  if (request === undefined || request.tokens === null) {
    return reject('not-holder', 'The request holds no locks, or has lost them')
  }
  return request
}
