// The Locks tab: locks, their holders and queues. Its second list, client sessions, is in sessions.tsx.

import type { LockInfo, RequestInfo } from '@quorate/client'
import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import { isRestricted, maySeeSession, toWallClock } from '../../group/group.ts'
import { leaseRefreshKey, useQuery, useWatchRefreshKey } from '../../group/hooks.ts'
import { linkToSubject, navigate, route, subject } from '../../shared/address.ts'
import {
  ConfirmDialog,
  EmptyState,
  ErrorMessage,
  ListSwitcher,
  RoleButton,
  SearchField,
  SplitView,
} from '../../shared/components.tsx'
import { useRetainedState } from '../../shared/drafts.tsx'
import { formatNumber } from '../../shared/format.ts'
import { PagedRows } from '../../shared/paged-rows.tsx'
import { ElapsedTime, RelativeTime } from '../../shared/times.tsx'
import { SessionList, SessionView } from './sessions.tsx'

const listTitles = { locks: 'Locks', sessions: 'Sessions' } as const

export function Locks(): JSX.Element {
  const kind = route.value[0] === 'sessions' ? 'sessions' : 'locks'
  const name = subject.value
  const watchKey = useWatchRefreshKey(({ locks }) => locks.live.changes, {})

  // The stream does not report session renewals, so sessions are also polled.
  const refreshKey = kind === 'sessions' ? watchKey + leaseRefreshKey.value : watchKey
  const [prefix, setPrefix] = useRetainedState('lock search', '')

  // Users who are restricted to prefixes can view their own sessions, but cannot list sessions.
  const listKind = isRestricted.value ? 'locks' : kind
  const List = listKind === 'locks' ? LockList : SessionList
  const Details = kind === 'locks' ? LockDetails : SessionView

  return (
    <SplitView
      back={`#/${listKind}`}
      list={
        <>
          <div class="tools">
            {!isRestricted.value && <ListSwitcher titles={listTitles} current={kind} />}
            <SearchField
              label={`${listTitles[listKind]} that start with`}
              hint="Starts with …"
              text={prefix}
              onInput={setPrefix}
            />
          </div>
          <List prefix={prefix} refreshKey={refreshKey} />
        </>
      }
      details={name === '' ? null : <Details key={name} name={name} refreshKey={refreshKey} />}
    />
  )
}

interface ListProps {
  readonly prefix: string

  /** The list is fetched again whenever this value changes. */
  readonly refreshKey: number
}

function LockList({ prefix, refreshKey }: ListProps): JSX.Element {
  return (
    <PagedRows
      label="Locks"
      list="locks"
      query={({ locks }) => locks.query.list}
      input={{ prefix }}
      refreshKey={refreshKey}
      columns={['Lock', 'Held by', 'For', 'Waiting']}
      empty={
        prefix === '' ? (
          <EmptyState title="Nobody holds or waits for a lock" command="quorate lock run backup -- sleep 60">
            A lock appears here while it is in use. To hold one for a minute, run:
          </EmptyState>
        ) : (
          `No lock in use starts with “${prefix}”.`
        )
      }
      keyOf={({ lock }: LockInfo) => lock}
      selected={subject.value}
      onSelect={({ lock }, { byKeyboard }) => navigate(linkToSubject('locks', lock), { replace: byKeyboard })}
    >
      {(lock) => <LockRow lock={lock} />}
    </PagedRows>
  )
}

function LockRow({ lock }: { readonly lock: LockInfo }): JSX.Element {
  const [holder] = lock.holders

  return (
    <span class="locks-row">
      <span class="name" title={lock.lock}>
        {lock.lock}
      </span>
      <span class="name" title={holder && describeHolder(holder)}>
        {summarizeHolders(lock)}
      </span>
      <span>{holder && <ElapsedTime ms={toWallClock(holder.sinceMs)} />}</span>
      <span>{lock.waiting > 0 && <b class="count">{formatNumber(lock.waiting)}</b>}</span>
    </span>
  )
}

function summarizeHolders({ holders, permits, used, sharers, delayedUntilMs }: LockInfo): string {
  if (permits > 0) return `${used} of ${permits} permits`
  if (sharers > 1) return `${formatNumber(sharers)} sharers`

  const [holder] = holders
  if (holder === undefined) return delayedUntilMs > 0 ? 'blocked' : 'nobody'
  return describeHolder(holder)
}

/**
 * A client can claim any application and value, which is why the details also show the session, whose name
 * the nodes assign.
 */
function describeHolder({ application, value, session }: RequestInfo): string {
  const claimedName = [application, value].filter(Boolean).join(': ')
  return claimedName || session
}

function describeRequester({ application, session }: RequestInfo): string {
  return application ?? session
}

interface LockDetailsProps {
  readonly name: string
  readonly refreshKey: number
}

