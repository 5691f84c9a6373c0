// The locks with their holders and queues, and the sessions of the clients that hold or wait for them.

import type { LockInfo, RequestInfo, SessionInfo } from '@quorate/client'
import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import { denialOf, isRestricted, leaseNews, maySee, timeOfDay, useNews, useQuery } from '../../group/group.ts'
import { linkToSubject, route, show, subject } from '../../shared/address.ts'
import {
  Confirm,
  Empty,
  ListChoice,
  Moment,
  Problem,
  RoleButton,
  Search,
  Since,
  Split,
} from '../../shared/components.tsx'
import { useKept } from '../../shared/drafts.tsx'
import { number } from '../../shared/format.ts'
import { PagedRows } from '../../shared/paged-rows.tsx'

const kinds = { locks: 'Locks', sessions: 'Sessions' } as const

export function Locks(): JSX.Element {
  const kind = route.value[0] === 'sessions' ? 'sessions' : 'locks'
  const name = subject.value
  const news = useNews(({ locks }) => locks.live.changes, {}) + (kind === 'sessions' ? leaseNews.value : 0)
  const [prefix, setPrefix] = useKept('lock search', '')
  // A user with prefixes can see its own sessions, but cannot list any.
  const listed = isRestricted.value ? 'locks' : kind
  const list =
    listed === 'locks' ? (
      <LockList prefix={prefix} news={news} />
    ) : (
      <SessionList prefix={prefix} news={news} />
    )
  const details =
    kind === 'locks' ? (
      <LockDetails key={name} name={name} news={news} />
    ) : (
      <SessionView key={name} name={name} news={news} />
    )
  return (
    <Split
      back={`#/${listed}`}
      list={
        <>
          <div class="tools">
            {!isRestricted.value && <ListChoice titles={kinds} current={kind} />}
            <Search
              label={`${kinds[listed]} that start with`}
              hint="Starts with …"
              text={prefix}
              onInput={setPrefix}
            />
          </div>
          {list}
        </>
      }
      details={name === '' ? null : details}
    />
  )
}

interface ListProps {
  readonly prefix: string
  /** Grows when something has changed. */
  readonly news: number
}

const LockList = ({ prefix, news }: ListProps): JSX.Element => (
  <PagedRows
    label="Locks"
    list="locks"
    query={({ locks }) => locks.query.list}
    input={{ prefix }}
    news={news}
    columns={['Lock', 'Held by', 'For', 'Waiting']}
    empty={
      prefix === '' ? (
        <Empty title="Nobody holds or waits for a lock" command="quorate lock run backup -- sleep 60">
          A lock appears here while it is in use. To hold one for a minute, run:
        </Empty>
      ) : (
        `No lock in use starts with “${prefix}”.`
      )
    }
    keyOf={({ lock }: LockInfo) => lock}
    selected={subject.value}
    onSelect={({ lock }, byKey) => show(linkToSubject('locks', lock), byKey)}
  >
    {(lock) => <LockRow lock={lock} />}
  </PagedRows>
)

function LockRow({ lock }: { readonly lock: LockInfo }): JSX.Element {
  const [holder] = lock.holders
  return (
    <span class="locks-row">
      <span class="name" title={lock.lock}>
        {lock.lock}
      </span>
      <span class="name" title={holder && nameHolder(holder)}>
        {holderText(lock)}
      </span>
      <span>{holder && <Since ms={timeOfDay(holder.sinceMs)} />}</span>
      <span>{lock.waiting > 0 && <b class="count">{number(lock.waiting)}</b>}</span>
    </span>
  )
}

function holderText({ holders, permits, used, sharers, delayedUntilMs }: LockInfo): string {
  if (permits > 0) return `${used} of ${permits} permits`
  if (sharers > 1) return `${number(sharers)} sharers`
  const [holder] = holders
  if (holder === undefined) return delayedUntilMs > 0 ? 'blocked' : 'nobody'
  return nameHolder(holder)
}

/**
 * A client can state anything as its program and value. So the details also show the session, which the nodes
 * name.
 */
const nameHolder = ({ application, value, session }: RequestInfo): string =>
  [application, value].filter(Boolean).join(': ') || session

function LockDetails({ name, news }: { readonly name: string; readonly news: number }): JSX.Element {
  const { data: lock, error } = useQuery(({ locks }) => locks.query.get, { lock: name }, news)
  const [isAsking, setIsAsking] = useState(false)
  if (lock === undefined) return <Problem error={error} />
  return (
    <>
      <header>
        <h2>{name}</h2>
        <RoleButton
          needs="operator"
          class="danger"
          disabled={lock.holders.length === 0}
          onClick={() => setIsAsking(true)}
        >
          Release …
        </RoleButton>
      </header>
      <Problem error={error} />
      <p>{summaryOf(lock)}</p>
      {lock.delayedUntilMs > 0 && (
        <p class="hint">
          The session of the last holder has ended, but the holder may not have noticed yet. Others can get
          the lock <Moment ms={timeOfDay(lock.delayedUntilMs)} />.
        </p>
      )}
      {lock.holders.length > 0 && (
        <Requests title="Holders" requests={lock.holders} total={lock.sharers || lock.holders.length} />
      )}
      {lock.waiters.length > 0 && <Requests title="Queue" requests={lock.waiters} total={lock.waiting} />}
      <Values values={lock.values} />
      {isAsking && <Release lock={lock} onClose={() => setIsAsking(false)} />}
    </>
  )
}

function summaryOf({ permits, used, sharers, holders }: LockInfo): string {
  if (permits > 0) return `A semaphore: ${used} of ${permits} permits are in use.`
  if (holders.length === 0) return 'Nobody holds this lock.'
  return sharers > 0 ? 'Shared: several may hold it at a time.' : 'Exclusive: one holds it at a time.'
}

