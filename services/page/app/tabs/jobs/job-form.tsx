// The forms that create and edit a job. A new job needs only a name and a command, because everything else is
// optional or has a default. The individual fields are in job-fields.tsx.

import type { JobDetails, JobSpec } from '@quorate/client'
import type { ComponentChildren, JSX } from 'preact'
import { useEffect, useId, useRef, useState } from 'preact/hooks'
import { allowedPrefixes, isRestricted, isUserUnknown, nodes } from '../../group/group.ts'
import { useCommand, useQuery } from '../../group/hooks.ts'
import { linkInTab, linkTo, navigate } from '../../shared/address.ts'
import { EditConflict, EditorForm, ErrorMessage, RoleButton } from '../../shared/components.tsx'
import { type CreatedItem, chooseCondition, type FormDraft, useDraft } from '../../shared/drafts.tsx'
import { browserTimeZone } from '../../shared/format.ts'
import { TokenEntry } from '../../shared/token-entry.tsx'
import {
  buildSpec,
  type FieldValues,
  findScheduleKind,
  findWorkKind,
  formatSpecField,
  type ScheduleKind,
  type WorkKind,
} from './job-draft.ts'
import { type JobDraft, OptionalFields, ScheduleFields, WorkFields } from './job-fields.tsx'
import { nextTimes } from './job-words.ts'

