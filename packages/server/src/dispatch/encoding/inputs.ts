// The inputs of operations: how a request's JSON becomes a value.

import { type Codec, fromPlainForm, plainJson } from '@quorate/client/internal'
import { QuorateError, type Schema } from '@quorate/core'
import {
  catchParseError,
  issuePathOf,
  needsNewerSchema,
  parseInput as parseWithSchema,
} from '@quorate/core/internal'
import { RequestError, ServiceBug } from '../../errors.ts'
import { bodyBytesMax } from '../../overload/limits.ts'
import type { AnyOperation } from '../../service/operation.ts'
import type { CallRequest, Input } from '../request.ts'

/** @throws {RequestError} `body-too-large`, `bad-request`, and as `parseInput` */
export function readInput(
  { codec, body, bodySize }: CallRequest,
  name: string,
  { input: schema, inputBytesMax = bodyBytesMax }: AnyOperation,
): Input {
  if (bodySize.bytes > inputBytesMax) {
    throw new RequestError(413, 'body-too-large', `The body must have at most ${inputBytesMax} bytes`)
  }
  const given = decode(codec, body)
  if (schema === null && given !== undefined) {
    throw new RequestError(400, 'bad-request', `'${name}' takes no input. Send no body`)
  }
  if (schema === null) return { given, parsed: undefined }
  if (codec !== plainJson) return { given, parsed: parseInput(schema, name, given) }
  // The decoded copy would hide a number that is too large, such as 1e999, as `null`.
  const { input, parsed, failure } = restoreTypes(body, name, schema)
  if (failure !== undefined) throw failure
  return { given: input, parsed: parsed === undefined ? parseInput(schema, name, input) : parsed.value }
}

/**
 * During an upgrade, rejects an input that was written for the newest version of an operation (C1.2).
 *
 * @throws {RequestError} `version-too-old`
 */
export function checkInputVersion(
  request: CallRequest,
  name: string,
  running: AnyOperation,
  newest: AnyOperation,
): void {
  // `readInput` rejects an oversized body before any schema sees it.
  const isOversized = request.bodySize.bytes > (running.inputBytesMax ?? bodyBytesMax)
  if (running.input === newest.input || isOversized) return

  // Reading restores types such as Date in place, so each version needs its own copy of the body.
  const parseWith = (operation: AnyOperation) =>
    catchParseError(
      () => readInput({ ...request, body: structuredClone(request.body) }, name, operation).parsed,
    )

  const input = decode(request.codec, request.body)
  if (!needsNewerSchema(input, parseWith(running), parseWith(newest))) return
  throw new RequestError(
    503,
    'version-too-old',
    `This input of '${name}' needs a newer version of the service than the group runs. Upgrade all nodes first`,
  )
}

function decode(codec: Codec, body: unknown): unknown {
  try {
    return codec.decode(body)
  } catch (error) {
    throw new RequestError(400, 'bad-request', (error as Error).message)
  }
}

interface Root {
  readonly input: unknown
  parsed?: { readonly value: unknown }
  failure?: QuorateError | undefined
}

/** @throws {QuorateError} `InvalidInput` @throws {ServiceBug} `schema-failed` */
export function parseInput(schema: Schema, name: string, input: unknown): unknown {
  try {
    return parseWithSchema(schema, name, input)
  } catch (error) {
    throw error instanceof QuorateError && error.code === 'InvalidInput' ? error : schemaFailed(name, error)
  }
}

const schemaFailed = (name: string, cause: unknown): ServiceBug =>
  new ServiceBug(
    500,
    'schema-failed',
    `The schema of '${name}' is asynchronous, or has thrown an error`,
    cause,
  )

/**
 * A problem that a schema reports. zod and valibot name the type that they expect, and zod the problems of a
 * union.
 */
interface Issue {
  readonly path?: readonly (PropertyKey | { readonly key: PropertyKey })[] | undefined
  readonly expected?: unknown
  readonly errors?: readonly (readonly Issue[])[]
}

/** The plain forms, by the type that a schema expects. */
const forms = new Map([
  ['date', { kind: 'date', example: 'a time with its zone, such as "2027-01-01T02:00:00Z"' }],
  ['bigint', { kind: 'bigint', example: 'a whole number in quotes, such as "5"' }],
  ['map', { kind: 'map', example: 'an array of pairs, such as [["key", "value"]]' }],
  ['set', { kind: 'set', example: 'an array' }],
  ['uint8array', { kind: 'bytes', example: 'a string in base64' }],
])

/** A schema looks into a Map only once it is one. So each level of nested Maps needs a round. */
const roundsMax = 10

function restoreTypes(input: unknown, name: string, schema: Schema): Root {
  const root: Root = { input }
  for (let round = 0; round < roundsMax; round++) {
    const issues = tryParse(schema, name, root)
    const repairs = issues.flatMap((issue) => planRepairs(root, ['input'], issue) ?? [])
    if (repairs.length === 0) {
      for (const issue of issues) rejectOtherForm(issue)
      break
    }
    for (const repair of repairs) repair()
    root.failure = undefined
  }
  return root
}

/** The schema's own message would ask for a type that JSON cannot have. */
function rejectOtherForm(issue: Issue): void {
  const form = forms.get(`${issue.expected}`.toLowerCase())
  if (form === undefined) return
  const field = issuePathOf(issue).map(String).join('.') || 'The input'
  throw new RequestError(400, 'bad-request', `${field} must be ${form.example}`)
}

/** Sets `root.parsed`, or else sets `root.failure` and returns the issues. */
function tryParse(schema: Schema, name: string, root: Root): readonly Issue[] {
  try {
    root.parsed = { value: parseInput(schema, name, root.input) }
    return []
  } catch (error) {
    if (!(error instanceof QuorateError && error.code === 'InvalidInput')) throw error
    root.failure = error
    return error.cause as readonly Issue[]
  }
}

/**
 * Returns the conversions that remove an issue; `null` if its value is not the plain form of the expected
 * type.
 */
function planRepairs(root: object, base: readonly unknown[], issue: Issue): (() => void)[] | null {
  const keys = [...base, ...issuePathOf(issue)]
  for (const branch of issue.errors ?? []) {
    const plans = branch.map((each) => planRepairs(root, keys, each))
    if (plans.every((plan) => plan !== null)) return plans.flat()
  }
  const key = keys.pop()
  const parent = keys.reduce<unknown>(partOf, root)
  const value = fromPlainForm(forms.get(`${issue.expected}`.toLowerCase())?.kind ?? '', partOf(parent, key))
  if (value === undefined) return null
  return [
    () =>
      parent instanceof Map
        ? parent.set(key, value)
        : Object.assign(parent as object, { [key as string]: value }),
  ]
}

function partOf(whole: unknown, key: unknown): unknown {
  if (whole instanceof Map) return whole.get(key)
  return Object.hasOwn(whole ?? {}, key as string)
    ? (whole as Record<string, unknown>)[key as string]
    : undefined
}
