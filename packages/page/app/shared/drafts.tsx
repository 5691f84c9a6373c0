// What the user has typed survives the view that shows it: each form has a draft, and each search keeps its
// text. Both are only in memory, because values can be secrets.

import { type Signal, signal } from '@preact/signals'
import type { JSX } from 'preact'
import { type Dispatch, type StateUpdater, useLayoutEffect } from 'preact/hooks'

const kept = new Map<string, Signal<unknown>>()

/** Like `useState`, but the value is still there when the user returns to the view. */
export function useKept<T>(name: string, initial: T): [T, Dispatch<StateUpdater<T>>] {
  const state = (kept.get(name) ?? signal(initial)) as Signal<T>
  kept.set(name, state)
  const set = (next: StateUpdater<T>): void => {
    state.value = typeof next === 'function' ? (next as (before: T) => T)(state.peek()) : next
  }
  return [state.value, set]
}

interface Unsaved {
  readonly title: string
  readonly edits: object
  readonly from: number
}

/** By the address of the form. */
const drafts = signal<ReadonlyMap<string, Unsaved>>(new Map())
/** Address of the form that is shown. */
const openForm = signal<string | null>(null)

addEventListener('beforeunload', (event) => {
  if (drafts.peek().size > 0) event.preventDefault()
})

function discard(address: string): void {
  drafts.value = new Map([...drafts.peek()].filter(([each]) => each !== address))
}

/** The values that the user has changed in a form. A field that is `undefined` is unchanged. */
type Changes<Edits> = { readonly [Name in keyof Edits]?: Edits[Name] | undefined }

export interface FormDraft<Edits> {
  readonly edits: Changes<Edits>
  /** Revision on which the edits are based. */
  readonly from: number
  /** True if somebody else has saved a newer revision since. */
  readonly conflicts: boolean
  edit(changes: Changes<Edits>): void
  /** Bases the edits on the current revision, which resolves a conflict. */
  rebase(): void
  /** Drops `edits`, which were saved as `revision`. Keeps what the user has typed since. */
  markSaved(revision?: number): void
  discard(): void
}

const unchanged = {}

/**
 * Returns the unsaved edits of a form.
 *
 * @param address leads to the form, and identifies the draft
 * @param title names the draft while the form is not shown
 * @param revision current revision of the thing that the form changes
 */
export function useDraft<Edits>(address: string, title: string, revision = 0): FormDraft<Edits> {
  useLayoutEffect(() => {
    openForm.value = address
    return () => {
      if (openForm.peek() === address) openForm.value = null
    }
  }, [address])
  const { edits = unchanged, from = revision } = drafts.value.get(address) ?? {}
  const write = (changes: object, base?: number): void => {
    const current = drafts.peek().get(address)
    const fields = Object.entries({ ...current?.edits, ...changes }).filter(
      ([, value]) => value !== undefined,
    )
    const next = { title, edits: Object.fromEntries(fields), from: base ?? current?.from ?? revision }
    if (fields.length === 0) discard(address)
    else drafts.value = new Map(drafts.peek()).set(address, next)
  }
  return {
    edits,
    from,
    conflicts: from !== revision,
    edit: (changes) => write(changes),
    rebase: () => write({}, revision),
    markSaved(saved) {
      const fields = Object.entries(drafts.peek().get(address)?.edits ?? {})
      const sent = fields.filter(([name, value]) => value === Reflect.get(edits, name))
      write(Object.fromEntries(sent.map(([name]) => [name, undefined])), saved)
    },
    discard: () => discard(address),
  }
}

/** Links to the forms that the user has left with unsaved edits. */
export function Drafts(): JSX.Element | null {
  const left = [...drafts.value].filter(([address]) => address !== openForm.value)
  return left.length === 0 ? null : (
    <section class="drafts" aria-label="Unsaved edits">
      Not saved:
      {left.map(([address, { title }]) => (
        <span key={address}>
          <a href={address}>{title}</a>{' '}
          <button type="button" aria-label={`Discard the edits of ${title}`} onClick={() => discard(address)}>
            Discard
          </button>
        </span>
      ))}
    </section>
  )
}
