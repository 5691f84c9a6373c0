// The sessions in the Locks tab. A client requests its locks within a session, and loses them when the
// session expires or is closed.

import type { SessionDetails, SessionInfo } from '@quorate/client'
import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import { explainDenial, isRestricted, toWallClock } from '../../group/group.ts'
import { useQuery } from '../../group/hooks.ts'
import { linkToSubject, navigate, subject } from '../../shared/address.ts'
import { ConfirmDialog, EmptyState, ErrorMessage, RoleButton } from '../../shared/components.tsx'
import { formatNumber } from '../../shared/format.ts'
import { PagedRows } from '../../shared/paged-rows.tsx'
import { RelativeTime } from '../../shared/times.tsx'

interface SessionListProps {
  readonly prefix: string

  /** The list is fetched again whenever this value changes. */
  readonly refreshKey: number
}

export function SessionList({ prefix, refreshKey }: SessionListProps): JSX.Element {
  const denial = explainDenial('operator')
  if (denial !== null) return <p class="empty">{denial}</p>

  return (
    <PagedRows
      label="Sessions"
      list="sessions"
      query={({ locks }) => locks.query.sessions}
      input={{ prefix }}
      refreshKey={refreshKey}
      columns={['Session', 'Application', 'Requests', 'Expires']}
      empty={
        prefix === '' ? (
          <EmptyState title="There are no sessions" command="quorate lock run backup -- sleep 60">
            An application opens a session before it takes a lock. To see one, run:
          </EmptyState>
        ) : (
          `No session starts with “${prefix}”.`
        )
      }
      keyOf={({ session }: SessionInfo) => session}
      selected={subject.value}
      onSelect={({ session }, { byKeyboard }) =>
        navigate(linkToSubject('sessions', session), { replace: byKeyboard })
      }
    >
      {({ session, application, requests, expiresAtMs }) => (
        <span class="sessions-row">
          <span class="name">{session}</span>
          <span class="name">{application}</span>
          <span>{formatNumber(requests)}</span>
          <RelativeTime ms={toWallClock(expiresAtMs)} />
        </span>
      )}
    </PagedRows>
  )
}

interface SessionViewProps {
  readonly name: string
  readonly refreshKey: number
}

export function SessionView({ name, refreshKey }: SessionViewProps): JSX.Element {
  const { data, error } = useQuery(({ locks }) => locks.query.session, { session: name }, refreshKey)
  const [isConfirming, setIsConfirming] = useState(false)

  const hasEnded = error?.code === 'session-ended'
  const session = hasEnded ? undefined : data

  return (
    <>
      <header>
        <h2>{name}</h2>
        {!isRestricted.value && (
          <RoleButton
            needs="operator"
            class="danger"
            disabled={session === undefined}
            onClick={() => setIsConfirming(true)}
          >
            Close …
          </RoleButton>
        )}
      </header>
      {hasEnded ? <p>This session has ended, and holds no locks.</p> : <ErrorMessage error={error} />}
      {session && <SessionFacts session={session} />}
      {isConfirming && session && (
        <ConfirmDialog
          title={`Close the session “${name}”?`}
          action="Close the session"
          command={({ locks }) => locks.submit.endSession({ session: name })}
          successNotice={`Closed ${name}.`}
          onClose={() => setIsConfirming(false)}
        >
          <p>{session.client} loses all locks of this session immediately, and its places in the queues.</p>
          <p>The client's application continues as if it still had its locks, unless it checks.</p>
        </ConfirmDialog>
      )}
    </>
  )
}

function SessionFacts({ session }: { readonly session: SessionDetails }): JSX.Element {
  return (
    <>
      {session.application !== null && <p>Opened by {session.application}.</p>}
      <p>
        Expires <RelativeTime ms={toWallClock(session.expiresAtMs)} /> unless its client ({session.client})
        renews it.
      </p>
      <h3>
        Requests for locks <span class="now">{formatNumber(session.requestList.length)}</span>
      </h3>
      <ol class="requests">
        {session.requestList.map(({ id, value, wants, tokens }) => (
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
  )
}
