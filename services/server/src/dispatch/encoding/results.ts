// Validates and encodes the results of operations. Thousands of long polls or watches may be woken by the
// same change, so calls that return the same frozen object share its JSON.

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

interface EncodedResult {
  readonly schema: Schema | null
  readonly codec: Codec
  readonly json: Buffer
}

const resultCache = new WeakMap<object, EncodedResult>()
const eventCaches = new WeakMap<AnyOperation, TurnCache<string>>()

/**
 * Returns the body of a response.
 *
 * @throws {ServiceBug} `bad-result`
 */
export function encodeResult(call: CheckedCall, value: unknown): string | Buffer {
  // Only long polls use the cache. Other results may be rows of the state, whose JSON would then stay in
  // memory for as long as the rows do.
  const isLongPoll = call.operation.kind === 'queries' && call.operation.waits
  if (!isLongPoll || !isFrozenObject(value)) return serializeResult(call, value)

  const { codec } = call.request
  const schema = call.operation.result
  const cached = resultCache.get(value)
  if (cached?.codec === codec && cached.schema === schema) return cached.json

  const json = Buffer.from(`${serializeResult(call, value)}\n`)
  resultCache.set(value, { schema, codec, json })
  return json
}

/** Returns a function that formats a watch's values as events. It throws the errors of `encodeResult`. */
export function createFormat(call: CheckedCall): Format {
  const { codec } = call.request
  const cache = eventCaches.get(call.operation) ?? new TurnCache<string>()
  eventCaches.set(call.operation, cache)

  return (name, value) => {
    if (name !== 'change') {
      return cache.get(value, codec, () => eventText(name, encode(call, value, parseResult) ?? null))
    }

    // Each watcher has its own change object, so the cache is keyed by the row, which they share.
    const change = value as Change
    const variant = `${codec === plainJson} ${change.key}`
    return cache.get(change.after, variant, () => eventText(name, encode(call, change, parseChange)))
  }
}

function isFrozenObject(value: unknown): value is object {
  return typeof value === 'object' && value !== null && Object.isFrozen(value)
}

function serializeResult(call: CheckedCall, value: unknown): string {
  return JSON.stringify({ result: encode(call, value, parseResult) })
}

function encode<Value>(
  call: CheckedCall,
  value: Value,
  parse: (call: CheckedCall, value: Value) => unknown,
): unknown {
  try {
    return call.request.codec.encode(parse(call, value))
  } catch (cause) {
    throw new ServiceBug(500, 'bad-result', `The result of '${call.name}' cannot be sent`, cause)
  }
}

function parseResult({ operation, name }: CheckedCall, value: unknown): unknown {
  return operation.result === null ? value : parseInput(operation.result, name, value)
}

function parseChange(call: CheckedCall, { key, after }: Change): Change {
  return { key, after: after === undefined ? undefined : parseResult(call, after) }
}