function LockDetails({ name, refreshKey }: LockDetailsProps): JSX.Element {
  const { data: lock, error } = useQuery(({ locks }) => locks.query.get, { lock: name }, refreshKey)
  const [isConfirming, setIsConfirming] = useState(false)
  if (lock === undefined) return <ErrorMessage error={error} />

  return (
    <>
      <header>
        <h2>{name}</h2>
        <RoleButton
          needs="operator"
          class="danger"
          disabled={lock.holders.length === 0}
          onClick={() => setIsConfirming(true)}
        >
          Release …
        </RoleButton>
      </header>
      <ErrorMessage error={error} />
      <p>{describeLock(lock)}</p>
      {lock.delayedUntilMs > 0 && (
        <p class="hint">
          The session of the last holder has ended, but the holder may not have noticed yet. Others can get
          the lock <RelativeTime ms={toWallClock(lock.delayedUntilMs)} />.
        </p>
      )}
      {lock.holders.length > 0 && (
        <RequestList title="Holders" requests={lock.holders} total={lock.sharers || lock.holders.length} />
      )}
      {lock.waiters.length > 0 && <RequestList title="Queue" requests={lock.waiters} total={lock.waiting} />}
      <Values values={lock.values} />
      {isConfirming && <ReleaseDialog lock={lock} onClose={() => setIsConfirming(false)} />}
    </>
  )
}

function describeLock({ permits, used, sharers, holders }: LockInfo): string {
  if (permits > 0) return `A semaphore: ${used} of ${permits} permits are in use.`
  if (holders.length === 0) return 'Nobody holds this lock.'
  return sharers > 0 ? 'Shared: several may hold it at a time.' : 'Exclusive: one holds it at a time.'
}

interface RequestListProps {
  readonly title: string
  readonly requests: readonly RequestInfo[]
  readonly total: number
}

function RequestList({ title, requests, total }: RequestListProps): JSX.Element {
  return (
    <>
      <h3>
        {title} <span class="now">{formatNumber(total)}</span>
      </h3>
      <ol class="requests">
        {requests.map((request) => (
          <RequestItem key={`${request.session} ${request.id}`} request={request} />
        ))}
      </ol>
    </>
  )
}

function RequestItem({ request }: { readonly request: RequestInfo }): JSX.Element {
  const requester = describeRequester(request)

  return (
    <li>
      {maySeeSession(request.session) ? (
        <a href={linkToSubject('sessions', request.session)}>{requester}</a>
      ) : (
        <span>{requester}</span>
      )}
      {request.mode === 'permits' && (
        <span class="tag">{request.count === 1 ? '1 permit' : `${request.count} permits`}</span>
      )}
      {request.mode === 'shared' && <span class="tag">shared</span>}
      <span class="time">
        <ElapsedTime ms={toWallClock(request.sinceMs)} />
      </span>
      {request.value !== null && <span class="says">{request.value}</span>}
      <small>
        {request.application !== null && `session ${request.session}, `}request {request.id}
        {request.owner !== '' && `, task ${request.owner}`}
        {request.token !== null && `, token ${request.token}`}
      </small>
    </li>
  )
}

function Values({ values }: Pick<LockInfo, 'values'>): JSX.Element | null {
  const entries = Object.entries(values)
  if (entries.length === 0) return null

  return (
    <>
      <h3>Values</h3>
      <dl class="facts">
        {entries.flatMap(([name, value]) => [<dt key={name}>{name}</dt>, <dd key={`${name}=`}>{value}</dd>])}
      </dl>
    </>
  )
}

function describeQueue([first]: readonly RequestInfo[]): string {
  if (first === undefined) return 'Nobody waits for the lock at present.'
  return `${describeRequester(first)} is first in the queue. If it asked for other locks too, it waits until they are all free.`
}

function ReleaseDialog({ lock, onClose }: { readonly lock: LockInfo; onClose(): void }): JSX.Element {
  const { lock: name, holders, waiters } = lock
  const soleHolder = holders.length === 1 ? holders[0] : undefined
  const whoLoses = soleHolder ? `${describeRequester(soleHolder)} loses` : 'All holders lose'

  // Nodes of 0.2.0 do not send the highest token.
  const token = lock.highestToken ?? Math.max(...holders.map((holder) => holder.token ?? 0))

  return (
    <ConfirmDialog
      title={`Release “${name}”?`}
      action="Release the lock"
      command={({ locks }) => locks.submit.forceRelease({ lock: name, token })}
      successNotice={`Released ${name}.`}
      onClose={onClose}
    >
      <p>{whoLoses} this lock immediately, and all locks that were requested together with it.</p>
      <p>
        A holder's application continues as if it still had the lock, unless it checks.{' '}
        {describeQueue(waiters)}
      </p>
    </ConfirmDialog>
  )
}
