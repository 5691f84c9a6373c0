// The fields of the job editor. Each field edits the value at one path in the job's spec (see job-draft.ts).

import type { JobSpec } from '@quorate/client'
import type { ComponentChildren, JSX } from 'preact'
import { useId } from 'preact/hooks'
import { allowedPrefixes, now } from '../../group/group.ts'
import { useQuery } from '../../group/hooks.ts'
import { minuteMs, toMilliseconds } from '../../shared/format.ts'
import { applyEdit, withLineFeeds } from '../../shared/line-ends.ts'
import type { FieldValues, ScheduleKind, WorkKind } from './job-draft.ts'
import { DueTimes, dueTimesMax } from './job-tools.tsx'
import { describeSchedule, nextTimes, triggerPhrases } from './job-words.ts'

/** The job as the form shows it, with the user's edits. */
export interface JobDraft {
  readonly schedule: ScheduleKind
  readonly work: WorkKind
  textOf(path: string): string
  edit(inputs: FieldValues): void
}

interface DraftProps {
  readonly draft: JobDraft
}

interface FieldProps extends DraftProps {
  readonly path: string
  readonly label: string
  readonly hint?: string
  readonly required?: boolean
  readonly type?: 'number' | 'url' | 'datetime-local'

  /** Values to choose from, with their titles. The empty value stands for the default. */
  readonly options?: Readonly<Record<string, string>>

  /** Suggested values. The user can also type another one. */
  readonly suggestions?: readonly string[]

  /** Height in lines. By default, the field has a single line unless its value has several. */
  readonly rows?: number
}

function Field({
  draft,
  path,
  label,
  hint,
  options,
  suggestions,
  rows,
  ...attributes
}: FieldProps): JSX.Element {
  const id = useId()
  const suggestionsId = `${id}-known`
  const rawValue = draft.textOf(path)
  const value = withLineFeeds(rawValue)

  const onInput = ({ currentTarget }: { readonly currentTarget: { readonly value: string } }): void => {
    draft.edit({ [path]: applyEdit(rawValue, currentTarget.value) })
  }

  const renderControl = (): JSX.Element => {
    if (options !== undefined) {
      return (
        <select id={id} value={value} onInput={onInput}>
          {Object.entries(options).map(([option, title]) => (
            <option key={option} value={option}>
              {title}
            </option>
          ))}
          {/* The default is listed as '', so a spec that spells it out (`POST`) needs an extra option. */}
          {!(value in options) && <option value={value}>{value}</option>}
        </select>
      )
    }

    const textProps = { id, value, onInput, ...attributes, placeholder: hint ?? '', spellcheck: false }
    if (rows !== undefined || value.includes('\n')) return <textarea {...textProps} rows={rows} />

    // A time with seconds is invalid for the browser unless the step allows them.
    const step = attributes.type === 'datetime-local' ? 1 : undefined
    return <input {...textProps} step={step} list={suggestionsId} autocomplete="off" />
  }

  return (
    <div class="field">
      <label for={id}>{label}</label>
      {renderControl()}
      {suggestions && (
        <datalist id={suggestionsId}>
          {suggestions.map((suggestion) => (
            <option key={suggestion} value={suggestion} />
          ))}
        </datalist>
      )}
    </div>
  )
}

const commandRowsMin = 2
const commandRowsMax = 12

/** The fields that describe what the job does. */
export function WorkFields({ draft }: DraftProps): JSX.Element {
  if (draft.work === 'command') {
    const lineCount = draft.textOf('command').split('\n').length
    const rows = Math.min(commandRowsMax, Math.max(commandRowsMin, lineCount))

    return (
      <Field
        draft={draft}
        path="command"
        label="Command"
        hint="pg_dump -f /backup/shop.sql shop"
        rows={rows}
        required
      />
    )
  }
  if (draft.work === 'handler') return <HandlerFields draft={draft} />

  return (
    <>
      <Field
        draft={draft}
        path="request.url"
        type="url"
        label="URL"
        hint="https://shop.example.com/warm"
        required={draft.textOf('request.urlFile') === ''}
      />
      <Field
        draft={draft}
        path="request.method"
        label="Method"
        options={{ '': 'POST', GET: 'GET', PUT: 'PUT', PATCH: 'PATCH', DELETE: 'DELETE' }}
      />
      <Field draft={draft} path="request.headers" label="Headers" rows={2} hint="authorization: Bearer …" />
      <Field
        draft={draft}
        path="request.body"
        label="Body"
        rows={2}
        hint="By default, JSON that describes the run"
      />
    </>
  )
}

