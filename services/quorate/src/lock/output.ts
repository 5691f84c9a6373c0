// Formats locks and election leaders for the terminal. A request is a session's claim on a lock, which is
// either holding the lock or waiting for it.

import type { LockInfo, RequestInfo } from '@quorate/client'
import { plain } from '@quorate/server/internal/command-line'
import { abbreviate, formatCount } from '../text.ts'

/** Describes a lock in one line, such as `backup: held by ann:9f0c (token 17); 2 waiting`. */
export function formatLockSummary(info: LockInfo): string {
  const parts = [describeOccupancy(info)]

  // We do not print `delayedUntilMs` because it is cluster time, which can differ from the wall clock.
  if (info.delayedUntilMs !== 0) parts.push('blocked for a while, because a holder lost its session')
  if (info.waiting > 0) parts.push(`${info.waiting} waiting`)

  return plain(`${info.lock}: ${parts.join('; ')}`)
}

/** Describes a lock with all its holders, waiters and values. */
export function formatLockDetails(info: LockInfo): string {
  const lines = [formatLockSummary(info)]

  // Nodes of 0.2.0 do not send this field.
  const { highestToken = null } = info
  if (highestToken !== null && !info.holders.some(({ token }) => token === highestToken)) {
    lines.push(`  latest  token ${highestToken}, of a holder that is not listed`)
  }

  for (const holder of info.holders) lines.push(`  holder  ${describeRequest(holder)}`)
  for (const waiter of info.waiters) lines.push(`  waiter  ${describeRequest(waiter)}`)
  for (const [name, value] of Object.entries(info.values)) {
    lines.push(`  value   ${name} = ${JSON.stringify(value)}`)
  }

  return lines.map(plain).join('\n')
}

/** Names a lock's holders, as in `held by pg_dump and 2 more`. Returns `null` if there are none. */
export function describeHolders({ holders }: LockInfo): string | null {
  const [first] = holders
  if (first === undefined) return null

  const name = abbreviate(labelOf(first) ?? first.session)
  if (holders.length === 1) return `held by ${name}`
  return `held by ${name} and ${holders.length - 1} more`
}

export function formatLeader(leader: RequestInfo | null): string {
  if (leader === null) return 'no leader'
  return plain(appendLabel(`leader: ${leader.session} (token ${leader.token})`, leader.value))
}

function describeOccupancy({ holders, permits, used, sharers, delayedUntilMs }: LockInfo): string {
  const [holder] = holders
  if (holder === undefined) return delayedUntilMs === 0 ? 'free' : 'held by nobody'
  if (permits > 0) return `${used} of ${permits} permits in use`
  if (sharers > 1) return `shared by ${sharers} holders`

  const verb = holder.mode === 'shared' ? 'shared' : 'held'
  const label = labelOf(holder)
  return appendLabel(`${verb} by ${holder.session} (token ${holder.token})`, label && abbreviate(label))
}

/** Describes a holder or a waiter, as in `ann:9f0c (2 permits, token 17): pg_dump`. */
function describeRequest(request: RequestInfo): string {
  const details = [describeMode(request)]
  if (request.token !== null) details.push(`token ${request.token}`)

  return appendLabel(`${describeRequester(request)} (${details.join(', ')})`, labelOf(request))
}

function describeMode({ mode, count }: RequestInfo): string {
  return mode === 'permits' ? formatCount(count, 'permit') : mode
}

function describeRequester({ session, owner, id }: RequestInfo): string {
  const hasNamedOwner = owner !== '' && owner !== id
  return hasNamedOwner ? `${session}, for ${owner}` : session
}

/** Returns the string by which people can best recognize a request, if it has one. */
function labelOf({ value, application }: RequestInfo): string | null {
  return value ?? application
}

function appendLabel(description: string, label: string | null): string {
  return label === null ? description : `${description}: ${label}`
}