function Requests({
  title,
  requests,
  total,
}: {
  readonly title: string
  readonly requests: readonly RequestInfo[]
  readonly total: number
}): JSX.Element {
  return (
    <>
      <h3>
        {title} <span class="now">{number(total)}</span>
      </h3>
      <ol class="requests">
        {requests.map((request) => (
          <li key={`${request.session} ${request.id}`}>
            {maySee(request.session) ? (
              <a href={linkToSubject('sessions', request.session)}>
                {request.application ?? request.session}
              </a>
            ) : (
              <span>{request.application ?? request.session}</span>
            )}
            {request.mode === 'permits' && (
              <span class="tag">{request.count === 1 ? '1 permit' : `${request.count} permits`}</span>
            )}
            {request.mode === 'shared' && <span class="tag">shared</span>}
            <span class="time">
              <Since ms={timeOfDay(request.sinceMs)} />
            </span>
            {request.value !== null && <span class="says">{request.value}</span>}
            <small>
              {request.application !== null && `session ${request.session}, `}request {request.id}
              {request.owner !== '' && `, task ${request.owner}`}
              {request.token !== null && `, token ${request.token}`}
            </small>
          </li>
        ))}
      </ol>
    </>
  )
}

function Values({ values }: Pick<LockInfo, 'values'>): JSX.Element | null {
  const entries = Object.entries(values)
  return entries.length === 0 ? null : (
    <>
      <h3>Values</h3>
      <dl class="facts">
        {entries.flatMap(([name, value]) => [<dt key={name}>{name}</dt>, <dd key={`${name}=`}>{value}</dd>])}
      </dl>
    </>
  )
}

function Release({ lock, onClose }: { readonly lock: LockInfo; onClose(): void }): JSX.Element {
  const { lock: name, holders, waiters } = lock
  const [first] = holders
  const next = waiters[0] && (waiters[0].application ?? waiters[0].session)
  const lose = holders.length === 1 ? `${first?.application ?? first?.session} loses` : 'All holders lose'
  return (
    <Confirm
      title={`Release “${name}”?`}
      action="Release the lock"
      command={({ locks }) => locks.submit.forceRelease({ lock: name })}
      done={`Released ${name}.`}
      onClose={onClose}
    >
      <p>{lose} this lock immediately, and all locks that were requested together with it.</p>
      <p>
        A holder's application continues as if it still had the lock, unless it checks.{' '}
        {next === undefined ? 'Nobody waits for the lock.' : `${next} gets the lock next.`}
      </p>
    </Confirm>
  )
}

function SessionList({ prefix, news }: ListProps): JSX.Element {
  const denial = denialOf('operator')
  if (denial !== null) return <p class="empty">{denial}</p>
  return (
    <PagedRows
      label="Sessions"
      list="sessions"
      query={({ locks }) => locks.query.sessions}
      input={{ prefix }}
      news={news}
      columns={['Session', 'Application', 'Requests', 'Expires']}
      empty={
        prefix === '' ? (
          <Empty title="There are no sessions" command="quorate lock run backup -- sleep 60">
            An application opens a session before it takes a lock. To see one, run:
          </Empty>
        ) : (
          `No session starts with “${prefix}”.`
        )
      }
      keyOf={({ session }: SessionInfo) => session}
      selected={subject.value}
      onSelect={({ session }, byKey) => show(linkToSubject('sessions', session), byKey)}
    >
      {({ session, application, requests, expiresAtMs }) => (
        <span class="sessions-row">
          <span class="name">{session}</span>
          <span class="name">{application}</span>
          <span>{number(requests)}</span>
          <Moment ms={timeOfDay(expiresAtMs)} />
        </span>
      )}
    </PagedRows>
  )
}

function SessionView({ name, news }: { readonly name: string; readonly news: number }): JSX.Element {
  const { data, error } = useQuery(({ locks }) => locks.query.session, { session: name }, news)
  const [isAsking, setIsAsking] = useState(false)
  return (
    <>
      <header>
        <h2>{name}</h2>
        {!isRestricted.value && (
          <RoleButton
            needs="operator"
            class="danger"
            disabled={data === undefined}
            onClick={() => setIsAsking(true)}
          >
            Close …
          </RoleButton>
        )}
      </header>
      <Problem error={error} />
      {data && (
        <>
          {data.application !== null && <p>Opened by {data.application}.</p>}
          <p>
            Expires <Moment ms={timeOfDay(data.expiresAtMs)} /> unless its client ({data.client}) renews it.
          </p>
          <h3>
            Requests for locks <span class="now">{number(data.requestList.length)}</span>
          </h3>
          <ol class="requests">
            {data.requestList.map(({ id, value, wants, tokens }) => (
              <li key={id}>
                {wants.map(({ lock, mode }) => (
                  <span key={lock}>
                    <a href={linkToSubject('locks', lock)}>{lock}</a> <span class="tag">{mode}</span>
                  </span>
                ))}
                <span class="time">{tokens === null ? 'waits' : 'holds'}</span>
                {value !== null && <span class="says">{value}</span>}
                <small>request {id}</small>
              </li>
            ))}
          </ol>
        </>
      )}
      {isAsking && data && (
        <Confirm
          title={`Close the session “${name}”?`}
          action="Close the session"
          command={({ locks }) => locks.submit.endSession({ session: name })}
          done={`Closed ${name}.`}
          onClose={() => setIsAsking(false)}
        >
          <p>{data.client} loses all locks of this session immediately, and its places in the queues.</p>
          <p>The client's application continues as if it still had its locks, unless it checks.</p>
        </Confirm>
      )}
    </>
  )
}