function HandlerFields({ draft }: DraftProps): JSX.Element {
  const handlers = useOfferedNames('handler')

  return (
    <>
      <Field
        draft={draft}
        path="handler"
        label="Name of the function"
        hint={`${allowedPrefixes('jobs')[0] ?? ''}send-report`}
        required
        suggestions={handlers}
      />
      <Field
        draft={draft}
        path="input"
        label="Argument, as JSON"
        rows={2}
        hint='{ "to": "sales@example.com" }'
      />
    </>
  )
}

/** Returns the names of all users, tags or handlers that the nodes advertise in labels such as `tag gpu`. */
function useOfferedNames(kind: 'user' | 'tag' | 'handler'): readonly string[] {
  const { data } = useQuery(({ jobs }) => jobs.query.schedule, { limit: 1 })
  const labels = data?.nodes.flatMap((node) => node.labels) ?? []

  const prefix = `${kind} `
  const names = labels.filter((label) => label.startsWith(prefix)).map((label) => label.slice(prefix.length))
  return [...new Set(names)]
}

/** Common schedules, by the label of the button that fills them in. */
const examples: Readonly<Partial<Record<ScheduleKind, Readonly<Record<string, string>>>>> = {
  every: { minute: '1m', '10 minutes': '10m', hour: '1h', day: '1d' },
  cron: {
    hourly: '0 * * * *',
    daily: '0 2 * * *',
    weekdays: '0 8 * * MON-FRI',
    weekly: '0 3 * * SUN',
    monthly: '0 4 1 * *',
  },
}

/** The fields that describe when the job runs. */
export function ScheduleFields({ draft }: DraftProps): JSX.Element {
  const { schedule } = draft
  const { success, ...otherEvents } = triggerPhrases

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
        <Field draft={draft} path="every" label="Time between two starts" hint="1h 30m" required />
      )}
      {schedule === 'cron' && (
        <>
          <Field
            draft={draft}
            path="cron"
            label="Minute, hour, day of the month, month, weekday"
            hint="0 2 * * *"
            required
          />
          <Field
            draft={draft}
            path="timeZone"
            label="Time zone"
            hint="UTC"
            suggestions={Intl.supportedValuesOf('timeZone')}
          />
        </>
      )}
      {schedule === 'at' && <Field draft={draft} path="at" label="Time" type="datetime-local" required />}
      {schedule === 'after' && (
        <>
          <Field
            draft={draft}
            path="after"
            label={allowedPrefixes('jobs').includes('') ? 'Job, or * for any other' : 'Job'}
            hint="backup/database"
            required
          />
          <Field draft={draft} path="on" label="If it" options={{ '': success, ...otherEvents }} />
        </>
      )}
      <Preview draft={draft} />
    </>
  )
}

/** Shows what the schedule means while the user types it. */
function Preview({ draft: { schedule, textOf } }: DraftProps): JSX.Element | null {
  if (schedule === 'after' || schedule === 'hand' || textOf(schedule) === '') return null

  const timeZone = schedule === 'cron' ? textOf('timeZone') : ''
  const spec: JobSpec = { [schedule]: textOf(schedule), ...(timeZone !== '' && { timeZone }) }

  try {
    // An interval counts from now, so without this rounding the times would change every second.
    const stepMs = Math.min(minuteMs, toMilliseconds(spec.every ?? '1m'))
    const times = nextTimes(spec, now.value - (now.value % stepMs), dueTimesMax)

    return (
      <p class="preview" role="status">
        <b>{describeSchedule(spec)}</b>
        {times.length === 0 ? 'No such time is in the future.' : <DueTimes times={times} spec={spec} />}
      </p>
    )
  } catch {
    // The form already reports an invalid schedule above its submit button.
    return null
  }
}

interface CollapsedSectionProps {
  readonly title: string
  readonly children: ComponentChildren
}

function CollapsedSection({ title, children }: CollapsedSectionProps): JSX.Element {
  return (
    <details>
      <summary>{title}</summary>
      <div class="fields">{children}</div>
    </details>
  )
}

