// The editor of a job. A new job needs only a name and a command. Everything else is folded away, or has a
// default.

import type { JobDetails, JobSpec } from '@quorate/client'
import type { ComponentChildren, JSX } from 'preact'
import { useEffect, useId, useRef, useState } from 'preact/hooks'
import {
  enterToken,
  isRestricted,
  isUserUnknown,
  nodes,
  now,
  prefixesOf,
  useCommand,
  useQuery,
} from '../../group/group.ts'
import { linkBeside, linkTo, show } from '../../shared/address.ts'
import { Conflict, EditorForm, Problem, RoleButton } from '../../shared/components.tsx'
import { type FormDraft, useDraft } from '../../shared/drafts.tsx'
import { millisecondsOf, ownTimeZone } from '../../shared/format.ts'
import { applyEdit, withLineFeeds } from '../../shared/line-ends.ts'
import {
  edited,
  type FieldValues,
  type Schedule,
  scheduleOf,
  textOf,
  type WorkKind,
  workOf,
} from './job-draft.ts'
import { shownTimes, Times } from './job-tools.tsx'
import { events, nextTimes, whenOf } from './job-words.ts'

const scheduleTitles: Readonly<Record<Schedule, string>> = {
  every: 'Every …',
  cron: 'Calendar',
  at: 'Once',
  after: 'After a job',
  hand: 'By hand',
}

const workTitles: Readonly<Record<WorkKind, string>> = {
  command: 'Command',
  request: 'HTTP request',
  handler: 'Handler',
}

const examples: Readonly<Partial<Record<Schedule, Readonly<Record<string, string>>>>> = {
  every: { minute: '1m', '10 minutes': '10m', hour: '1h', day: '1d' },
  cron: {
    hourly: '0 * * * *',
    daily: '0 2 * * *',
    weekdays: '0 8 * * MON-FRI',
    weekly: '0 3 * * SUN',
    monthly: '0 4 1 * *',
  },
}

const { success, ...otherEvents } = events

/** Initial values of the fields when the user selects another kind of schedule. */
const starts: Readonly<Partial<Record<Schedule, FieldValues>>> = {
  every: { every: '1h' },
  cron: { cron: '0 2 * * *', timeZone: ownTimeZone },
}

/** The job as the form shows it, with the user's edits. */
interface Draft {
  readonly schedule: Schedule
  readonly work: WorkKind
  textOf(place: string): string
  edit(inputs: FieldValues): void
}

interface FormProps {
  /** The job as it is now. Fields that the user has not edited show its values. */
  readonly base: JobSpec
  readonly form: FormDraft<Edits>
  /** Heading, and the field for the name of a new job. */
  readonly children?: ComponentChildren
  readonly action: string
  readonly problem: JSX.Element | null
  readonly isSending: boolean
  onSave(spec: JobSpec): void
}

export function NewJob({
  template,
}: {
  /** Name of the job to copy; may be empty. */
  readonly template: string
}): JSX.Element {
  const { data } = useQuery(({ jobs }) => jobs.query.get, template === '' ? null : { job: template })
  const form = useDraft<Edits>(linkTo('new-job', template), 'new job')
  const { name = template || (prefixesOf('jobs')[0] ?? '') } = form.edits
  const { run, error, isRunning } = useCommand()
  const field = useRef<HTMLInputElement>(null)
  useEffect(() => field.current?.focus(), [])
  const create = async (spec: JobSpec): Promise<void> => {
    const input = { job: name, spec, condition: 'absent' } as const
    if (!(await run(({ jobs }) => jobs.submit.put(input), `Created ${name}.`))) return
    form.discard()
    show(linkTo('jobs', name), true)
  }
  return (
    <Form
      base={data?.spec ?? { every: '1h' }}
      form={form}
      action="Create"
      isSending={isRunning}
      problem={
        error?.code === 'revision-mismatch' ? (
          <p class="problem" role="alert">
            The job {name} exists already. <a href={linkTo('jobs', name, 'edit')}>Edit {name}</a>
          </p>
        ) : (
          <Problem error={error} />
        )
      }
      onSave={create}
    >
      <header>
        <h2>New job</h2>
      </header>
      <label class="wide">
        Name
        <input
          ref={field}
          required
          pattern="[\w.@\/\-]{1,100}"
          title="Use only letters, digits, and any of _ . @ / -"
          placeholder="backup/database"
          spellcheck={false}
          autocomplete="off"
          value={name}
          onInput={({ currentTarget }) => form.edit({ name: currentTarget.value })}
        />
      </label>
    </Form>
  )
}

