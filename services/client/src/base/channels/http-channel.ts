// The HTTP channel, which sends each attempt as a separate HTTP request.
//
// Nodes identify themselves in the `Quorate-Node` response header. The channel uses it to tell a node's
// responses from a proxy's, and to detect a load balancer in front of several nodes.

import { reasonOf } from '@quorate/util'
import { encodeJson } from '../encode.ts'
import { isUnavailable } from '../errors.ts'
import { parseJson } from '../json.ts'
import { protectNames } from '../names.ts'
import type { NodeResponse } from '../request.ts'
import { plainJson, typedJson } from '../values.ts'
import type { Attempt, Channel } from './attempt.ts'
import { type CallOptions, webSocketPath } from './messages.ts'
import { type Exchange, type Message, NoResponse, type Reply, type Transport } from './transport.ts'

/** Content type of the response to `GET /backup`. */
export const backupType = 'application/vnd.quorate.backup'

/** The id reported by a node that is still replaying its log, and does not know its real id yet. */
const replayingNodeid = '0'

interface Probe {
  readonly exchange: Exchange
  readonly outcome: Promise<NodeResponse | NoResponse>
}

export class HttpChannel implements Channel {
  heardAtMs = 0
  isBalanced = false
  readonly transport: Transport

  readonly #url: string

  /** Id of the first node that responded on this channel. */
  #firstNodeid: string | undefined

  #pendingProbe: Probe | null = null

  constructor(url: string, transport: Transport) {
    this.#url = url
    this.transport = transport
  }

  send(attempt: Attempt): void {
    this.#runAttempt(attempt).catch((error) => attempt.settle(Promise.reject(error)))
  }

  /** Concurrent probes share one request. */
  probe(): Promise<NodeResponse | NoResponse> {
    if (this.#pendingProbe !== null) return this.#pendingProbe.outcome

    const exchange = this.transport.send({ method: 'GET', path: webSocketPath, headers: {}, body: undefined })
    const outcome = exchange.reply.then(async (reply) => {
      const response = reply instanceof NoResponse ? reply : await this.#readResponse(reply, () => {})
      if (this.#pendingProbe?.exchange === exchange) this.#pendingProbe = null
      return response
    })

    this.#pendingProbe = { exchange, outcome }
    return outcome
  }

  retire(): void {
    const timeout = Object.assign(new Error('no response to a probe'), { code: 'ETIMEDOUT' })
    this.#pendingProbe?.exchange.abort(timeout)
    this.#pendingProbe = null
    this.transport.closeIdle()
  }

  async #runAttempt(attempt: Attempt): Promise<void> {
    const exchange = this.transport.send(encodeRequest(attempt))
    let abortOutcome: NoResponse | null = null
    attempt.inFlight = {
      channel: this,
      get isSent() {
        return exchange.isSent()
      },
      abort(reason) {
        abortOutcome = new NoResponse(reason, true)
        exchange.abort(new Error(reason))
      },
    }

    const reply = await exchange.reply
    if (reply instanceof NoResponse) return attempt.settle(reply)

    const isStream = reply.type === backupType || reply.type.startsWith('text/event-stream')
    if (isStream && reply.nodeid !== undefined) return attempt.startStream(this.#url, reply.parts)

    const response = await this.#readResponse(reply, () => attempt.recordProgress())
    // An abort takes precedence, because it may have truncated the body.
    attempt.settle(abortOutcome ?? response)
  }

  #readResponse(
    { status, type, nodeid, readText }: Reply,
    onPart: () => void,
  ): Promise<NodeResponse | NoResponse> {
    this.#detectBalancer(nodeid)

    // A proxy that reports the node as unavailable is not a sign of life.
    const isSignOfLife = nodeid !== undefined || !isUnavailable(status)
    const recordPart = (): void => {
      if (isSignOfLife) this.heardAtMs = performance.now()
      onPart()
    }

    return readText(recordPart).then(
      (text) => ({
        url: this.#url,
        status,
        body: type.startsWith('text/plain') ? text : parseJson(text),
        isOwn: nodeid !== undefined,
      }),
      (error) => new NoResponse(reasonOf(error), true),
    )
  }

  #detectBalancer(nodeid: string | undefined): void {
    if (nodeid === undefined || nodeid === replayingNodeid) return

    this.#firstNodeid ??= nodeid
    if (nodeid !== this.#firstNodeid) this.isBalanced = true
  }
}

/** The call options that are sent as headers. */
const optionHeaders = [
  { option: 'key', header: 'idempotency-key' },
  { option: 'client', header: 'quorate-client' },
  { option: 'sequence', header: 'quorate-sequence' },
  { option: 'deadline', header: 'quorate-deadline' },
  { option: 'position', header: 'last-event-id' },
] as const

function encodeRequest({ request, credentials }: Attempt): Message {
  const { method, path, body, call } = request
  const token = credentials?.token
  const headers: Record<string, string> = token === undefined ? {} : { authorization: `Bearer ${token}` }

  if (call !== undefined) {
    // The body of a call to an operation is already encoded.
    addCallHeaders(headers, call)
    return { method, path: protectNames(path + formatQuery(call)), headers, body: body as string }
  }
  if (body === undefined) return { method, path: protectNames(path), headers, body }

  headers['content-type'] = plainJson.mediaType
  return { method, path: protectNames(path), headers, body: encodeJson(body) }
}

function addCallHeaders(headers: Record<string, string>, call: CallOptions): void {
  const codec = call.typed ? typedJson : plainJson
  headers['content-type'] = codec.mediaType

  for (const { option, header } of optionHeaders) {
    if (call[option] !== undefined) headers[header] = `${call[option]}`
  }
}

function formatQuery({ stale, holdMs }: CallOptions): string {
  const parameters: string[] = []
  if (stale) parameters.push('stale=true')
  if (holdMs) parameters.push(`holdMs=${holdMs}`)

  return parameters.length === 0 ? '' : `?${parameters.join('&')}`
}
