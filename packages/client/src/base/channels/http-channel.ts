// Sends each request to a node as one HTTP request.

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

/** The header `Quorate-Node` of a node that still replays its log. */
const replayingNodeid = '0'

export class HttpChannel implements Channel {
  heardAtMs = 0
  isBalanced = false
  readonly transport: Transport
  readonly #url: string
  /** The node that has responded first. */
  #nodeid: string | undefined
  #probe: { readonly exchange: Exchange; readonly outcome: Promise<NodeResponse | NoResponse> } | null = null

  constructor(url: string, transport: Transport) {
    this.#url = url
    this.transport = transport
  }

  send(attempt: Attempt): void {
    this.#exchange(attempt).catch((error) => attempt.settle(Promise.reject(error)))
  }

  /** Concurrent probes share one request. */
  probe(): Promise<NodeResponse | NoResponse> {
    if (this.#probe !== null) return this.#probe.outcome
    const exchange = this.transport.send({ method: 'GET', path: webSocketPath, headers: {}, body: undefined })
    const outcome = exchange.reply.then(async (reply) => {
      const end = reply instanceof NoResponse ? reply : await this.#read(reply, () => {})
      if (this.#probe?.exchange === exchange) this.#probe = null
      return end
    })
    this.#probe = { exchange, outcome }
    return outcome
  }

  retire(): void {
    this.#probe?.exchange.abort(new Error('no response to a probe'))
    this.#probe = null
    this.transport.closeIdle()
  }

  async #exchange(attempt: Attempt): Promise<void> {
    const exchange = this.transport.send(encode(attempt))
    let abortion: NoResponse | null = null
    attempt.flight = {
      channel: this,
      get isSent() {
        return exchange.isSent()
      },
      abort(reason) {
        abortion = new NoResponse(reason, true)
        exchange.abort(new Error(reason))
      },
    }
    const reply = await exchange.reply
    if (reply instanceof NoResponse) return attempt.settle(reply)
    const isStream = reply.type === backupType || reply.type.startsWith('text/event-stream')
    if (isStream && reply.nodeid !== undefined) return attempt.startStream(this.#url, reply.parts)
    const read = await this.#read(reply, () => attempt.noteProgress())
    // After an abort, the text may be incomplete.
    attempt.settle(abortion ?? read)
  }

  #read({ status, type, nodeid, readText }: Reply, onPart: () => void): Promise<NodeResponse | NoResponse> {
    if (nodeid !== undefined && nodeid !== replayingNodeid) {
      this.#nodeid ??= nodeid
      this.isBalanced ||= nodeid !== this.#nodeid
    }
    const hear = (): void => {
      if (nodeid !== undefined || !isUnavailable(status)) this.heardAtMs = performance.now()
      onPart()
    }
    return readText(hear).then(
      (text) => ({
        url: this.#url,
        status,
        body: type.startsWith('text/plain') ? text : parseJson(text),
        isOwn: nodeid !== undefined,
      }),
      (error) => new NoResponse(reasonOf(error), true),
    )
  }
}

const headerNames = [
  ['key', 'idempotency-key'],
  ['client', 'quorate-client'],
  ['sequence', 'quorate-sequence'],
  ['deadline', 'quorate-deadline'],
  ['position', 'last-event-id'],
] as const

function encode({ request, credentials }: Attempt): Message {
  const token = credentials?.token
  const { method, path, body, call } = request
  const headers: Record<string, string> = token === undefined ? {} : { authorization: `Bearer ${token}` }
  if (call !== undefined) {
    headers['content-type'] = (call.typed ? typedJson : plainJson).mediaType
    for (const [option, name] of headerNames) {
      if (call[option] !== undefined) headers[name] = `${call[option]}`
    }
    return { method, path: protectNames(path + formatQuery(call)), headers, body: body as string }
  }
  if (body !== undefined) headers['content-type'] = plainJson.mediaType
  return { method, path: protectNames(path), headers, body: body === undefined ? body : encodeJson(body) }
}

function formatQuery({ stale, holdMs }: CallOptions): string {
  const query = [stale && 'stale=true', holdMs && `holdMs=${holdMs}`].filter(Boolean).join('&')
  return query && `?${query}`
}
