// General-purpose controls, dialogs and layouts that the tabs share.

import type { ServiceError } from '@quorate/client'
import type { ButtonHTMLAttributes, ComponentChildren, JSX } from 'preact'
import { useEffect, useRef, useState } from 'preact/hooks'
import { explainDenial } from '../group/group.ts'
import { useCommand } from '../group/hooks.ts'
import type { Call } from '../group/requests.ts'
import { Diff } from './diff.tsx'

interface SearchFieldProps {
  readonly label: string
  readonly hint?: string
  readonly text: string
  onInput(text: string): void
}

/** A search field. Its label, which screen readers announce, should describe what the search finds. */
export function SearchField({ label, hint = 'Search', text, onInput }: SearchFieldProps): JSX.Element {
  return (
    <input
      type="search"
      placeholder={hint}
      aria-label={label}
      title={label}
      value={text}
      onInput={({ currentTarget }) => onInput(currentTarget.value)}
    />
  )
}

interface ListSwitcherProps {
  readonly titles: Readonly<Record<string, string>>
  readonly current: string
}

/** Switches between a tab's lists. Each key of `titles` is the first segment of a list's address. */
export function ListSwitcher({ titles, current }: ListSwitcherProps): JSX.Element {
  return (
    <nav class="choice" aria-label="What to list">
      {Object.entries(titles).map(([name, title]) => (
        <a key={name} href={`#/${name}`} aria-current={name === current ? 'page' : undefined}>
          {title}
        </a>
      ))}
    </nav>
  )
}

interface EmptyStateProps {
  readonly title: string

  /** A shell command to try. */
  readonly command?: string

  readonly children: ComponentChildren
}

/** Stands in for a view that has nothing to show yet, and suggests a first step. */
export function EmptyState({ title, command, children }: EmptyStateProps): JSX.Element {
  return (
    <div class="first-step">
      <h2>{title}</h2>
      <p>{children}</p>
      {command !== undefined && <pre>{command}</pre>}
    </div>
  )
}

export function ErrorMessage({ error }: { readonly error: ServiceError | undefined }): JSX.Element | null {
  if (error === undefined) return null

  return (
    <p class="problem" role="alert">
      {error.message}
    </p>
  )
}

type RoleButtonProps = ButtonHTMLAttributes & { readonly needs: 'client' | 'operator' }

/** A button that is disabled, with a tooltip that explains why, if the user lacks the required role. */
export function RoleButton({ needs, children, ...buttonProps }: RoleButtonProps): JSX.Element {
  const denial = explainDenial(needs)

  return (
    <button
      type="button"
      {...buttonProps}
      disabled={denial !== null || buttonProps.disabled === true}
      title={denial ?? ''}
    >
      {children}
    </button>
  )
}

interface DialogProps {
  readonly title: string
  onClose(): void
  readonly children: ComponentChildren
}

/** A modal dialog that opens as soon as it is mounted. */
export function Dialog({ title, onClose, children }: DialogProps): JSX.Element {
  const dialog = useRef<HTMLDialogElement>(null)
  useEffect(() => dialog.current?.showModal(), [])

  return (
    <dialog ref={dialog} closedby="any" onClose={onClose} aria-label={title}>
      <h2>{title}</h2>
      {children}
    </dialog>
  )
}

interface ConfirmDialogProps {
  readonly title: string

  /** Label of the button that submits the command. */
  readonly action: string

  readonly command: Call<unknown>
  readonly successNotice: string
  onClose(outcome: 'done' | 'cancelled'): void
  readonly children: ComponentChildren
}

/**
 * Asks the user to confirm an action that cannot be undone. The dialog keeps the text and the command with which
 * it opened, so make the command conditional on what the text describes, such as a revision.
 */
export function ConfirmDialog({ onClose, ...question }: ConfirmDialogProps): JSX.Element {
  const [{ title, action, command, successNotice, children }] = useState(question)
  const { run, error, isRunning } = useCommand()
  const cancel = (): void => onClose('cancelled')

  const submit = async (): Promise<void> => {
    const succeeded = await run(command, successNotice)
    if (succeeded) onClose('done')
  }

  return (
    <Dialog title={title} onClose={cancel}>
      {children}
      <ErrorMessage error={error} />
      <footer>
        <button type="button" onClick={cancel}>
          Cancel
        </button>
        <button type="button" class="danger" disabled={isRunning} onClick={submit}>
          {action}
        </button>
      </footer>
    </Dialog>
  )
}

