// Each entry of `defineService` becomes an endpoint: its rule, its schemas, and a function that responds to a call.

import { types } from 'node:util'
import type { Codec } from '@quorate/client/base'
import { type Caller, type Machine, QuorateError, Rejection, type Schema } from '@quorate/core'
import type { FastifyReply } from 'fastify'
import type { Role } from '../access/rules.ts'
import { RequestError, reportBug, ServiceBug } from '../adapters/http/failures.ts'
import type { CommandDefinition, FindNames, Kind, WatchDefinition } from '../service/operation.ts'
import { Call, type CallOptions, type Host, type StreamHandle, WatchCall } from './call.ts'
import { eventText } from './event-streams.ts'
import { type Format, HistoryFeed, type Report, reportEvents, reportSelected } from './history-feed.ts'
import { type Input, parseInput, schemaFailed } from './inputs.ts'
import { TurnCache } from './turn-cache.ts'
import { reportIfSlow } from './slow-queries.ts'

/** One request, for the version that the group runs. */
export interface Exchange extends CallOptions {
  readonly host: Host
  readonly machine: Machine
  readonly input: Input
  readonly codec: Codec
}

export interface Endpoint
  extends Pick<AnyCommand, 'summary' | 'role' | 'waits' | 'idempotent' | 'audit' | 'inputBytesMax'> {
  readonly kind: Kind | 'events'
  /** `null` if it takes no input. */
  readonly input: Schema | null
  /** Describes the result, or the values of a stream; `null` if the service has no schema for them. */
  readonly result: Schema | null
  /** `null` if identities with prefixes may not call it. */
  readonly names: FindNames<unknown> | null
  /** True if its stream continues after the header `Last-Event-ID`. */
  readonly isResumable?: boolean
  /** Returns the JSON of the response, or the reply that sends a stream. */
  respond(exchange: Exchange): Promise<string | Buffer | FastifyReply>
}

export type Rule = Pick<Endpoint, 'role' | 'input' | 'result' | 'names'>
export type Select = (state: unknown, input: unknown, caller: Caller) => unknown

type AnyCommand = CommandDefinition<Machine, unknown, Schema, Schema>
type AnyWatch = WatchDefinition<Machine, unknown, Schema, Schema>

/** Submits a command of the machine. */
export const submitting = (command: string, rule: Rule): Endpoint => ({
  ...rule,
  kind: 'commands',
  summary: `Submits the command ${command}`,
  async respond(exchange) {
    const submit = Reflect.get(new Call(exchange.host, exchange).submit, command)
    const result = await (submit as (input: unknown) => Promise<unknown>)(exchange.input.given).catch(
      (error) => {
        // The server's own options are valid, and its bodies fit into a message. So only the schema can cause this code.
        throw error instanceof QuorateError && error.code === 'BadOption'
          ? schemaFailed(command, error)
          : error
      },
    )
    return encodeResult(result, exchange.codec)
  },
})

/** Returns a function of the state. */
export const selecting = (name: string, rule: Rule, select: Select): Endpoint => ({
  ...rule,
  kind: 'queries',
  summary: `Returns the result of the query ${name}`,
  respond(exchange) {
    const selected = bindSelect(select, exchange)
    return new Call(exchange.host, exchange).read((state) => encodeResult(selected(state), checked(exchange)))
  },
})

/** Follows a function of the state. */
export const watching = (name: string, rule: Rule, select: Select, formatFor = shareEvents()): Endpoint => ({
  ...rule,
  kind: 'watches',
  summary: `Reports the current state of ${name}, and then each change`,
  isResumable: true,
  respond(exchange) {
    const selected = reportIfSlow(exchange.host.node, exchange.name, bindSelect(select, exchange))
    return sendHistory(exchange, reportSelected(selected, formatFor(exchange)))
  },
})

/** Follows the machine's events. */
export const followingEvents = (role: Role, formatFor = shareEvents()): Endpoint => ({
  kind: 'events',
  summary: "Reports the machine's events",
  role,
  input: null,
  result: null,
  names: null,
  isResumable: true,
  respond: (exchange) => sendHistory(exchange, reportEvents(formatFor(exchange))),
})

/** Runs an operation of `operationsOf`. */
export function running(kind: Kind, definition: AnyCommand | AnyWatch): Endpoint {
  const { names = null } = definition
  const respond: Endpoint['respond'] =
    'open' in definition ? createWatcher(definition) : createRunner(definition)
  const read: Endpoint['respond'] = (exchange) =>
    respond(exchange).catch((error) => {
      throw asFailure(exchange, error)
    })
  return {
    ...definition,
    kind,
    names: names === 'scoped' ? () => ({}) : names,
    // A command may fail after it has changed the state, so its outcome stays unknown.
    respond: kind === 'commands' ? respond : read,
  }
}

/** Returns the error that a client gets if the code of a query or watch throws. */
const asFailure = ({ name }: Exchange, error: unknown): unknown =>
  [Rejection, RequestError, QuorateError].some((known) => error instanceof known)
    ? error
    : queryFailed(name, error)