const scheduleTitles: Readonly<Record<ScheduleKind, string>> = {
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

/** Initial values of the fields when the user selects another kind of schedule. */
const scheduleDefaults: Readonly<Partial<Record<ScheduleKind, FieldValues>>> = {
  every: { every: '1h' },
  cron: { cron: '0 2 * * *', timeZone: browserTimeZone },
}

interface Edits {
  /** Only the form for a new job uses these two fields. */
  readonly name: string
  readonly created: CreatedItem

  readonly inputs: FieldValues
  readonly schedule: ScheduleKind
  readonly work: WorkKind

  /** The spec of an existing job at the last edit, in case somebody deletes the job. */
  readonly lastSpec: JobSpec
}

interface FormProps {
  /** The job as it is now. Fields that the user has not edited show its values. */
  readonly base: JobSpec

  readonly form: FormDraft<Edits>

  /** Content above the fields, such as the heading and the name of a new job. */
  readonly children?: ComponentChildren

  /** Label of the submit button. */
  readonly action: string

  /** The error from the last attempt to save. */
  readonly saveError: JSX.Element | null

  readonly isSending: boolean
  onSave(spec: JobSpec): void
}

interface NewJobProps {
  /** Name of the job to copy; empty to start from scratch. */
  readonly template: string
}

export function NewJob({ template }: NewJobProps): JSX.Element {
  const { data } = useQuery(({ jobs }) => jobs.query.get, template === '' ? null : { job: template })
  const form = useDraft<Edits>(linkTo('new-job', template), 'new job')
  const name = form.edits.name ?? suggestName(template)
  const condition = chooseCondition(name, form.edits.created)
  const { save, error, isRunning } = useSave(form, name, condition, linkTo('jobs', name))

  const nameInput = useRef<HTMLInputElement>(null)
  useEffect(() => nameInput.current?.focus(), [])

  return (
    <Form
      base={data?.spec ?? { every: '1h' }}
      form={{ ...form, hasConflict: false }}
      action={condition === 'absent' ? 'Create' : 'Save'}
      isSending={isRunning}
      saveError={
        error?.code === 'revision-mismatch' ? (
          <p class="problem" role="alert">
            The job {name} {condition === 'absent' ? 'exists already' : 'was changed since'}.{' '}
            <a href={linkTo('jobs', name, 'edit')}>Edit {name}</a>
          </p>
        ) : (
          <ErrorMessage error={error} />
        )
      }
      onSave={save}
    >
      <header>
        <h2>New job</h2>
      </header>
      <label class="wide">
        Name
        <input
          ref={nameInput}
          required
          pattern="[\w.@\/\-]{1,100}"
          title="Use only ASCII letters, digits, and any of _ . @ / -"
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

function suggestName(template: string): string {
  if (template !== '') return template
  return allowedPrefixes('jobs')[0] ?? ''
}

export function EditJob({ job: { name, spec, revision } }: { readonly job: JobDetails }): JSX.Element {
  const form = useDraft<Edits>(linkTo('jobs', name, 'edit'), `job ${name}`, revision)
  const { save, error, isRunning } = useSave(form, name, form.baseRevision, linkInTab(name))

  return (
    <Form
      base={spec}
      form={{ ...form, edit: (changes) => form.edit({ ...changes, lastSpec: spec }) }}
      action="Save"
      isSending={isRunning}
      saveError={<ErrorMessage error={error} />}
      onSave={save}
    />
  )
}

/** Stands in for a job that does not exist. If it was deleted during an edit, the user can recreate it. */
export function MissingJob({ name }: { readonly name: string }): JSX.Element {
  const form = useDraft<Edits>(linkTo('jobs', name, 'edit'), `job ${name}`)
  const { save, error, isRunning } = useSave(form, name, 'absent', linkInTab(name))
  const { lastSpec } = form.edits
  if (lastSpec === undefined) return <p class="empty">There is no job “{name}”.</p>

  return (
    <Form
      base={lastSpec}
      form={{ ...form, hasConflict: false }}
      action="Create"
      isSending={isRunning}
      saveError={<ErrorMessage error={error} />}
      onSave={save}
    >
      <header>
        <h2>{name}</h2>
      </header>
      <div class="conflict" role="alert">
        <p>The job was deleted before you saved these edits.</p>
        <button type="button" onClick={form.discard}>
          Discard my edits
        </button>
      </div>
    </Form>
  )
}

/** `save` stores the job if it meets the condition, and then shows `nextAddress` unless the user has typed on. */
function useSave(form: FormDraft<Edits>, name: string, condition: number | 'absent', nextAddress: string) {
  const { run, error, isRunning } = useCommand()

  const save = async (spec: JobSpec): Promise<void> => {
    const onSuccess = ({ revision }: { readonly revision: number }): string => {
      const isFinished = form.finish({ revision, leave: () => navigate(nextAddress, { replace: true }) })
      if (!isFinished) form.edit({ created: { name, revision } })
      return condition === 'absent' ? `Created ${name}.` : `Saved ${name}.`
    }

    await run(({ jobs }) => jobs.submit.put({ job: name, spec, condition }), onSuccess)
  }

  return { save, error, isRunning }
}

function Form({ base, form, children, action, saveError, isSending, onSave }: FormProps): JSX.Element {
  const { edits, hasConflict } = form
  const { inputs = {}, schedule = findScheduleKind(base), work = findInitialWork(base) } = edits

  const draft: JobDraft = {
    schedule,
    work,
    textOf: (path) => inputs[path] ?? formatSpecField(base, path),
    edit: (changes) => form.edit({ inputs: { ...inputs, ...changes } }),
  }

  const needsToken = work !== 'handler' && isUserUnknown.value
  const { spec, validationError } = validate(base, inputs, draft)
  const canSave = !isSending && !needsToken && !hasConflict && spec !== undefined

  // `saveError` refers to the edits that were submitted, so it is hidden as soon as they change.
  const [submittedEdits, setSubmittedEdits] = useState<typeof edits>()

  const save = (): void => {
    if (!canSave) return

    setSubmittedEdits(edits)
    onSave(spec)
  }

  const selectSchedule = (selected: ScheduleKind): void => {
    const defaults = selected === findScheduleKind(base) ? undefined : scheduleDefaults[selected]
    form.edit({ schedule: selected, inputs: { ...defaults, ...inputs } })
  }

  return (
    <EditorForm kind="job" onSave={save}>
      {children}
      <fieldset>
        <legend>What</legend>
        {!isRestricted.value && (
          <RadioGroup
            label="What it does"
            titles={workTitles}
            value={work}
            onChange={(selected) => form.edit({ work: selected })}
          />
        )}
        {needsToken && <UnknownUser />}
        <WorkFields draft={draft} />
      </fieldset>
      <fieldset>
        <legend>When</legend>
        <RadioGroup label="When it runs" titles={scheduleTitles} value={schedule} onChange={selectSchedule} />
        <ScheduleFields draft={draft} />
      </fieldset>
      <OptionalFields draft={draft} />
      {validationError !== undefined && (
        <p class="problem" role="alert">
          {validationError}
        </p>
      )}
      {hasConflict ? (
        <EditConflict noun="job" before={base} after={spec} onKeep={form.rebase} onDiscard={form.discard} />
      ) : (
        submittedEdits === edits && saveError
      )}
      <footer>
        <RoleButton needs="operator" type="submit" class="primary" disabled={!canSave}>
          {action}
        </RoleButton>
      </footer>
    </EditorForm>
  )
}

/** Users who are restricted to prefixes may only save jobs with a handler. */
function findInitialWork(base: JobSpec): WorkKind {
  return isRestricted.value ? 'handler' : findWorkKind(base)
}

/** Either the edited spec or the reason why it is invalid. */
interface Validation {
  readonly spec?: JobSpec
  readonly validationError?: string
}

function validate(base: JobSpec, inputs: FieldValues, { schedule, work }: JobDraft): Validation {
  try {
    const spec = buildSpec(base, inputs, schedule, work)

    // Computing a due time throws if the schedule is invalid.
    nextTimes(spec, Date.now(), 1)
    return { spec }
  } catch (error) {
    return { validationError: (error as Error).message }
  }
}

/** Asks for a token, because an unknown user may only save jobs with a handler. */
function UnknownUser(): JSX.Element {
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
      <TokenEntry />
      <p class="hint">
        Nodes without tokens accept jobs with a command or an HTTP request only from <code>quorate job</code>,
        started as root on a host of the group.
      </p>
    </div>
  )
}

interface RadioGroupProps<Value extends string> {
  readonly label: string
  readonly titles: Readonly<Record<Value, string>>
  readonly value: Value
  onChange(value: Value): void
}

function RadioGroup<Value extends string>({
  label,
  titles,
  value,
  onChange,
}: RadioGroupProps<Value>): JSX.Element {
  const name = useId()

  return (
    <div class="choice" role="radiogroup" aria-label={label}>
      {(Object.entries(titles) as [Value, string][]).map(([option, title]) => (
        <label key={option}>
          <input type="radio" name={name} checked={option === value} onChange={() => onChange(option)} />
          {title}
        </label>
      ))}
    </div>
  )
}