export function EditJob({ job: { name, spec, revision } }: { readonly job: JobDetails }): JSX.Element {
  const { run, error, isRunning } = useCommand()
  const form = useDraft<Edits>(linkTo('jobs', name, 'edit'), `job ${name}`, revision)
  const save = async (next: JobSpec): Promise<void> => {
    const input = { job: name, spec: next, condition: form.from }
    if (!(await run(({ jobs }) => jobs.submit.put(input), `Saved ${name}.`))) return
    form.discard()
    show(linkBeside(name), true)
  }
  return (
    <Form
      base={spec}
      form={form}
      action="Save"
      isSending={isRunning}
      problem={<Problem error={error} />}
      onSave={save}
    />
  )
}

interface Edits {
  /** Only a new job has this field. */
  readonly name: string
  readonly inputs: FieldValues
  readonly schedule: Schedule
  readonly work: WorkKind
}

function Form({ base, form, children, action, problem, isSending, onSave }: FormProps): JSX.Element {
  const { edits, conflicts } = form
  // A user with prefixes can save only jobs with a handler.
  const {
    inputs = {},
    schedule = scheduleOf(base),
    work = isRestricted.value ? 'handler' : workOf(base),
  } = edits
  const draft: Draft = {
    schedule,
    work,
    textOf: (place) => inputs[place] ?? textOf(base, place),
    edit: (added) => form.edit({ inputs: { ...inputs, ...added } }),
  }
  const denial = work !== 'handler' && isUserUnknown.value
  const { spec, mistake } = resultOf(() => {
    const next = edited(base, inputs, schedule, work)
    nextTimes(next, Date.now(), 1) // throws if the schedule is not valid
    return next
  })
  /** The edits that were sent last. The response is about them, so it is not shown after further edits. */
  const [sent, setSent] = useState<typeof edits>()
  const canSave = !isSending && !denial && !conflicts && spec !== undefined
  const save = (): void => {
    if (!canSave) return
    setSent(edits)
    onSave(spec)
  }
  return (
    <EditorForm kind="job" onSave={save}>
      {children}
      <fieldset>
        <legend>What</legend>
        {!isRestricted.value && (
          <Choice
            label="What it does"
            titles={workTitles}
            value={work}
            onChange={(next) => form.edit({ work: next })}
          />
        )}
        {denial && <UnknownUser />}
        <WorkFields draft={draft} />
      </fieldset>
      <fieldset>
        <legend>When</legend>
        <Choice
          label="When it runs"
          titles={scheduleTitles}
          value={schedule}
          onChange={(next) =>
            form.edit({
              schedule: next,
              inputs: { ...(next !== scheduleOf(base) && starts[next]), ...inputs },
            })
          }
        />
        <ScheduleFields draft={draft} />
      </fieldset>
      <MoreFields draft={draft} />
      {mistake !== undefined && (
        <p class="problem" role="alert">
          {mistake}
        </p>
      )}
      {conflicts ? (
        <Conflict thing="job" before={base} after={spec} onKeep={form.rebase} onDiscard={form.discard} />
      ) : (
        sent === edits && problem
      )}
      <footer>
        <RoleButton needs="operator" type="submit" class="primary" disabled={!canSave}>
          {action}
        </RoleButton>
      </footer>
    </EditorForm>
  )
}

function resultOf(work: () => JobSpec): { readonly spec?: JobSpec; readonly mistake?: string } {
  try {
    return { spec: work() }
  } catch (error) {
    return { mistake: (error as Error).message }
  }
}

