// The history of a key, from the store. Each change can be reverted.

import type { KeyRevision } from '@quorate/client'
import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import { useCommand, useLoaded } from '../../group/group.ts'
import { Difference, Moment, Problem, SureButton } from '../../shared/components.tsx'
import { bytes } from '../../shared/format.ts'
import { readPages } from '../../shared/paged-rows.tsx'
import { formatHex, isBinary, toBytes } from './binary.ts'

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
  // The last change that is shown needs the one before it.
  const { data, error } = useLoaded(name, `${revision} ${shown}`, (key, signal) =>
    readPages(({ store }) => store.query.history, { key, limit: shownAtFirst + 1 }, shown + 1, signal),
  )
  if (data === undefined) return <Problem error={error} />
  const changes = data.items

  const restore = async ({ value, encoding }: Content): Promise<void> => {
    const [last] = changes as readonly [KeyRevision]
    const target = { key: name, condition: last.value === null ? 'absent' : last.revision } as const
    await run(
      ({ store }) =>
        value === null
          ? store.submit.delete(target)
          : store.submit.put({ ...target, value, encoding, keepLease: true }),
      `Reverted ${name}.`,
    )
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
