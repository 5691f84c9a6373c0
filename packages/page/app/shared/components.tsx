// Small parts that several tabs use.

import type { LogRecord, ServiceError, StateChange } from '@quorate/client'
import { structuredPatch } from 'diff'
import type { ButtonHTMLAttributes, ComponentChildren, JSX } from 'preact'
import { useEffect, useRef, useState } from 'preact/hooks'
import { denialOf, now, useCommand, useQuery } from '../group/group.ts'
import type { Call } from '../group/requests.ts'
import { linkTo } from './address.ts'
import { dayAndTime, duration, exactTime, full, number } from './format.ts'
import { untag } from './plain-values.ts'

/** Shows how long ago something happened, or how soon it will happen. The exact time appears on hover. */
export function Moment({ ms }: { readonly ms: number }): JSX.Element {
  const distance = now.value - ms
  const text = distance < 0 ? `in ${duration(-distance)}` : `${duration(distance)} ago`
  return (
    <time dateTime={new Date(ms).toISOString()} title={exactTime(ms)}>
      {Math.abs(distance) < 1_000 ? 'now' : text}
    </time>
  )
}

/** Shows when something happened or will happen. The exact time appears on hover. */
export const At = ({ ms }: { readonly ms: number }): JSX.Element => (
  <time dateTime={new Date(ms).toISOString()} title={exactTime(ms)}>
    {dayAndTime(ms, now.value)}
  </time>
)

/** Shows how long something has lasted. */
export function Since({ ms }: { readonly ms: number }): JSX.Element {
  return (
    <time dateTime={new Date(ms).toISOString()} title={`since ${exactTime(ms)}`}>
      {duration(Math.max(0, now.value - ms))}
    </time>
  )
}

/** A search field. Screen readers announce it with its label, which says what the search finds. */
export const Search = ({
  label,
  hint = 'Search',
  text,
  onInput,
}: {
  readonly label: string
  readonly hint?: string
  readonly text: string
  onInput(text: string): void
}): JSX.Element => (
  <input
    type="search"
    placeholder={hint}
    aria-label={label}
    title={label}
    value={text}
    onInput={({ currentTarget }) => onInput(currentTarget.value)}
  />
)

/** Links to the lists of a tab. The keys of `titles` are the names in the address. */
export const ListChoice = ({
  titles,
  current,
}: {
  readonly titles: Readonly<Record<string, string>>
  readonly current: string
}): JSX.Element => (
  <nav class="choice" aria-label="What to list">
    {Object.entries(titles).map(([name, title]) => (
      <a key={name} href={`#/${name}`} aria-current={name === current ? 'page' : undefined}>
        {title}
      </a>
    ))}
  </nav>
)

/** Says that a view has nothing to show yet, and what to do first. */
export const Empty = ({
  title,
  command,
  children,
}: {
  readonly title: string
  /** A shell command to try. */
  readonly command?: string
  readonly children: ComponentChildren
}): JSX.Element => (
  <div class="first-step">
    <h2>{title}</h2>
    <p>{children}</p>
    {command !== undefined && <pre>{command}</pre>}
  </div>
)

export function Problem({ error }: { readonly error: ServiceError | undefined }): JSX.Element | null {
  return error === undefined ? null : (
    <p class="problem" role="alert">
      {error.message}
    </p>
  )
}

/** A button that needs a role. If the user's role is too low, it is disabled, and its tooltip says why. */
export function RoleButton({
  needs,
  children,
  ...button
}: ButtonHTMLAttributes & { readonly needs: 'client' | 'operator' }): JSX.Element {
  const denial = denialOf(needs)
  return (
    <button
      type="button"
      {...button}
      disabled={denial !== null || button.disabled === true}
      title={denial ?? ''}
    >
      {children}
    </button>
  )
}

export function Dialog({
  title,
  onClose,
  children,
}: {
  readonly title: string
  onClose(): void
  readonly children: ComponentChildren
}): JSX.Element {
  const dialog = useRef<HTMLDialogElement>(null)
  useEffect(() => dialog.current?.showModal(), [])
  return (
    <dialog ref={dialog} closedby="any" onClose={onClose} aria-label={title}>
      <h2>{title}</h2>
      {children}
    </dialog>
  )
}

/** Asks the user to confirm an action that cannot be undone. */
export function Confirm({
  title,
  action,
  command,
  done,
  onClose,
  children,
}: {
  readonly title: string
  readonly action: string
  readonly command: Call<unknown>
  readonly done: string
  /** @param isDone whether the action was carried out */
  onClose(isDone: boolean): void
  readonly children: ComponentChildren
}): JSX.Element {
  const { run, error, isRunning } = useCommand()
  const act = async (): Promise<void> => {
    if (await run(command, done)) onClose(true)
  }
  return (
    <Dialog title={title} onClose={() => onClose(false)}>
      {children}
      <Problem error={error} />
      <footer>
        <button type="button" onClick={() => onClose(false)}>
          Cancel
        </button>
        <button type="button" class="danger" disabled={isRunning} onClick={act}>
          {action}
        </button>
      </footer>
    </Dialog>
  )
}

/** A button that must be pressed twice. */
export function SureButton({
  action,
  subject,
  onSure,
  ...button
}: {
  /** Text of the button, such as `Delete`. */
  readonly action: string
  readonly subject: string
  readonly class?: string
  readonly disabled?: boolean
  onSure(): void
}): JSX.Element {
  const [isSure, setIsSure] = useState(false)
  const really = `Really ${action.toLowerCase()}`
  return (
    <RoleButton
      needs="client"
      {...button}
      aria-label={`${isSure ? really : action} ${subject}`}
      onBlur={() => setIsSure(false)}
      onClick={() => {
        if (isSure) onSure()
        setIsSure(!isSure)
      }}
    >
      {isSure ? `${really}?` : action}
    </RoleButton>
  )
}

