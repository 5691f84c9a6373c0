// Encodes the results of operations. Thousands of calls may wait for one change. If they return the same
// frozen object, they share its JSON.

import type { Change } from '@quorate/client'
import { type Codec, plainJson } from '@quorate/client/internal'
import type { Schema } from '@quorate/core'
import { ServiceBug } from '../../errors.ts'
import type { AnyOperation } from '../../service/operation.ts'
import { eventText } from '../open-calls/event-streams.ts'
import type { CheckedCall } from '../request.ts'
import type { Format } from '../watches/history-feed.ts'
import { parseInput } from './inputs.ts'
import { TurnCache } from './turn-cache.ts'

const sharedResults = new WeakMap<
  object,
  { readonly schema: Schema | null; readonly codec: Codec; readonly json: Buffer }
>()

/** Returns the body of a response. @throws {ServiceBug} `bad-result` */
export function encodeResult(call: CheckedCall, value: unknown): string | Buffer {
  const { codec } = call.request
  const schema = call.operation.result
  const encode = (): string => JSON.stringify({ result: encodeValue(call, () => parseResult(call, value)) })
  // Other results may be rows of the state, whose JSON would then stay in memory as long as they do.
  const mayWait = call.operation.kind === 'queries' && call.operation.waits
  if (!mayWait || typeof value !== 'object' || value === null || !Object.isFrozen(value)) return encode()
  const known = sharedResults.get(value)
  if (known?.codec === codec && known.schema === schema) return known.json
  const json = Buffer.from(`${encode()}\n`)
  sharedResults.set(value, { schema, codec, json })
  return json
}

const sharedEvents = new WeakMap<AnyOperation, TurnCache<string>>()

/** Returns the format of a watch's values. It throws as `encodeResult` does. */
export function createFormat(call: CheckedCall): Format {
  const events = sharedEvents.get(call.operation) ?? new TurnCache<string>()
  sharedEvents.set(call.operation, events)
  const parseChange = ({ key, after }: Change): Change => ({
    key,
    after: after === undefined ? after : parseResult(call, after),
  })
  const { codec } = call.request
  return (name, value) => {
    const isChange = name === 'change'
    const parse = () => (isChange ? parseChange(value as Change) : parseResult(call, value))
    const format = () => eventText(name, encodeValue(call, parse) ?? null)
    if (!isChange) return events.get(value, codec, format)
    const { key, after } = value as Change
    return events.get(after, `${codec === plainJson} ${key}`, format)
  }
}

const parseResult = ({ operation: { result }, name }: CheckedCall, value: unknown): unknown =>
  result === null ? value : parseInput(result, name, value)

function encodeValue({ name, request }: CheckedCall, parse: () => unknown): unknown {
  try {
    return request.codec.encode(parse())
  } catch (cause) {
    throw new ServiceBug(500, 'bad-result', `The result of '${name}' cannot be sent`, cause)
  }
}
