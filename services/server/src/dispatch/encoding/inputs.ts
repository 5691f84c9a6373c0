// Decodes and validates the input of an operation.
//
// Our clients send typed JSON, which preserves types such as Date and Map. Other clients send plain JSON,
// where such a value has a "plain form", such as a string for a Date. Only the schema knows which strings are
// meant as dates, so the node parses the input, converts the values that the schema complains about, and
// tries again.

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

/** A problem that a schema reports. */
interface Issue {
  readonly path?: readonly (PropertyKey | { readonly key: PropertyKey })[] | undefined

  /** The expected type, which zod and valibot provide. */
  readonly expected?: unknown

  /** For a zod union, the issues of each branch. */
  readonly errors?: readonly (readonly Issue[])[]
}

interface PlainForm {
  readonly kind: string
  readonly example: string
}

/** Replaces one plain form in the input with the value that it stands for. */
type Conversion = () => void

/** The plain forms, by the type that a schema expects. */
const plainForms = new Map<string, PlainForm>([
  ['date', { kind: 'date', example: 'a time with its zone, such as "2027-01-01T02:00:00Z"' }],
  ['bigint', { kind: 'bigint', example: 'a whole number in quotes, such as "5"' }],
  ['map', { kind: 'map', example: 'an array of pairs, such as [["key", "value"]]' }],
  ['set', { kind: 'set', example: 'an array' }],
  ['uint8array', { kind: 'bytes', example: 'a string in base64' }],
])

/** A schema only looks inside a Map after it has been converted, so each level of nesting takes one round. */
const conversionRoundsMax = 10

/** @throws {RequestError} `body-too-large`, `bad-request`, and the errors of `parseInput` */
export function readInput(
  { codec, body, bodySize }: CallRequest,
  name: string,
  { input: schema, inputBytesMax = bodyBytesMax }: AnyOperation,
): Input {
  if (bodySize.bytes > inputBytesMax) {
    throw new RequestError(413, 'body-too-large', `The body must have at most ${inputBytesMax} bytes`)
  }

  const original = decode(codec, body)
  if (schema === null) {
    if (original === undefined) return { original, parsed: undefined }
    throw new RequestError(400, 'bad-request', `'${name}' takes no input. Send no body`)
  }

  // Use the raw body, because the decoded copy would hide an out-of-range number such as 1e999 as `null`.
  if (codec === plainJson) return parsePlainJson(schema, name, body)
  return { original, parsed: parseInput(schema, name, original) }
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
  const readWith = (operation: AnyOperation): Input =>
    readInput({ ...request, body: structuredClone(request.body) }, name, operation)

  // Compare with the restored input, because plain JSON has an array of pairs where the results have a Map.
  let input: unknown
  const older = catchParseError(() => {
    const { original, parsed } = readWith(running)
    input = original
    return parsed
  })
  const newer = catchParseError(() => readWith(newest).parsed)

  if (!needsNewerSchema(input, older, newer)) return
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

/**
 * @throws {QuorateError} `InvalidInput` if the schema rejects the input
 * @throws {ServiceBug} `schema-failed` if the schema itself is broken
 */
export function parseInput(schema: Schema, name: string, input: unknown): unknown {
  try {
    return parseWithSchema(schema, name, input)
  } catch (error) {
    if (isInvalidInput(error)) throw error
    throw new ServiceBug(
      500,
      'schema-failed',
      `The schema of '${name}' is asynchronous, or has thrown an error`,
      error,
    )
  }
}

function isInvalidInput(error: unknown): error is QuorateError {
  return error instanceof QuorateError && error.code === 'InvalidInput'
}

/** Parses plain JSON, converting plain forms in place wherever the schema expects another type. */
function parsePlainJson(schema: Schema, name: string, body: unknown): Input {
  // The wrapper gives the input a parent, so that it can be replaced just like a nested value.
  const root = { input: body }

  for (let round = 0; ; round++) {
    try {
      return { original: root.input, parsed: parseInput(schema, name, root.input) }
    } catch (error) {
      if (!isInvalidInput(error) || round === conversionRoundsMax) throw error

      const issues = error.cause as readonly Issue[]
      const conversions = issues.flatMap((issue) => planConversions(root, ['input'], issue) ?? [])
      if (conversions.length === 0) throw explainPlainForm(issues) ?? error

      for (const convert of conversions) convert()
    }
  }
}

/** Returns a more helpful error if the schema's own message would ask for a type that JSON does not have. */
function explainPlainForm(issues: readonly Issue[]): RequestError | undefined {
  for (const issue of issues) {
    const form = findPlainForm(issue)
    if (form === undefined) continue

    const field = issuePathOf(issue).map(String).join('.') || 'The input'
    return new RequestError(400, 'bad-request', `${field} must be ${form.example}`)
  }
  return undefined
}

/**
 * Returns the conversions that fix an issue, or `null` if its value is not the plain form of the expected
 * type.
 */
function planConversions(root: object, basePath: readonly unknown[], issue: Issue): Conversion[] | null {
  const path = [...basePath, ...issuePathOf(issue)]

  // In a union, choose the first branch whose issues can all be fixed.
  for (const branch of issue.errors ?? []) {
    const plans = branch.map((branchIssue) => planConversions(root, path, branchIssue))
    if (plans.every((plan) => plan !== null)) return plans.flat()
  }

  const key = path.pop()
  const parent = path.reduce<unknown>(getChild, root)
  const converted = fromPlainForm(findPlainForm(issue)?.kind ?? '', getChild(parent, key))
  return converted === undefined ? null : [() => setChild(parent, key, converted)]
}

function findPlainForm({ expected }: Issue): PlainForm | undefined {
  return plainForms.get(`${expected}`.toLowerCase())
}

function getChild(parent: unknown, key: unknown): unknown {
  if (parent instanceof Map) return parent.get(key)
  if (!Object.hasOwn(parent ?? {}, key as string)) return undefined
  return (parent as Record<string, unknown>)[key as string]
}

function setChild(parent: unknown, key: unknown, value: unknown): void {
  if (parent instanceof Map) {
    parent.set(key, value)
  } else {
    Object.assign(parent as object, { [key as string]: value })
  }
}
