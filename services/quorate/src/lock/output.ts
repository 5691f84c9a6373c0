// Locks and leaders as text.

import type { LockInfo, RequestInfo } from '@quorate/client'
import { plain } from '@quorate/server/internal/command-line'
import { brief } from '../text.ts'

/** Describes a lock in one line, such as `backup: held by ann:9f0c (token 17); 2 waiting`. */
export function lineOf(view: LockInfo): string {
  const { lock, waiting, delayedUntilMs } = view
  // `delayedUntilMs` is cluster time. It is not printed, because it can differ from the time of day.
  const delay = delayedUntilMs === 0 ? [] : ['blocked for a while, because a holder lost its session']
  const waits = waiting === 0 ? [] : [`${waiting} waiting`]
  return plain(`${lock}: ${[heldBy(view), ...delay, ...waits].join('; ')}`)
}

/** Describes the holders of a lock. Returns `null` if there are none. */
export function holdersText({ holders }: LockInfo): string | null {
  const [first] = holders
  if (first === undefined) return null
  const others = holders.length - 1
  const more = others === 0 ? '' : ` and ${others} more`
  return plain(`held by ${brief(first.value ?? first.application ?? first.session)}${more}`)
}

/** Describes a lock with all its holders, waiters and values. */
export function detailsOf(view: LockInfo): string {
  return [
    lineOf(view),
    ...view.holders.map((holder) => `  holder  ${requestText(holder)}`),
    ...view.waiters.map((waiter) => `  waiter  ${requestText(waiter)}`),
    ...Object.entries(view.values).map(([name, value]) => `  value   ${name} = ${JSON.stringify(value)}`),
  ]
    .map(plain)
    .join('\n')
}

export const leaderText = (leader: RequestInfo | null): string =>
  leader === null
    ? 'no leader'
    : plain(`leader: ${leader.session} (token ${leader.token})${valueText(leader)}`)

function heldBy({ holders, permits, used, sharers, delayedUntilMs }: LockInfo): string {
  const [first] = holders
  if (first === undefined) return delayedUntilMs === 0 ? 'free' : 'held by nobody'
  if (permits > 0) return `${used} of ${permits} permits in use`
  if (sharers > 1) return `shared by ${sharers} holders`
  const name = first.value ?? first.application
  const value = name === null ? '' : `: ${brief(name)}`
  return `${first.mode === 'shared' ? 'shared' : 'held'} by ${first.session} (token ${first.token})${value}`
}

function requestText({ session, owner, id, mode, count, token, value, application }: RequestInfo): string {
  const how = mode === 'permits' ? `${count} permit${count === 1 ? '' : 's'}` : mode
  const who = owner === '' || owner === id ? session : `${session}, for ${owner}`
  return `${who} (${how}${token === null ? '' : `, token ${token}`})${valueText({ value: value ?? application })}`
}

const valueText = ({ value }: Pick<RequestInfo, 'value'>): string => (value === null ? '' : `: ${value}`)