interface TwoClickButtonProps {
  /** The button's label, such as `Delete`. */
  readonly action: string

  /** The object of the action, which screen readers announce after the label. */
  readonly subject: string

  readonly class?: string
  readonly disabled?: boolean
  onConfirm(): void
}

/**
 * A button that is armed by the first click and acts on the second. Losing the focus disarms it. It calls the
 * `onConfirm` of the first click, so that it acts on what the user saw then.
 */
export function TwoClickButton({
  action,
  subject,
  onConfirm,
  ...buttonProps
}: TwoClickButtonProps): JSX.Element {
  const [armed, setArmed] = useState<{ onConfirm(): void } | null>(null)
  const isArmed = armed !== null
  const question = `Really ${action.toLowerCase()}`

  return (
    <RoleButton
      needs="client"
      {...buttonProps}
      aria-label={`${isArmed ? question : action} ${subject}`}
      onBlur={() => setArmed(null)}
      onClick={() => {
        armed?.onConfirm()
        setArmed(isArmed ? null : { onConfirm })
      }}
    >
      {isArmed ? `${question}?` : action}
    </RoleButton>
  )
}

interface EditorFormProps {
  /** Additional CSS classes for the form. */
  readonly kind?: string

  onSave(): void
  readonly children: ComponentChildren
}

/** A form that can also be submitted with Ctrl+S or Ctrl+Enter. */
export function EditorForm({ kind = '', onSave, children }: EditorFormProps): JSX.Element {
  return (
    <form
      class={`editor ${kind}`}
      onSubmit={(event) => {
        event.preventDefault()
        onSave()
      }}
      onInvalidCapture={revealInvalidField}
      onKeyDown={(event) => {
        if (!isSaveShortcut(event)) return

        event.preventDefault()

        // Unlike `requestSubmit()`, this does nothing while the button is disabled.
        event.currentTarget.querySelector<HTMLButtonElement>('[type=submit]')?.click()
      }}
    >
      {children}
    </form>
  )
}

/** The browser would not report an invalid field in a collapsed section, but would still refuse to submit. */
function revealInvalidField({ target }: Event): void {
  const section = (target as Element).closest('details')
  if (section !== null) section.open = true
}

export function isSaveShortcut({ ctrlKey, metaKey, key }: KeyboardEvent): boolean {
  return (ctrlKey || metaKey) && (key === 's' || key === 'Enter')
}

interface EditConflictProps {
  /** The kind of item, such as `key`. */
  readonly noun: string

  readonly before: unknown
  readonly after: unknown
  onKeep(): void
  onDiscard(): void
}

/** Warns that somebody else changed the item that the user is editing, and asks which text to keep. */
export function EditConflict({ noun, before, after, onKeep, onDiscard }: EditConflictProps): JSX.Element {
  return (
    <div class="conflict" role="alert">
      <p>
        Somebody has changed this {noun} since you started to edit it. Your text would change it like this:
      </p>
      <Diff before={before} after={after} />
      <button type="button" onClick={onKeep}>
        Keep my text
      </button>{' '}
      <button type="button" onClick={onDiscard}>
        Discard my text
      </button>
    </div>
  )
}

interface SplitViewProps {
  readonly list: ComponentChildren
  readonly details: ComponentChildren | null

  /** Address of the list with nothing selected. */
  readonly back: string
}

/** A list beside the details of the selected item. On a narrow screen, only one of the two is shown. */
export function SplitView({ list, details, back }: SplitViewProps): JSX.Element {
  return (
    <div class={details === null ? 'split' : 'split chosen'}>
      <section class="panel list">{list}</section>
      {details !== null && (
        <section class="panel details">
          <a class="back" href={back} title="Back to the list (Esc)" aria-label="Back to the list">
            ✕
          </a>
          {details}
        </section>
      )}
    </div>
  )
}