/** Says what to do if the nodes do not know who the user is. They then accept only jobs with a handler. */
function UnknownUser(): JSX.Element {
  const [token, setToken] = useState('')
  return (
    <div class="conflict" role="alert">
      <p>
        <b>
          {nodes.token.value === null
            ? 'The nodes accept jobs with a command or an HTTP request only from people whom they know.'
            : 'The nodes do not know your token.'}
        </b>{' '}
        Open the address that <code>npm start</code> or <code>quorate serve --dev</code> has printed, which
        ends with <code>#token=…</code>, or enter that token here:
      </p>
      <input
        type="password"
        aria-label="Token"
        autocomplete="off"
        value={token}
        onInput={({ currentTarget }) => setToken(currentTarget.value)}
      />{' '}
      <button type="button" disabled={token === ''} onClick={() => enterToken(token.trim())}>
        Continue
      </button>
      <p class="hint">
        Nodes without tokens accept jobs with a command or an HTTP request only from <code>quorate job</code>,
        started as root on a host of the group.
      </p>
    </div>
  )
}

function Choice<Value extends string>({
  label,
  titles,
  value,
  onChange,
}: {
  readonly label: string
  readonly titles: Readonly<Record<Value, string>>
  readonly value: Value
  onChange(value: Value): void
}): JSX.Element {
  const name = useId()
  return (
    <div class="choice" role="radiogroup" aria-label={label}>
      {(Object.entries(titles) as [Value, string][]).map(([each, title]) => (
        <label key={each}>
          <input type="radio" name={name} checked={each === value} onChange={() => onChange(each)} />
          {title}
        </label>
      ))}
    </div>
  )
}

interface FieldProps {
  readonly draft: Draft
  readonly place: string
  readonly label: string
  readonly hint?: string
  readonly required?: boolean
  readonly type?: 'number' | 'url' | 'datetime-local'
  /** Values to choose from, with their titles. The empty value stands for the default. */
  readonly options?: Readonly<Record<string, string>>
  /** Suggested values. The user can also type another one. */
  readonly known?: readonly string[]
  /** Number of lines. Default: a field with one line, unless the value has several. */
  readonly rows?: number
}

function Field({ draft, place, label, hint, options, known, rows, ...input }: FieldProps): JSX.Element {
  const id = useId()
  const value = draft.textOf(place)
  const common = {
    id,
    value: withLineFeeds(value),
    onInput: ({ currentTarget }: { readonly currentTarget: { readonly value: string } }) =>
      draft.edit({ [place]: applyEdit(value, currentTarget.value) }),
  }
  const text = { ...common, ...input, placeholder: hint ?? '', spellcheck: false }
  return (
    <div class="field">
      <label for={id}>{label}</label>
      {options !== undefined ? (
        <select {...common}>
          {Object.entries(options).map(([value, title]) => (
            <option key={value} value={value}>
              {title}
            </option>
          ))}
          {/* `options` lists the default as ''. If a spec names it, such as `POST`, the list gets one more option. */}
          {common.value in options || <option value={common.value}>{common.value}</option>}
        </select>
      ) : rows !== undefined || common.value.includes('\n') ? (
        <textarea {...text} rows={rows} />
      ) : (
        <input {...text} list={`${id}-known`} autocomplete="off" />
      )}
      {known && (
        <datalist id={`${id}-known`}>
          {known.map((value) => (
            <option key={value} value={value} />
          ))}
        </datalist>
      )}
    </div>
  )
}