/** The optional fields, in sections that start out collapsed. */
export function OptionalFields({ draft }: DraftProps): JSX.Element {
  return (
    <>
      <PlacementFields draft={draft} />
      <FailureFields draft={draft} />
      <MiscellaneousFields draft={draft} />
    </>
  )
}

function PlacementFields({ draft }: DraftProps): JSX.Element {
  const tags = useOfferedNames('tag')
  const users = useOfferedNames('user')

  return (
    <CollapsedSection title="Where it runs">
      <Field draft={draft} path="nodes" label="Runs on" options={{ '': 'any node', every: 'every node' }} />
      <Field draft={draft} path="tag" label="Only nodes with the tag" hint="any" suggestions={tags} />
      <Field draft={draft} path="lock" label="Holds the lock" hint="none" />
      {draft.work !== 'handler' && (
        <Field draft={draft} path="user" label="As the user" hint="first permitted" suggestions={users} />
      )}
      {draft.work === 'request' && (
        <>
          <Field draft={draft} path="request.urlFile" label="Secret address from a file" hint="/path" />
          <Field
            draft={draft}
            path="request.headerFiles"
            label="Secrets from files"
            rows={2}
            hint="header: /path"
          />
        </>
      )}
      {draft.work === 'command' && (
        <>
          <Field draft={draft} path="directory" label="In the directory" hint="home of the user" />
          <Field draft={draft} path="env" label="Environment" rows={2} hint="NAME=value" />
          <Field draft={draft} path="envFiles" label="Secrets from files" rows={2} hint="NAME=/path" />
          <Field draft={draft} path="limits.cpu" label="CPU time, at most" hint="unlimited" />
          <Field
            draft={draft}
            path="limits.memoryMb"
            label="Memory in MiB, at most"
            hint="unlimited"
            type="number"
          />
          <Field draft={draft} path="limits.nice" label="Niceness" hint="0" type="number" />
        </>
      )}
    </CollapsedSection>
  )
}

function FailureFields({ draft }: DraftProps): JSX.Element {
  const retriesByDefault = draft.schedule === 'after' && !['', 'success'].includes(draft.textOf('on'))

  return (
    <CollapsedSection title="If something goes wrong">
      <Field
        draft={draft}
        path="retries"
        label="Retries after a failure"
        hint={retriesByDefault ? '10' : '0'}
        type="number"
      />
      <Field draft={draft} path="retryAfter" label="Time before the first retry" hint="10s" />
      <Field
        draft={draft}
        path="timeout"
        label="Longest time of an attempt"
        hint={draft.work === 'request' ? '5m' : '1d'}
      />
      <Field
        draft={draft}
        path="overlap"
        label="If the last run has not finished"
        options={listOverlapOptions(draft.schedule)}
      />
      <Field
        draft={draft}
        path="missed"
        label="Times missed while all nodes were down"
        options={{ '': 'one run for all of them', all: 'one run for each', skip: 'skip them' }}
      />
      <Field draft={draft} path="missedFor" label="Forget missed times after" hint="1d" />
      <Field
        draft={draft}
        path="whenLost"
        label="If its node dies"
        options={{ '': 'start again on another', fail: 'the run has failed' }}
      />
      <Field draft={draft} path="overdueAfter" label="Overdue after this time without success" hint="never" />
    </CollapsedSection>
  )
}

/** The default policy for overlapping runs depends on the kind of schedule. */
function listOverlapOptions(schedule: ScheduleKind): Readonly<Record<string, string>> {
  const common = { queue: 'wait for it', replace: 'stop the last one' }

  if (schedule === 'after') return { '': 'run both', skip: 'skip this one', ...common }
  if (schedule === 'at') {
    return { '': 'always wait for it', allow: 'run both', skip: 'miss this one', ...common }
  }
  return { '': 'skip this one', allow: 'run both', ...common }
}

function MiscellaneousFields({ draft }: DraftProps): JSX.Element {
  return (
    <CollapsedSection title="Description, delay and history">
      <Field draft={draft} path="description" label="Description" rows={2} />
      <Field draft={draft} path="delay" label="Random delay, up to" hint="0s" />
      <Field draft={draft} path="expires" label="No run after" type="datetime-local" />
      <Field draft={draft} path="keepRuns" label="Runs to keep" hint="20" type="number" />
      <Field draft={draft} path="keepFor" label="Keep runs for" hint="30d" />
    </CollapsedSection>
  )
}