/** A form that can also be submitted with Ctrl+S or Ctrl+Enter. */
export const EditorForm = ({
  kind = '',
  onSave,
  children,
}: {
  /** Additional class of the form. */
  readonly kind?: string
  onSave(): void
  readonly children: ComponentChildren
}): JSX.Element => (
  <form
    class={`editor ${kind}`}
    onSubmit={(event) => {
      event.preventDefault()
      onSave()
    }}
    onKeyDown={(event) => {
      if (!(event.ctrlKey || event.metaKey) || (event.key !== 's' && event.key !== 'Enter')) return
      event.preventDefault()
      // Unlike `requestSubmit()`, this does nothing while the button is disabled.
      event.currentTarget.querySelector<HTMLButtonElement>('[type=submit]')?.click()
    }}
  >
    {children}
  </form>
)

/** Warns that somebody else has changed what the user edits, and asks which text to keep. */
export function Conflict({
  thing,
  before,
  after,
  onKeep,
  onDiscard,
}: {
  readonly thing: string
  readonly before: unknown
  readonly after: unknown
  onKeep(): void
  onDiscard(): void
}): JSX.Element {
  return (
    <div class="conflict" role="alert">
      <p>
        Somebody has changed this {thing} since you started to edit it. Your text would change it like this:
      </p>
      <Difference before={before} after={after} />
      <button type="button" onClick={onKeep}>
        Keep my text
      </button>{' '}
      <button type="button" onClick={onDiscard}>
        Discard my text
      </button>
    </div>
  )
}

/** A list beside the details of the selected item. On a narrow screen, only one of the two is shown. */
export function Split({
  list,
  details,
  back,
}: {
  readonly list: ComponentChildren
  readonly details: ComponentChildren | null
  /** Address of the list alone. */
  readonly back: string
}): JSX.Element {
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

/** Lists the entries of the log that changed a part of the state, and shows each change. */
export function Changes({
  path,
  revision,
  before,
}: {
  readonly path: readonly string[]
  /** Shows only entries before this index. Default: all. */
  readonly before?: number
  /** The list is fetched again whenever this value changes. */
  readonly revision: unknown
}): JSX.Element {
  const denial = denialOf('operator')
  const input = denial === null ? { path, limit: 20, before } : null
  const { data, error } = useQuery(({ admin }) => admin.query.logChanges, input, revision)
  if (denial !== null) return <p class="hint">{denial}</p>
  if (data === undefined) return <Problem error={error} />
  return (
    <>
      <ol class="changes">
        {data.changes.map((change) => (
          <li key={change.index}>
            <ChangeTitle change={change} path={path} />
            <Difference before={untag(change.before)} after={untag(change.after)} />
          </li>
        ))}
      </ol>
      <p class="hint">
        {data.before !== null
          ? 'For earlier changes, select the last entry above.'
          : `${data.changes.length === 0 ? 'No change' : 'No earlier change'}${data.first === 0 ? '' : ` since entry ${number(data.first)}, the oldest that the nodes still have`}.`}
      </p>
    </>
  )
}

function ChangeTitle({
  change: { index, timeMs, records },
  path,
}: {
  readonly change: StateChange
  readonly path: readonly string[]
}): JSX.Element {
  const [record] = records
  return (
    <p>
      <a href={linkTo('log', index, ...path)}>{number(index)}</a> <strong>{record?.name}</strong>
      {authorOf(record)}
      {records.length > 1 && ` and ${records.length - 1} more`}
      <span class="time">
        <Moment ms={timeMs} />
      </span>
    </p>
  )
}

/**
 * Returns who submitted a command, such as ` by ann at node 1`. Services store the client's name as `by` in
 * the input of the command.
 */
function authorOf(record: LogRecord | undefined): string {
  if (record?.node == null) return ''
  const { by } = (record.input ?? {}) as { readonly by?: unknown }
  const isNamed = typeof by === 'string' && by !== 'anybody'
  return isNamed ? ` by ${by} at node ${record.node}` : ` by node ${record.node}`
}

/** The lines that differ between two values, with some lines around them. */
export function Difference({
  before,
  after,
}: {
  readonly before: unknown
  readonly after: unknown
}): JSX.Element {
  const lines = differingLines(before, after)
  if (lines === null) return <p class="hint">The values are too different to compare them here.</p>
  if (lines.length === 0) return <p class="hint">The value stayed the same.</p>
  return (
    <pre class="difference">
      {lines.map((line, place) => (
        <span key={place} class={line[0] === '+' ? 'added' : line[0] === '-' ? 'removed' : ''}>
          {`${line}\n`}
        </span>
      ))}
    </pre>
  )
}

const compareMsMax = 100

/** Returns `null` if the comparison takes too long. */
function differingLines(before: unknown, after: unknown): string[] | null {
  const text = (value: unknown): string => (value === undefined ? '' : `${full(value)}\n`)
  const options = { context: 2, timeout: compareMsMax }
  const patch = structuredPatch('', '', text(before), text(after), '', '', options)
  return patch?.hunks.flatMap(({ lines }, place) => (place === 0 ? lines : ['  ⋯', ...lines])) ?? null
}