function WorkFields({ draft }: { readonly draft: Draft }): JSX.Element {
  const lines = Math.min(12, Math.max(2, draft.textOf('command').split('\n').length))
  if (draft.work === 'command') {
    return (
      <Field
        draft={draft}
        place="command"
        label="Command"
        hint="pg_dump -f /backup/shop.sql shop"
        rows={lines}
        required
      />
    )
  }
  if (draft.work === 'handler') return <HandlerFields draft={draft} />
  return (
    <>
      <Field
        draft={draft}
        place="request.url"
        type="url"
        label="URL"
        hint="https://shop.example.com/warm"
        required={draft.textOf('request.urlFile') === ''}
      />
      <Field
        draft={draft}
        place="request.method"
        label="Method"
        options={{ '': 'POST', GET: 'GET', PUT: 'PUT', PATCH: 'PATCH', DELETE: 'DELETE' }}
      />
      <Field draft={draft} place="request.headers" label="Headers" rows={2} hint="authorization: Bearer …" />
      <Field
        draft={draft}
        place="request.body"
        label="Body"
        rows={2}
        hint="By default, JSON that describes the run"
      />
    </>
  )
}

function HandlerFields({ draft }: { readonly draft: Draft }): JSX.Element {
  const handlers = useLabels('handler')
  return (
    <>
      <Field
        draft={draft}
        place="handler"
        label="Name of the function"
        hint={`${prefixesOf('jobs')[0] ?? ''}send-report`}
        required
        known={handlers}
      />
      <Field
        draft={draft}
        place="input"
        label="Argument, as JSON"
        rows={2}
        hint='{ "to": "sales@example.com" }'
      />
    </>
  )
}

/** Returns the names of all users, tags or handlers that the nodes offer. */
function useLabels(kind: 'user' | 'tag' | 'handler'): readonly string[] {
  const { data } = useQuery(({ jobs }) => jobs.query.schedule, { limit: 1 })
  const labels = data?.nodes.flatMap((node) => node.labels) ?? []
  return [
    ...new Set(
      labels.filter((label) => label.startsWith(`${kind} `)).map((label) => label.slice(kind.length + 1)),
    ),
  ]
}

const minuteMs = 60_000

function ScheduleFields({ draft }: { readonly draft: Draft }): JSX.Element {
  const { schedule } = draft
  return (
    <>
      {examples[schedule] && (
        <div class="examples">
          {Object.entries(examples[schedule]).map(([title, value]) => (
            <button
              key={title}
              type="button"
              aria-pressed={draft.textOf(schedule) === value}
              onClick={() => draft.edit({ [schedule]: value })}
            >
              {title}
            </button>
          ))}
        </div>
      )}
      {schedule === 'every' && (
        <Field draft={draft} place="every" label="Time between two starts" hint="1h 30m" required />
      )}
      {schedule === 'cron' && (
        <>
          <Field
            draft={draft}
            place="cron"
            label="Minute, hour, day of the month, month, weekday"
            hint="0 2 * * *"
            required
          />
          <Field
            draft={draft}
            place="timeZone"
            label="Time zone"
            hint="UTC"
            known={Intl.supportedValuesOf('timeZone')}
          />
        </>
      )}
      {schedule === 'at' && <Field draft={draft} place="at" label="Time" type="datetime-local" required />}
      {schedule === 'after' && (
        <>
          <Field
            draft={draft}
            place="after"
            label={prefixesOf('jobs').includes('') ? 'Job, or * for any other' : 'Job'}
            hint="backup/database"
            required
          />
          <Field draft={draft} place="on" label="If it" options={{ '': success, ...otherEvents }} />
        </>
      )}
      <Preview draft={draft} />
    </>
  )
}

/** Shows what the schedule means while the user types it. */
function Preview({ draft: { schedule, textOf } }: { readonly draft: Draft }): JSX.Element | null {
  const spec: JobSpec = {
    [schedule]: textOf(schedule),
    ...(schedule === 'cron' && textOf('timeZone') && { timeZone: textOf('timeZone') }),
  }
  if (schedule === 'after' || schedule === 'hand' || textOf(schedule) === '') return null
  try {
    // The times of `every` count from now. Without this rounding, they would change each second.
    const stepMs = Math.min(minuteMs, millisecondsOf(spec.every ?? '1m'))
    const times = nextTimes(spec, now.value - (now.value % stepMs), shownTimes)
    return (
      <p class="preview" role="status">
        <b>{whenOf(spec)}</b>
        {times.length === 0 ? 'No such time is in the future.' : <Times times={times} spec={spec} />}
      </p>
    )
  } catch {
    // The form shows the mistake above its button.
    return null
  }
}

