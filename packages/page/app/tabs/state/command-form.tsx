// A form for each command that a service exposes. The OpenAPI document has their roles and schemas.

import { resultOf } from '@quorate/client/base'
import { plainJson, ServiceCalls } from '@quorate/client/internal'
import type { JSX } from 'preact'
import { useId, useState } from 'preact/hooks'
import { denialOf, type Fetched, status, useCommand, useQuery } from '../../group/group.ts'
import type { Call, Query } from '../../group/requests.ts'
import { linkTo } from '../../shared/address.ts'
import { EditorForm, Problem } from '../../shared/components.tsx'
import { useDraft } from '../../shared/drafts.tsx'
import { brief, full, number } from '../../shared/format.ts'
import { findJsonProblem, ValueField } from '../../shared/value-field.tsx'
import {
  buildInput,
  type FieldValues,
  type InputField,
  type JsonSchema,
  listFields,
  nameField,
} from './command-input.ts'

export interface ExposedCommand {
  readonly name: string
  readonly role: Parameters<typeof denialOf>[0]
  /** `undefined` if the command takes no input. */
  readonly schema: JsonSchema | undefined
}

interface Operation {
  readonly 'x-role': ExposedCommand['role']
  readonly requestBody?: { readonly content: Readonly<Record<string, { readonly schema: JsonSchema }>> }
}

interface OpenApi {
  readonly paths: Readonly<Record<string, { readonly post?: Operation }>>
}

const readOpenApi: Query<undefined, OpenApi> =
  ({ nodes }) =>
  async (_, { signal }) =>
    resultOf(await nodes.ask(() => ({ method: 'GET', path: '/openapi.json' }), { signal }))

/** These commands manage the hosts, and are no part of a user's service. */
const isAdministrative = (name: string): boolean => name.startsWith('cluster/')

export function useCommands(): Fetched<readonly ExposedCommand[]> {
  // During an upgrade, another node may have other commands.
  const { data, error } = useQuery(readOpenApi, undefined, status.value?.node)
  const commands = Object.entries(data?.paths ?? {}).flatMap(([path, { post }]) => {
    const [, name] = /^\/commands\/([\w/-]+)$/.exec(path) ?? []
    if (name === undefined || post === undefined || isAdministrative(name)) return []
    return [{ name, role: post['x-role'], schema: post.requestBody?.content['application/json']?.schema }]
  })
  return { data: data && commands, error }
}

export function CommandForm({
  command: { name, role, schema },
}: {
  readonly command: ExposedCommand
}): JSX.Element {
  const draft = useDraft<{ inputs: FieldValues }>(linkTo('command', name), `command ${name}`)
  /** The form continues to show what was submitted last. */
  const [submitted, setSubmitted] = useState<FieldValues>(new Map())
  const { inputs = submitted } = draft.edits
  const [response, setResponse] = useState<{ readonly result: unknown }>()
  const { run, error, isRunning } = useCommand()
  const fields = schema === undefined ? [] : listFields(schema)
  const read = ({ path }: InputField): string => inputs.get(nameField(path)) ?? ''
  const isValid = fields.every((field) => field.kind !== 'json' || findJsonProblem(read(field)) === null)
  const denial = denialOf(role)
  const submit = (): void => {
    const input = schema && buildInput(schema, inputs)
    const command: Call<unknown> = ({ nodes }) =>
      new ServiceCalls(nodes, undefined, { codec: plainJson }).submit(name, input)
    setResponse(undefined)
    void run(command, (result) => {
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
          key={nameField(field.path)}
          field={field}
          text={read(field)}
          onInput={(text) => draft.edit({ inputs: new Map(inputs).set(nameField(field.path), text) })}
        />
      ))}
      <Problem error={error} />
      <footer>
        <button type="submit" class="primary" disabled={isRunning || !isValid || denial !== null}>
          Submit
        </button>
        {denial !== null && <span class="hint">{denial}</span>}
      </footer>
      {response !== undefined && (
        <section aria-label="Result">
          <h3>Result</h3>
          {response.result === undefined ? (
            <p class="hint">The command was applied, and has no result.</p>
          ) : (
            <pre>{full(response.result)}</pre>
          )}
        </section>
      )}
    </EditorForm>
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
  const common = {
    id,
    value: text,
    required: isRequired && kind !== 'text',
    onInput: ({ currentTarget }: { readonly currentTarget: { readonly value: string } }) =>
      onInput(currentTarget.value),
  }
  const placeholder = schema.default === undefined ? '' : brief(schema.default)
  return (
    <div class="field">
      <span>
        <label for={id}>{label}</label> <small>{describeField(field)}</small>
      </span>
      {kind === 'json' && <ValueField label={label} value={text} isJson onInput={onInput} />}
      {kind === 'text' && (
        <input {...common} placeholder={placeholder} spellcheck={false} autocomplete="off" />
      )}
      {kind === 'number' && <input {...common} placeholder={placeholder} type="number" step="any" />}
      {kind === 'choice' && (
        <select {...common}>
          <option value="">{placeholder && `default: ${placeholder}`}</option>
          {choices.map((choice) => (
            <option key={JSON.stringify(choice)} value={JSON.stringify(choice)}>
              {brief(choice)}
            </option>
          ))}
        </select>
      )}
      {schema.description !== undefined && <small>{schema.description}</small>}
    </div>
  )
}

/** Example: `integer, 1 to 254, optional`. */
function describeField({ kind, isRequired, schema }: InputField): string {
  const { type, format, minimum = Number.NEGATIVE_INFINITY, maximum = Number.POSITIVE_INFINITY } = schema
  // zod states the limits of all safe integers, too.
  const hasLow = minimum > Number.MIN_SAFE_INTEGER
  const hasHigh = maximum < Number.MAX_SAFE_INTEGER
  return [
    kind === 'json' ? `${typeof type === 'string' ? `${type} as ` : ''}JSON` : (format ?? type),
    hasLow && (hasHigh ? `${number(minimum)} to ${number(maximum)}` : `at least ${number(minimum)}`),
    !hasLow && hasHigh && `at most ${number(maximum)}`,
    !isRequired && 'optional',
  ]
    .filter(Boolean)
    .join(', ')
}
