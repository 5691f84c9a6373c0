// Schemas of the commands' inputs. `submit` checks an input before the command reaches the log. Replicas do
// not check it again, because they may have different versions of the schema library.

import { types } from 'node:util'
import type { StandardSchemaV1 } from '@standard-schema/spec'
import { badOption, QuorateError } from '../../errors.ts'

/** A schema of any library that implements [Standard Schema](https://standardschema.dev). */
export type Schema = StandardSchemaV1

/** The parameters of `submit.NAME`. */
export type GivenInput<S> = S extends Schema
  ? undefined extends StandardSchemaV1.InferInput<S>
    ? [input?: StandardSchemaV1.InferInput<S>]
    : [input: StandardSchemaV1.InferInput<S>]
  : never

/** The input that the reducer gets. The schema may convert it, or add defaults. */
export type ParsedInput<S> = S extends Schema ? StandardSchemaV1.InferOutput<S> : never

/** @throws {QuorateError} `BadOption`: a key is not the name of a command, or its value is not a schema */
export function inputParser(
  schemas: object,
  reducers: ReadonlyMap<string, unknown>,
): (command: string, input: unknown) => unknown {
  const byCommand = new Map<string, Schema>(Object.entries(schemas))
  for (const [command, schema] of byCommand) {
    if (!reducers.has(command)) badOption(`inputs.${command} was given, but there is no reducer '${command}'`)
    if (typeof schema?.['~standard']?.validate !== 'function') {
      badOption(`inputs.${command} must be a Standard Schema, such as one of zod, valibot or arktype`)
    }
  }
  return (command, input) => {
    const schema = byCommand.get(command)
    return schema === undefined ? input : parseInput(schema, command, input)
  }
}

/**
 * Returns an input as its schema parses it.
 *
 * @param command name of the input's command, for messages
 * @throws {QuorateError} `InvalidInput`: the input does not fit; `BadOption`: the schema is asynchronous, or
 * throws
 */
export function parseInput(schema: Schema, command: string, input: unknown): unknown {
  const result = schema['~standard'].validate(input)
  if (types.isPromise(result)) {
    // zod also returns a promise if a check throws. Without this handler, an input could end the process.
    result.catch(() => {})
    badOption(
      `The schema of '${command}' is asynchronous, or has thrown an error. It must return its issues synchronously`,
    )
  }
  if (result.issues === undefined) return result.value
  const more = result.issues.length - issuesMax
  const issues =
    result.issues.slice(0, issuesMax).map(describeIssue).join('; ') + (more > 0 ? `; and ${more} more` : '')
  throw new QuorateError('InvalidInput', `The input of '${command}' is not valid: ${issues}`, {
    cause: result.issues,
    outcome: 'unapplied',
  })
}

/** Maximum number of issues in a message. A short input can have tens of thousands. */
const issuesMax = 10

/** Returns the keys that lead from the input to the value that an issue is about. */
export const issuePathOf = ({ path = [] }: Pick<StandardSchemaV1.Issue, 'path'>): PropertyKey[] =>
  path.map((part) => (typeof part === 'object' ? part.key : part))

function describeIssue(issue: StandardSchemaV1.Issue): string {
  const { message } = issue
  const keys = issuePathOf(issue).map(String)
  return keys.length === 0 ? shorten(message) : `${shorten(keys.join('.'))}: ${shorten(message)}`
}

/** A path or a message can quote the whole input. */
const shorten = (text: string): string => (text.length <= 400 ? text : `${text.slice(0, 400)}…`)