const queryFailed = (name: string, cause: unknown): ServiceBug =>
  new ServiceBug(500, 'query-failed', `The function of '${name}' has thrown an error`, cause)

function createRunner({ result, run }: AnyCommand): Endpoint['respond'] {
  // Thousands of requests may wait for one change. If they return the same frozen object, they share its JSON.
  const shared = new WeakMap<object, { readonly codec: Codec; readonly json: Buffer }>()
  return async (exchange) => {
    const { codec, host } = exchange
    const value = await run(exchange.input.parse(), new Call(host, exchange))
    const encode = (): string => encodeResult(value, checked(exchange, result))
    if (typeof value !== 'object' || value === null || !Object.isFrozen(value)) return encode()
    const known = shared.get(value)
    if (known?.codec === codec) return known.json
    const json = Buffer.from(`${encode()}\n`)
    shared.set(value, { codec, json })
    return json
  }
}

function createWatcher({ result, open }: AnyWatch): Endpoint['respond'] {
  const formatFor = shareEvents(result)
  return (exchange) => sendFeed(open, formatFor(exchange), exchange)
}

/** Returns the format for each stream of an endpoint. Streams that send the same frozen object encode it only once. */
function shareEvents(schema?: Schema): (exchange: Exchange) => Format {
  const events = new TurnCache<string>()
  return (exchange) => {
    const { encode } = checked(exchange, schema)
    return (name, value) => events.get(value, exchange.codec, () => eventText(name, encode(value) ?? null))
  }
}

/** Returns the function of a query or watch for one call. That function throws a `ServiceBug` or a `Rejection`. */
function bindSelect(select: Select, exchange: Exchange): (state: unknown) => unknown {
  const { name } = exchange
  const input = exchange.input.parse()
  const { caller } = new Call(exchange.host, exchange)
  return (state) => {
    let selected: unknown
    try {
      selected = select(state, input, caller)
    } catch (cause) {
      if (cause instanceof Rejection) throw cause
      throw queryFailed(name, cause)
    }
    if (!types.isPromise(selected)) return selected
    // Without this handler, a rejection of the promise would end the process.
    selected.catch(() => {})
    const cause = new TypeError('Queries and watches must be synchronous')
    throw new ServiceBug(500, 'query-async', `The function of '${name}' has returned a promise`, cause)
  }
}

/** Returns the codec for results that no reducer has returned, so that nothing has checked them yet. */
const checked = ({ name, codec }: Exchange, schema?: Schema): Pick<Codec, 'encode'> => ({
  encode(value) {
    try {
      return codec.encode(schema === undefined ? value : parseInput(schema, name, value))
    } catch (cause) {
      throw new ServiceBug(500, 'bad-result', `The result of '${name}' cannot be sent`, cause)
    }
  },
})

const encodeResult = (result: unknown, codec: Pick<Codec, 'encode'>): string =>
  JSON.stringify({ result: codec.encode(result) })

/** Returns the data of the event `failed`, with which a stream ends. */
const describeFailure = ({ request }: Exchange, error: unknown): object =>
  error instanceof Rejection ? { code: error.code, message: error.message } : reportBug(request, error)

async function sendHistory(exchange: Exchange, report: Report): Promise<FastifyReply> {
  const { host, machine, reply } = exchange
  const { replica, streams } = host.node
  // After this read, the replica has applied every entry that the client can have seen at another node.
  await host.node.read(() => undefined)
  if (replica.version > machine.version)
    throw new RequestError(
      503,
      'version-too-new',
      'The group has just switched to another version. Ask again',
    )
  const position = reply.request.headers['last-event-id'] as string | undefined
  const failed = (error: unknown): object => describeFailure(exchange, error)
  return streams.send(
    reply.request,
    reply,
    (wake) => new HistoryFeed({ replica, report, position, wake, failed }),
  )
}

async function sendFeed(open: AnyWatch['open'], format: Format, exchange: Exchange): Promise<FastifyReply> {
  const { host, reply } = exchange
  const stream: StreamHandle = { wake: () => {}, ends: [] }
  const close = (): void => {
    for (const end of stream.ends.splice(0))
      try {
        end()
      } catch (error) {
        // The other functions must still run, or their subscriptions would leak.
        reply.request.log.error(error)
      }
  }
  try {
    const feed = await open(exchange.input.parse(), new WatchCall(host, exchange, stream))
    let hasFailed = false
    const next = (): string | null => {
      try {
        return hasFailed
          ? null
          : (feed()
              ?.map((value) => format('item', value))
              .join('') ?? null)
      } catch (error) {
        hasFailed = true
        return eventText('failed', describeFailure(exchange, asFailure(exchange, error)))
      }
    }
    return host.node.streams.send(reply.request, reply, (wake) => {
      stream.wake = wake
      return { next, close }
    })
  } catch (error) {
    close()
    throw error
  }
}
