// Sends each request to a node as one HTTP request.

import type { Attempt, Channel } from './attempt.ts'
import { encodeJson } from './encode.ts'
import { parseJson } from './json.ts'
import { type CallOptions, webSocketPath } from './messages.ts'
import { protectNames } from './names.ts'
import type { Node, NodeResponse } from './node.ts'
import { type Exchange, type Message, NoResponse, type Reply, type Transport } from './transport.ts'
import { plainJson, typedJson } from './values.ts'

/** Content type of the response to `GET /backup`. */
export const backupType = 'application/vnd.quorate.backup'

/** Returns whether a node, or a proxy in front of it, says that another node should be asked. */
export const isUnavailable = (status: number): boolean => status >= 502 && status <= 504

export interface ChannelOwner {
  readonly node: Node
  /** Ends an attempt, or sends it again. */
  finish(attempt: Attempt, outcome: NodeResponse | NoResponse): void
}

export class HttpChannel implements Channel {
  heardAtMs = 0
  readonly transport: Transport
  readonly #owner: ChannelOwner
  #probe: { readonly exchange: Exchange; readonly outcome: Promise<number | NoResponse> } | null = null

  constructor(transport: Transport, owner: ChannelOwner) {
    this.transport = transport
    this.#owner = owner
  }

  send(attempt: Attempt): void {
    this.#exchange(attempt).catch((error) => attempt.settle(Promise.reject(error)))
  }

  /** Returns the status of the response. Concurrent probes share one request. */
  probe(): Promise<number | NoResponse> {
    if (this.#probe !== null) return this.#probe.outcome
    const exchange = this.transport.send({ method: 'GET', path: webSocketPath, headers: {}, body: undefined })
    const outcome = exchange.reply.then(async (reply) => {
      const end = reply instanceof NoResponse ? reply : await readText(reply, () => {})
      if (this.#probe?.exchange === exchange) this.#probe = null
      if (end instanceof NoResponse) return end
      const { status } = reply as Reply
      if (!isUnavailable(status)) this.heardAtMs = performance.now()
      return status
    })
    this.#probe = { exchange, outcome }
    return outcome
  }

  retire(): void {
    this.#probe?.exchange.abort(new Error('no response to a probe'))
    this.#probe = null
  }

  async #exchange(attempt: Attempt): Promise<void> {
    const { node, finish } = this.#owner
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
    if (reply instanceof NoResponse) return finish(attempt, reply)
    const { status, type } = reply
    if (type === backupType || type.startsWith('text/event-stream'))
      return attempt.startStream({ node, status, body: null }, reply.parts)
    const read = await readText(reply, () => {
      this.heardAtMs = performance.now()
      attempt.noteProgress()
    })
    // After an abort, the text may be incomplete.
    const text = abortion ?? read
    if (text instanceof NoResponse) return finish(attempt, text)
    finish(attempt, { node, status, body: type.startsWith('text/plain') ? text : parseJson(text) })
  }
}

const readText = (reply: Reply, onPart: () => void): Promise<string | NoResponse> =>
  reply.readText(onPart).catch(({ message }: Error) => new NoResponse(message, true))

const headerNames = [
  ['key', 'idempotency-key'],
  ['client', 'quorate-client'],
  ['sequence', 'quorate-sequence'],
  ['deadline', 'quorate-deadline'],
  ['position', 'last-event-id'],
] as const

function encode({ request, token }: Attempt): Message {
  const { method, path, body, call } = request
  const headers: Record<string, string> = token === undefined ? {} : { authorization: `Bearer ${token}` }
  if (call !== undefined) {
    headers['content-type'] = (call.typed ? typedJson : plainJson).mediaType
    for (const [option, name] of headerNames)
      if (call[option] !== undefined) headers[name] = `${call[option]}`
    return { method, path: protectNames(path + formatQuery(call)), headers, body: body as string }
  }
  const isRaw = typeof body === 'string' || body instanceof Uint8Array
  const rawType = typeof body === 'string' ? 'text/plain' : 'application/octet-stream'
  if (body !== undefined) headers['content-type'] = isRaw ? rawType : plainJson.mediaType
  return {
    method,
    path: protectNames(path),
    headers: Object.assign(headers, request.headers),
    body: isRaw || body === undefined ? body : encodeJson(body),
  }
}

function formatQuery({ stale, holdMs }: CallOptions): string {
  const query = [stale && 'stale=true', holdMs && `holdMs=${holdMs}`].filter(Boolean).join('&')
  return query && `?${query}`
}
