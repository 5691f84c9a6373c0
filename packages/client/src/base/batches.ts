// Sends short requests together, as the calls of one `POST /batch`. Each call keeps its own response. A request over
// HTTP costs both sides more than the command in it, and commands that arrive together share a log entry and a sync.

import { parseJson } from './json.ts'
import { type Exchange, type Message, NoResponse, type Reply, type Transport } from './transport.ts'

/** Limits of a batch. Lengths count the characters of its JSON. */
export const batchLimits = { callsMax: 128, lengthMax: 65_536, callLengthMax: 8_192 } as const

/** While this many requests are in flight, further calls gather for the next one. */
const inFlightMax = 2

/** A request that has taken this many milliseconds no longer holds up further calls. */
const holdUpMs = 50

/** After a batch was rejected, for example by a proxy, calls go alone for this many milliseconds. */
const rejectedMs = 60_000

/** The response to one call of a batch. A string means that the call must be sent alone, and says what became of it. */
export type CallResponse = readonly [status: number, body: string] | 'not-run' | 'response-too-long'

/** The outcome of a call that must be repeated alone, or with new credentials. It is no failure of the node. */
export class SendAlone extends NoResponse {
  constructor(mayHaveApplied: boolean) {
    super('the call must be sent alone', mayHaveApplied)
  }
}

interface Call {
  readonly message: Message
  readonly json: string
  readonly onPart: () => void
  readonly settle: (reply: Reply | NoResponse | Exchange['reply']) => void
  /** Aborts the call, whether it is queued or in flight. */
  abort(reason: Error): void
}

/** Browsers have no `setImmediate`. */
const afterTurn =
  (globalThis as { setImmediate?: (task: () => void) => unknown }).setImmediate ?? queueMicrotask

export class Batches {
  readonly #transport: Transport
  readonly #headers: Message['headers']
  readonly #waiting = new Set<Call>()
  #inFlight = 0
  #isFlushDue = false
  #rejectedUntilMs = 0

  /** @param headers for each request, such as the access token */
  constructor(transport: Transport, headers: Message['headers']) {
    this.#transport = transport
    this.#headers = headers
  }

  /**
   * Like `Transport.send`. The reply can also be `SendAlone`.
   *
   * @param onPart called whenever a part of the batch's response has arrived
   */
  send(message: Message, onPart: () => void): Exchange {
    const json = performance.now() < this.#rejectedUntilMs ? null : encodeCall(message)
    if (json === null) return this.#request(message)
    let settle!: Call['settle']
    const reply: Exchange['reply'] = new Promise((resolve) => {
      settle = resolve
    })
    const abort = (reason: Error): void => {
      this.#waiting.delete(call)
      settle(new NoResponse(reason.message, false))
    }
    const call: Call = { message, json, onPart, settle, abort }
    this.#waiting.add(call)
    this.#flushSoon()
    return { reply, abort: (reason) => call.abort(reason) }
  }

  #request(message: Message): Exchange {
    return this.#transport.send({ ...message, headers: { ...this.#headers, ...message.headers } })
  }

  #flushSoon(): void {
    if (this.#isFlushDue || this.#inFlight >= inFlightMax || this.#waiting.size === 0) return
    this.#isFlushDue = true
    afterTurn(() => {
      this.#isFlushDue = false
      // Full batches gain nothing by waiting.
      while (this.#waiting.size >= (this.#inFlight < inFlightMax ? 1 : batchLimits.callsMax))
        void this.#sendNext()
    })
  }

  async #sendNext(): Promise<void> {
    const calls = this.#takeCalls()
    let isCounted = true
    const makeRoom = (): void => {
      if (isCounted) this.#inFlight -= 1
      isCounted = false
      this.#flushSoon()
    }
    this.#inFlight += 1
    const timer = setTimeout(makeRoom, holdUpMs)
    try {
      await (calls.length === 1 ? this.#sendOne(calls[0] as Call) : this.#sendAll(calls))
    } catch (error) {
      // The transport has rejected the request, for example because of a token with a line break.
      for (const { settle } of calls) settle(Promise.reject(error))
    }
    clearTimeout(timer)
    makeRoom()
  }

  #takeCalls(): Call[] {
    const calls: Call[] = []
    let length = 0
    for (const call of this.#waiting) {
      length += call.json.length
      if (calls.length === batchLimits.callsMax || length > batchLimits.lengthMax) break
      this.#waiting.delete(call)
      calls.push(call)
    }
    return calls
  }

  async #sendOne(call: Call): Promise<void> {
    const exchange = this.#request(call.message)
    call.abort = exchange.abort
    call.settle(await exchange.reply)
  }

  async #sendAll(calls: readonly Call[]): Promise<void> {
    const body = `{"calls":[${calls.map(({ json }) => json).join()}]}`
    const exchange = this.#request({
      method: 'POST',
      path: '/batch',
      headers: { 'content-type': jsonType },
      body,
    })
    const open = new Set(calls)
    for (const call of calls)
      call.abort = (reason) => {
        open.delete(call)
        call.settle(new NoResponse(reason.message, true))
        if (open.size === 0) exchange.abort(reason)
      }
    const replyTo = await this.#readResponses(await exchange.reply, () => {
      for (const { onPart } of open) onPart()
    })
    for (const [place, { settle }] of calls.entries()) settle(replyTo(place))
  }

  /** Returns a function that gives the reply to the call at a place. */
  async #readResponses(
    reply: Reply | NoResponse,
    onPart: () => void,
  ): Promise<(place: number) => Reply | NoResponse> {
    if (reply instanceof NoResponse) return () => reply
    const text = await reply.readText(onPart).catch(({ message }: Error) => new NoResponse(message, true))
    if (text instanceof NoResponse) return () => text
    const { status, type } = reply
    if (status >= 500) return () => new WholeReply(status, type, text)
    const { responses } = Object(parseJson(text)) as {
      readonly responses?: readonly (CallResponse | undefined)[]
    }
    if (status === 200 && Array.isArray(responses)) return (place) => decodeResponse(responses[place])
    // Only the response to the call itself tells its caller what is wrong.
    this.#rejectedUntilMs = performance.now() + rejectedMs
    return () => new SendAlone(status < 300)
  }
}

const jsonType = 'application/json'

/** Returns `null` if the call has bytes, or is too long to gain from a batch. */
function encodeCall({ method, path, headers, body }: Message): string | null {
  if (body instanceof Uint8Array || (body?.length ?? 0) > batchLimits.callLengthMax) return null
  const text = JSON.stringify({ method, path, headers, body })
  return text.length > batchLimits.callLengthMax ? null : text
}

const decodeResponse = (response: CallResponse | undefined): Reply | NoResponse =>
  Array.isArray(response)
    ? new WholeReply(response[0], jsonType, response[1])
    : new SendAlone(response !== 'not-run')

/** A reply that has arrived completely. */
class WholeReply implements Reply {
  readonly status: number
  readonly type: string
  readonly #text: string

  constructor(status: number, type: string, text: string) {
    this.status = status
    this.type = type
    this.#text = text
  }

  get parts(): AsyncIterable<Uint8Array> {
    const bytes = new TextEncoder().encode(this.#text)
    return (async function* () {
      yield bytes
    })()
  }

  readText(): Promise<string> {
    return Promise.resolve(this.#text)
  }
}
