// Generates a form for each command that a service exposes, from the role and the input schema in the node's
// OpenAPI document.

import { resultOf } from '@quorate/client/base'
import { plainJson, ServiceCalls } from '@quorate/client/internal'
import type { JSX } from 'preact'
import { useId, useState } from 'preact/hooks'
import { explainDenial, type Role, status } from '../../group/group.ts'
import { type Fetched, useCommand, useQuery } from '../../group/hooks.ts'
import type { Call, Query } from '../../group/requests.ts'
import { linkTo } from '../../shared/address.ts'
import { EditorForm, ErrorMessage } from '../../shared/components.tsx'
import { useDraft } from '../../shared/drafts.tsx'
import { formatBrief, formatFull, formatNumber } from '../../shared/format.ts'
import { findJsonProblem, ValueField } from '../../shared/value-field.tsx'
import {
  buildInput,
  type FieldValues,
  type InputField,
  type JsonSchema,
  listFields,
  toFieldId,
} from './command-input.ts'

export interface ExposedCommand {
  readonly name: string
  readonly role: Role

  /** `undefined` if the command takes no input. */
  readonly schema: JsonSchema | undefined
}

interface Operation {
  readonly 'x-role': Role
  readonly requestBody?: { readonly content: Readonly<Record<string, { readonly schema: JsonSchema }>> }
}

interface OpenApi {
  readonly paths: Readonly<Record<string, { readonly post?: Operation }>>
}

const readOpenApi: Query<undefined, OpenApi> =
  (clients) =>
  async (_input, { signal }) => {
    const response = await clients.nodes.ask(() => ({ method: 'GET', path: '/openapi.json' }), { signal })
    return resultOf(response)
  }

/** These commands manage the hosts and are not part of a user's service. */
const isAdministrative = (name: string): boolean => name.startsWith('cluster/')

export function useExposedCommands(): Fetched<readonly ExposedCommand[]> {
  // Reload after switching nodes, because during an upgrade they may have different commands.
  const { data, error } = useQuery(readOpenApi, undefined, status.value?.node)
  return { data: data && listCommands(data), error }
}

function listCommands({ paths }: OpenApi): ExposedCommand[] {
  return Object.entries(paths ?? {}).flatMap(([path, { post }]) => {
    const name = /^\/commands\/([\w/-]+)$/.exec(path)?.[1]
    if (name === undefined || post === undefined || isAdministrative(name)) return []

    const schema = post.requestBody?.content['application/json']?.schema
    return [{ name, role: post['x-role'], schema }]
  })
}

export function CommandForm({ command }: { readonly command: ExposedCommand }): JSX.Element {
  const { name, role, schema } = command
  const draft = useDraft<{ inputs: FieldValues }>(linkTo('command', name), `command ${name}`)

  // A successful submit clears the draft, but the form keeps showing the submitted values.
  const [submitted, setSubmitted] = useState<FieldValues>(new Map())
  const { inputs = submitted } = draft.edits
  const [response, setResponse] = useState<{ readonly result: unknown }>()
  const { run, error, isRunning } = useCommand()

  const fields = schema === undefined ? [] : listFields(schema)
  const textOf = ({ path }: InputField): string => inputs.get(toFieldId(path)) ?? ''
  const isValid = fields.every((field) => field.kind !== 'json' || findJsonProblem(textOf(field)) === null)
  const denial = explainDenial(role)

  const submit = (): void => {
    const input = schema && buildInput(schema, inputs)
    const call: Call<unknown> = ({ nodes }) =>
      new ServiceCalls(nodes, undefined, { codec: plainJson }).submit(name, input)

    setResponse(undefined)
    void run(call, (result) => {
      setResponse({ result })
      setSubmitted(inputs)
      draft.markSaved()
      return `Applied ${name}.`
    })
  }

  return (
    <EditorForm kind="panel command" onSave={submit}>
      <h2>
        {name} <span class="tag">role {role}</span>
      </h2>
      {fields.length === 0 && <p class="hint">This command takes no input.</p>}
      {fields.map((field) => (
        <Field
          key={toFieldId(field.path)}
          field={field}
          text={textOf(field)}
          onInput={(text) => draft.edit({ inputs: new Map(inputs).set(toFieldId(field.path), text) })}
        />
      ))}
      <ErrorMessage error={error} />
      <footer>
        <button type="submit" class="primary" disabled={isRunning || !isValid || denial !== null}>
          Submit
        </button>
        {denial !== null && <span class="hint">{denial}</span>}
      </footer>
      {response !== undefined && <CommandResult result={response.result} />}
    </EditorForm>
  )
}

function CommandResult({ result }: { readonly result: unknown }): JSX.Element {
  return (
    <section aria-label="Result">
      <h3>Result</h3>
      {result === undefined ? (
        <p class="hint">The command was applied, and has no result.</p>
      ) : (
        <pre>{formatFull(result)}</pre>
      )}
    </section>
  )
}

interface FieldProps {
  readonly field: InputField
  readonly text: string
  onInput(text: string): void
}

function Field({ field, text, onInput }: FieldProps): JSX.Element {
  const id = useId()
  const { path, kind, choices, isRequired, schema } = field
  const label = path.join('.') || 'Input'
  const controlProps = {
    id,
    value: text,
    // The empty string is a valid value for a required text field.
    required: isRequired && kind !== 'text',
    onInput: ({ currentTarget }: { readonly currentTarget: { readonly value: string } }) =>
      onInput(currentTarget.value),
  }

  const placeholder = schema.default === undefined ? '' : formatBrief(schema.default)

  return (
    <div class="field">
      <span>
        <label for={id}>{label}</label> <small>{describeField(field)}</small>
      </span>
      {kind === 'json' && <ValueField label={label} value={text} isJson onInput={onInput} />}
      {kind === 'text' && (
        <input {...controlProps} placeholder={placeholder} spellcheck={false} autocomplete="off" />
      )}
      {kind === 'number' && <input {...controlProps} placeholder={placeholder} type="number" step="any" />}
      {kind === 'choice' && (
        <select {...controlProps}>
          <option value="">{placeholder && `default: ${placeholder}`}</option>
          {choices.map((choice) => (
            <option key={JSON.stringify(choice)} value={JSON.stringify(choice)}>
              {formatBrief(choice)}
            </option>
          ))}
        </select>
      )}
      {schema.description !== undefined && <small>{schema.description}</small>}
    </div>
  )
}

/** Example: `integer, 1 to 254, optional`. */
function describeField(field: InputField): string {
  const parts = [describeType(field), describeRange(field.schema)]
  if (!field.isRequired) parts.push('optional')
  return parts.filter(Boolean).join(', ')
}

function describeType({ kind, schema: { type, format } }: InputField): JsonSchema['type'] {
  if (kind !== 'json') return format ?? type
  return typeof type === 'string' ? `${type} as JSON` : 'JSON'
}

function describeRange(schema: JsonSchema): string {
  const { minimum = Number.NEGATIVE_INFINITY, maximum = Number.POSITIVE_INFINITY } = schema

  // Zod gives even an unbounded integer the safe range as its limits, which are not worth showing.
  const hasMinimum = minimum > Number.MIN_SAFE_INTEGER
  const hasMaximum = maximum < Number.MAX_SAFE_INTEGER

  if (hasMinimum && hasMaximum) return `${formatNumber(minimum)} to ${formatNumber(maximum)}`
  if (hasMinimum) return `at least ${formatNumber(minimum)}`
  if (hasMaximum) return `at most ${formatNumber(maximum)}`
  return ''
}
