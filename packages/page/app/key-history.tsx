// The history of a key, from the store. Each change can be reverted.

import { decodeValue, type KeyRevision } from '@quorate/client'
import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import { formatHex, isBinary, toBytes } from './binary.ts'
import { Difference, Moment, Problem, SureButton } from './components.tsx'
import { bytes } from './format.ts'
import { useCommand, useResponse } from './group.ts'
import { store } from './operations.ts'
import { readPages } from './paged-rows.tsx'

const shownAtFirst = 20

export function History({
  name,
  revision,
  onReverted,
}: {
  readonly name: string
  /** The history is fetched again whenever this value changes. */
  readonly revision: string
  onReverted(): void
}): JSX.Element {
  const [shown, setShown] = useState(shownAtFirst)
  const { run, error: rejection, isRunning } = useCommand()
  const target = (page: object): string =>
    store.query('history', { ...page, key: name, limit: shownAtFirst + 1 })
  // The last change that is shown needs the one before it.
  const { data, error } = useResponse(target({}), `${revision} ${shown}`, (_, signal) =>
    readPages<KeyRevision>(target, shown + 1, signal),
  )
  if (data === undefined) return <Problem error={error} />
  const changes = data.items

  const restore = async ({ value, encoding }: Content): Promise<void> => {
    const [last] = changes as readonly [KeyRevision]
    const headers = last.value === null ? { 'if-none-match': '*' } : { 'if-match': `"${last.revision}"` }
    const request =
      value === null
        ? ({ method: 'DELETE' } as const)
        : ({ method: 'PUT', body: decodeValue({ value, encoding }) } as const)
    const query = value === null ? '' : '?keepLease=true'
    await run(`keys/${encodeURIComponent(name)}${query}`, { ...request, headers }, `Reverted ${name}.`)
    onReverted()
  }
  return (
    <>
      <Problem error={rejection} />
      <ol class="changes">
        {changes.slice(0, shown).map((change, place) => {
          const before = change.created ? absent : changes[place + 1]
          const isInEffect = before?.value === changes[0]?.value && before?.encoding === changes[0]?.encoding
          return (
            <li key={change.revision}>
              <p>
                Revision {change.revision}: <strong>{describe(change)}</strong>
                {change.by !== null && ` by ${change.by}`}{' '}
                {before !== undefined && !isInEffect && (
                  <SureButton
                    action="Revert"
                    subject={`to the state before revision ${change.revision}`}
                    disabled={isRunning}
                    onSure={() => restore(before)}
                  />
                )}
                <span class="time">
                  <Moment ms={change.timeMs} />
                </span>
              </p>
              {hasBytes(before) && hasBytes(change) ? (
                <p class="hint">{showContent(change)}</p>
              ) : (
                <Difference before={showContent(before ?? absent)} after={showContent(change)} />
              )}
            </li>
          )
        })}
      </ol>
      {changes.length > shown ? (
        <button type="button" onClick={() => setShown(shown + shownAtFirst)}>
          Show earlier changes
        </button>
      ) : (
        <p class="hint">The store keeps no {changes.length > 0 && 'earlier '}change of this key.</p>
      )}
    </>
  )
}

type Content = Pick<KeyRevision, 'value' | 'encoding'>

const absent: Content = { value: null }

function describe({ value, created, by }: KeyRevision): string {
  if (value === null) return by === null ? 'expired' : 'deleted'
  return created ? 'created' : 'changed'
}

const hasBytes = ({ value, encoding }: Content = absent): boolean =>
  value !== null && isBinary({ value, encoding })

function showContent({ value, encoding }: Content): string | undefined {
  if (value === null) return undefined
  if (!isBinary({ value, encoding })) return value
  const content = toBytes({ value, encoding })
  return `${formatHex(content)} (${bytes(content.length)})`
}