const Fold = ({
  title,
  children,
}: {
  readonly title: string
  readonly children: ComponentChildren
}): JSX.Element => (
  <details>
    <summary>{title}</summary>
    <div class="fields">{children}</div>
  </details>
)

function MoreFields({ draft }: { readonly draft: Draft }): JSX.Element {
  const tags = useLabels('tag')
  const users = useLabels('user')
  const isCommand = draft.work === 'command'
  return (
    <>
      <Fold title="Where it runs">
        <Field
          draft={draft}
          place="nodes"
          label="Runs on"
          options={{ '': 'any node', every: 'every node' }}
        />
        <Field draft={draft} place="tag" label="Only nodes with the tag" hint="any" known={tags} />
        <Field draft={draft} place="lock" label="Holds the lock" hint="none" />
        {draft.work !== 'handler' && (
          <Field draft={draft} place="user" label="As the user" hint="first permitted" known={users} />
        )}
        {draft.work === 'request' && (
          <>
            <Field draft={draft} place="request.urlFile" label="Secret address from a file" hint="/path" />
            <Field
              draft={draft}
              place="request.headerFiles"
              label="Secrets from files"
              rows={2}
              hint="header: /path"
            />
          </>
        )}
        {isCommand && (
          <>
            <Field draft={draft} place="directory" label="In the directory" hint="home of the user" />
            <Field draft={draft} place="env" label="Environment" rows={2} hint="NAME=value" />
            <Field draft={draft} place="envFiles" label="Secrets from files" rows={2} hint="NAME=/path" />
            <Field draft={draft} place="limits.cpu" label="CPU time, at most" hint="unlimited" />
            <Field
              draft={draft}
              place="limits.memoryMb"
              label="Memory in MiB, at most"
              hint="unlimited"
              type="number"
            />
            <Field draft={draft} place="limits.nice" label="Niceness" hint="0" type="number" />
          </>
        )}
      </Fold>
      <Fold title="If something goes wrong">
        <Field
          draft={draft}
          place="retries"
          label="Retries after a failure"
          hint={draft.schedule === 'after' && !['', 'success'].includes(draft.textOf('on')) ? '10' : '0'}
          type="number"
        />
        <Field draft={draft} place="retryAfter" label="Time before the first retry" hint="10s" />
        <Field
          draft={draft}
          place="timeout"
          label="Longest time of an attempt"
          hint={draft.work === 'request' ? '5m' : '1d'}
        />
        <Field
          draft={draft}
          place="overlap"
          label="If the last run has not finished"
          options={{
            // A job that runs after others has another default.
            ...(draft.schedule === 'after'
              ? { '': 'run both', skip: 'skip this one' }
              : { '': 'skip this one', allow: 'run both' }),
            ...(draft.schedule === 'at' && { '': 'always wait for it', skip: 'miss this one' }),
            queue: 'wait for it',
            replace: 'stop the last one',
          }}
        />
        <Field
          draft={draft}
          place="missed"
          label="Times missed while all nodes were down"
          options={{ '': 'one run for all of them', all: 'one run for each', skip: 'skip them' }}
        />
        <Field draft={draft} place="missedFor" label="Forget missed times after" hint="1d" />
        <Field
          draft={draft}
          place="whenLost"
          label="If its node dies"
          options={{ '': 'start again on another', fail: 'the run has failed' }}
        />
        <Field
          draft={draft}
          place="overdueAfter"
          label="Overdue after this time without success"
          hint="never"
        />
      </Fold>
      <Fold title="Description, delay and history">
        <Field draft={draft} place="description" label="Description" rows={2} />
        <Field draft={draft} place="delay" label="Random delay, up to" hint="0s" />
        <Field draft={draft} place="expires" label="No run after" type="datetime-local" />
        <Field draft={draft} place="keepRuns" label="Runs to keep" hint="20" type="number" />
        <Field draft={draft} place="keepFor" label="Keep runs for" hint="30d" />
      </Fold>
    </>
  )
}
