// Preserves the user's input when they leave a view and come back to it. A form keeps its unsaved edits in a
// draft, and a search keeps its text. Both live only in memory, because the values may be secrets.

import { type Signal, signal } from '@preact/signals'
import type { JSX } from 'preact'
import { type Dispatch, type StateUpdater, useLayoutEffect } from 'preact/hooks'

const retainedStates = new Map<string, Signal<unknown>>()

/** Like `useState`, but the value outlives the component. `name` must be unique across the page. */
export function useRetainedState<T>(name: string, initial: T): [T, Dispatch<StateUpdater<T>>] {
  const state = (retainedStates.get(name) ?? signal(initial)) as Signal<T>
  retainedStates.set(name, state)

  const setState = (next: StateUpdater<T>): void => {
    state.value = typeof next === 'function' ? (next as (previous: T) => T)(state.peek()) : next
  }

  return [state.value, setState]
}

interface StoredDraft {
  readonly title: string
  readonly edits: object
  readonly baseRevision: number
}

/** The drafts, keyed by their form's address. A draft exists only while it has at least one edit. */
const drafts = signal<ReadonlyMap<string, StoredDraft>>(new Map())

/** Address of the form that is currently on screen. */
const openForm = signal<string | null>(null)

// Makes the browser ask for confirmation before unsaved edits are lost.
addEventListener('beforeunload', (event) => {
  if (drafts.peek().size > 0) event.preventDefault()
})

function discard(address: string): void {
  const remaining = new Map(drafts.peek())
  remaining.delete(address)
  drafts.value = remaining
}

/** The values that the user has changed in a form. A field that is `undefined` is unchanged. */
type FieldChanges<Edits> = { readonly [Name in keyof Edits]?: Edits[Name] | undefined }

/**
 * The item that a form for new items has already created. The form stays open if the user typed while Create was
 * pending, and then saves to this item for as long as the name stays the same.
 */
export interface CreatedItem {
  readonly name: string
  readonly revision: number
}

/** Returns the condition with which a form for new items writes `name`. */
export function chooseCondition(name: string, created: CreatedItem | undefined): number | 'absent' {
  return created?.name === name ? created.revision : 'absent'
}

export interface FormDraft<Edits> {
  readonly edits: FieldChanges<Edits>

  /** Revision on which the edits are based. */
  readonly baseRevision: number

  /** True if somebody else has saved a newer revision since. */
  readonly hasConflict: boolean

  edit(changes: FieldChanges<Edits>): void

  /** Bases the edits on the current revision, which resolves a conflict. */
  rebase(): void

  /**
   * Concludes the edit after its command has succeeded: discards the draft, and calls `leave` if the form is
   * still on screen. If the user has typed since submitting, it keeps the whole draft and returns false.
   *
   * @param revision the revision that the command created, on which a remaining draft is then based
   */
  finish(options?: { readonly revision?: number; leave?(): void }): boolean

  /**
   * Drops the `edits` that were saved as `revision`, but keeps anything that the user has typed since.
   *
   * @param field the only field that was saved. Default: all fields
   */
  markSaved(options?: { readonly revision?: number; readonly field?: keyof Edits }): void

  discard(): void
}

/** A shared object, so that callers can compare `edits` by identity across renders. */
const noEdits = {}

/**
 * Returns the unsaved edits of a form.
 *
 * @param address the form's address, which also identifies the draft
 * @param title names the draft while the form is not shown
 * @param revision current revision of the item being edited
 */
export function useDraft<Edits>(address: string, title: string, revision = 0): FormDraft<Edits> {
  useLayoutEffect(() => {
    openForm.value = address

    return () => {
      if (openForm.peek() === address) openForm.value = null
    }
  }, [address])

  const { edits = noEdits, baseRevision = revision } = drafts.value.get(address) ?? {}

  const update = (changes: object, newBase?: number): void => {
    const stored = drafts.peek().get(address)
    const merged = { ...stored?.edits, ...changes }
    const fields = Object.entries(merged).filter(([, value]) => value !== undefined)
    if (fields.length === 0) {
      discard(address)
      return
    }

    const oldBase = stored?.baseRevision ?? revision
    const draft = { title, edits: Object.fromEntries(fields), baseRevision: newBase ?? oldBase }
    drafts.value = new Map(drafts.peek()).set(address, draft)
  }

  const markSaved: FormDraft<Edits>['markSaved'] = ({ revision: savedRevision, field } = {}) => {
    // `edits` dates from the render in which the user saved, whereas the stored draft may be newer.
    const latestFields = Object.entries(drafts.peek().get(address)?.edits ?? {})
    const savedFields = latestFields
      .filter(([name]) => field === undefined || name === field)
      .filter(([name, value]) => value === Reflect.get(edits, name))
    const removals = Object.fromEntries(savedFields.map(([name]) => [name, undefined]))
    update(removals, savedRevision)
  }

  const finish: FormDraft<Edits>['finish'] = ({ revision: savedRevision, leave } = {}) => {
    const latestEdits = drafts.peek().get(address)?.edits ?? edits
    if (latestEdits !== edits) {
      update({}, savedRevision)
      return false
    }

    discard(address)
    if (openForm.peek() === address) leave?.()
    return true
  }

  return {
    edits,
    baseRevision,
    hasConflict: baseRevision !== revision,
    edit: (changes) => update(changes),
    rebase: () => update({}, revision),
    finish,
    markSaved,
    discard: () => discard(address),
  }
}

/** Links to the forms that the user left with unsaved edits. */
export function Drafts(): JSX.Element | null {
  const hiddenDrafts = [...drafts.value].filter(([address]) => address !== openForm.value)
  if (hiddenDrafts.length === 0) return null

  return (
    <section class="drafts" aria-label="Unsaved edits">
      Not saved:
      {hiddenDrafts.map(([address, { title }]) => (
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
