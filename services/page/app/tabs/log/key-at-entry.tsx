// Shows the value that a key of the store had after a log entry.
//
// In the store's state, a row of the table `keys` holds only the position of the key's latest change. The value
// and its author are in that row of the table `changes`.

import { storePart, toReadable } from '@quorate/client/internal'
import type { JSX } from 'preact'
import { nodes } from '../../group/group.ts'
import { useLoader } from '../../group/hooks.ts'
import { linkToSubject } from '../../shared/address.ts'
import { ErrorMessage } from '../../shared/components.tsx'
import { formatExactTime, formatFull } from '../../shared/format.ts'

interface KeyLocation {
  readonly index: number

  /** The key as the store's tables spell it. */
  readonly row: string
}

interface KeyPut {
  readonly value: unknown
  readonly by: string
  readonly timeMs: number
}

export function KeyAtEntry({ index, row, name }: KeyLocation & { readonly name: string }): JSX.Element {
  const { data: put, error } = useLoader({ index, row }, 0, loadPut)

  return (
    <section class="part">
      <h3>{name}</h3>
      <ErrorMessage error={error} />
      {put === null && <p>The key did not exist after this entry.</p>}
      {put && (
        <>
          <pre>{formatFull(put.value)}</pre>
          <p class="hint">
            Written by {put.by}, {formatExactTime(put.timeMs)}.
          </p>
        </>
      )}
      <a href={linkToSubject('keys', name)}>Show its current value and its history</a>
    </section>
  )
}

/** Returns `null` if the key did not exist. */
async function loadPut({ index, row }: KeyLocation, signal: AbortSignal): Promise<KeyPut | null> {
  const read = async (...path: string[]): Promise<unknown> => {
    const input = { index, path: [storePart, ...path] }
    const part = await nodes.query(({ admin }) => admin.query.logState, input, signal)
    return part.value
  }

  const position = await read('keys', row)
  if (typeof position !== 'string') return null

  const fields = ['value', 'by', 'timeMs'].map((field) => read('changes', position, field))
  const [value, by, timeMs] = await Promise.all(fields)
  return toReadable(storePart, { value, by, timeMs }) as KeyPut
}
