// Validates the inputs of commands against their schemas. `submit` does this once, before the command reaches
// the log. Replicas do not repeat the check when they apply the command, because they may have different
// versions of the schema library and could disagree about the result.

import { types } from 'node:util'
import type { StandardSchemaV1 } from '@standard-schema/spec'
import { badOption, QuorateError } from '../../errors.ts'

/** A schema of any library that implements [Standard Schema](https://standardschema.dev). */
export type Schema = StandardSchemaV1

/** The parameters of `submit.NAME`. The input is optional if the schema accepts `undefined`. */
export type GivenInput<S> = S extends Schema
  ? undefined extends StandardSchemaV1.InferInput<S>
    ? [input?: StandardSchemaV1.InferInput<S>]
    : [input: StandardSchemaV1.InferInput<S>]
  : never

/** The input that the reducer gets. The schema may convert it, or add defaults. */
export type ParsedInput<S> = S extends Schema ? StandardSchemaV1.InferOutput<S> : never

/** Maximum number of issues in an error message. Even a short input can produce tens of thousands. */
const issuesMax = 10

/** Maximum length of an issue's path and of its message, either of which could quote the whole input. */
const issueLengthMax = 400

/**
 * Creates a machine's `parseInput` from its `inputs` option. Inputs without a schema pass through unchanged.
 *
 * @throws {QuorateError} `BadOption` if a key is not the name of a command, or its value is not a schema
 */
export function createInputParser(
  schemas: object,
  reducers: ReadonlyMap<string, unknown>,
): (command: string, input: unknown) => unknown {
  const schemasByCommand = new Map<string, Schema>(Object.entries(schemas))

  for (const [command, schema] of schemasByCommand) {
    if (!reducers.has(command)) badOption(`inputs.${command} was given, but there is no reducer '${command}'`)
    if (typeof schema?.['~standard']?.validate !== 'function') {
      badOption(`inputs.${command} must be a Standard Schema, such as one of zod, valibot or arktype`)
    }
  }

  return (command, input) => {
    const schema = schemasByCommand.get(command)
    return schema === undefined ? input : parseInput(schema, command, input)
  }
}

/**
 * Validates an input and returns the schema's output.
 *
 * @param command the command's name, for error messages
 * @throws {QuorateError} `InvalidInput` if the schema rejects the input; `BadOption` if it returns a promise
 */
export function parseInput(schema: Schema, command: string, input: unknown): unknown {
  const result = schema['~standard'].validate(input)

  if (types.isPromise(result)) {
    // zod returns a rejected promise if a check throws. Left unhandled, it would crash the process.
    result.catch(() => {})
    badOption(
      `The schema of '${command}' is asynchronous, or has thrown an error. It must return its issues synchronously`,
    )
  }

  if (result.issues !== undefined) {
    const message = `The input of '${command}' is not valid: ${describeIssues(result.issues)}`
    throw new QuorateError('InvalidInput', message, { cause: result.issues, outcome: 'unapplied' })
  }
  return result.value
}

/** Returns the keys that lead from the input to the value that an issue is about. */
export function issuePathOf({ path = [] }: Pick<StandardSchemaV1.Issue, 'path'>): PropertyKey[] {
  return path.map((segment) => (typeof segment === 'object' ? segment.key : segment))
}

function describeIssues(issues: readonly StandardSchemaV1.Issue[]): string {
  const description = issues.slice(0, issuesMax).map(describeIssue).join('; ')
  const omittedCount = issues.length - issuesMax
  return omittedCount > 0 ? `${description}; and ${omittedCount} more` : description
}

function describeIssue(issue: StandardSchemaV1.Issue): string {
  const message = truncate(issue.message)
  const keys = issuePathOf(issue).map(String)
  return keys.length === 0 ? message : `${truncate(keys.join('.'))}: ${message}`
}

function truncate(text: string): string {
  return text.length <= issueLengthMax ? text : `${text.slice(0, issueLengthMax)}…`
}
