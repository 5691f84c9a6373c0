// The field in which the user enters a key's TTL, in seconds.

import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import { secondMs } from '../../shared/format.ts'

export const toMs = (seconds: string): number => Math.round(Number(seconds) * secondMs)

/** An empty field means that the key never expires. */
export function toTtlOption(seconds: string): { ttlMs?: number } {
  return seconds === '' ? {} : { ttlMs: toMs(seconds) }
}

interface TtlFieldProps {
  readonly seconds: string
  readonly required?: boolean
  onInput(seconds: string): void
}

export function TtlField({ seconds, required = false, onInput }: TtlFieldProps): JSX.Element {
  // The countdown stops while the field has the focus, because each tick would clear the selection that the
  // user is about to type over.
  const [frozenSeconds, setFrozenSeconds] = useState<string | null>(null)

  return (
    <label class="ttl">
      expires after{' '}
      <input
        type="number"
        min="1"
        max="86400"
        required={required}
        placeholder={required ? undefined : 'never'}
        value={frozenSeconds ?? seconds}
        onFocus={() => setFrozenSeconds(seconds)}
        onBlur={() => setFrozenSeconds(null)}
        onInput={({ currentTarget }) => {
          setFrozenSeconds(null)
          onInput(currentTarget.value)
        }}
      />{' '}
      s
    </label>
  )
}
