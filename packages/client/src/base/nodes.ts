// The nodes of a service. The client asks the same node until that node stops responding, and then the next. A request
// that a node has not responded to is sent again to another node. So each request must be harmless when it is applied
// twice, or be sent with `askOnce`.

import { allowManyListeners } from '@quorate/lease'
import { SendAlone } from './batches.ts'
import { checkDuration } from './encode.ts'
import { describe, errorOf, failureOf, isFromService, ServiceError } from './errors.ts'
import { type Answer, dayMs, Node, type NodeOptions, type NodeRequest } from './node.ts'
import { NoAnswer } from './transport.ts'

export interface Request
  extends Pick<NodeRequest, 'method' | 'path' | 'headers' | 'body' | 'stays' | 'batchable'> {
  /** How long the service may delay the response while there is no news. Default: not at all. */
  readonly holdMs?: number
  /** How long to wait for the response of a node, in milliseconds. Default: `Nodes.answerMs`. */
  readonly answerMs?: number
  /** Called after an attempt without a response, if the node may have applied the request or may still apply it. */
  unanswered?(): void
}

export interface Patience {
  /** Aborts the attempts. The call then throws the signal's reason. */
  readonly signal?: AbortSignal | undefined
  /**
   * Time after which a failed attempt is not repeated, on the clock of `performance.now()`. Each node is asked at least
   * once, even if that takes longer. Default: `deadlineMs` from now.
   */
  readonly untilMs?: number
}

/** Guides the choice of a node for an event stream. */
interface Choice {
  /** Node whose stream has just ended. It is asked after all others. */
  readonly last: Node | undefined
  readonly tryOthersOn: readonly string[]
}

/** Pause after all nodes have failed to respond. It doubles each time, up to `most`. */
const pauseMs = { first: 50, most: 1_000 }

/**
 * Longest time for an attempt, as a multiple of `answerMs`. At first, an attempt may take one `answerMs`. After each
 * pause, it may take one more.
 */
const patienceMax = 5

/** Time that a group gets after a stall to find its majority again, in milliseconds. */
const handshakeMs = 5_000

export interface NodesOptions extends NodeOptions {
  /** How long to wait for a node before the next one is asked, in milliseconds. Default: 2,000. */
  readonly answerMs?: number
  /** How long to try all nodes while none responds, in milliseconds. Default: 10,000. */
  readonly deadlineMs?: number
  /**
   * Replaces `deadlineMs` while a node says that its group is stalled, as it does until Corosync has excluded a dead
   * host. In milliseconds. Default: 60,000, or `deadlineMs` if that is given.
   */
  readonly standstillMs?: number
  /**
   * Reads the credentials again. It is called when a node rejects them or does not respond. If they have changed, the
   * client retries with the new ones.
   */
  readonly reload?: (() => Credentials) | undefined
  /** Returns further nodes, which have their own credentials. They are tried after those of `urls`. */
  readonly fallbacks?: (() => readonly Node[]) | undefined
  /** Called with a message for people if a request has had no response for five seconds. */
  readonly onWait?: ((message: string) => void) | undefined
}

/** The options with which a client and the nodes authenticate each other. */
export type Credentials = Pick<NodeOptions, 'token' | 'ca' | 'cert' | 'key'>

/** A wait becomes worth a message after this time, in milliseconds. */
export const longWaitMs = 5_000

export interface ClientOptions extends NodesOptions {
  /**
   * URLs of the nodes, such as `https://node1.example:8090`, the nearest first. The client asks the same node until
   * that node stops responding, and then the next.
   */
  readonly urls: readonly string[]
}

export class Nodes {
  readonly answerMs: number
  readonly deadlineMs: number
  /** Time by which a stall extends the deadline of a request, in milliseconds. */
  readonly #extensionMs: number
  #options: NodesOptions
  /** The nodes of `urls`. */
  #given: readonly Node[]
  readonly #problems = new Map<Node, string>()
  #place = 0
  #isClosed = false

  /**
   * @param defaultDeadlineMs the default of `deadlineMs`. Unlike the option, it does not change that of `standstillMs`
   * @throws {TypeError} the list is empty, or an entry is not a URL
   * @throws {ServiceError} `bad-request`: a duration is out of range
   */
  constructor(urls: readonly string[], options: NodesOptions, defaultDeadlineMs = 10_000) {
    const { answerMs = 2_000, deadlineMs = defaultDeadlineMs } = options
    const { standstillMs = options.deadlineMs ?? 60_000 } = options
    if (urls.length === 0) throw new TypeError('Give the URL of at least one node')
    checkDuration('answerMs', answerMs, 1, dayMs)
    checkDuration('deadlineMs', deadlineMs)
    checkDuration('standstillMs', standstillMs)
    this.answerMs = answerMs
    this.deadlineMs = deadlineMs
    this.#extensionMs = standstillMs > deadlineMs ? standstillMs - deadlineMs : 0
    this.#options = options
    this.#given = urls.map((url) => new Node(url, options))
  }

  /** The nodes in the order in which they are tried. */
  get all(): readonly Node[] {
    const { fallbacks } = this.#options
    return fallbacks === undefined ? this.#given : [...this.#given, ...fallbacks()]
  }

  /**
   * Sends a request until a response says what became of it.
   *
   * @param next creates the request for each attempt
   * @throws {ServiceError} `unavailable`: no node could respond, or the client was closed. If a node has said why it
   * cannot serve the request, such as for lack of a majority, its rejection is the `cause`
   */
  ask(next: () => Request, patience?: Patience): Promise<Answer> {
    const { onWait } = this.#options
    if (onWait === undefined) return this.#ask(next, patience)
    let timer: ReturnType<typeof setTimeout> | undefined
    const report = (): void =>
      onWait(`Waiting for ${this.problems ? `a node. ${this.problems}` : this.current.url}`)
    const timed = (): Request => {
      const request = next()
      timer ??= setTimeout(report, (request.holdMs ?? 0) + longWaitMs)
      return request
    }
    return this.#ask(timed, patience).finally(() => clearTimeout(timer))
  }

  async #ask(
    next: () => Request,
    { signal, untilMs = performance.now() + this.deadlineMs }: Patience = {},
  ): Promise<Answer> {
    let mayBeDone = false
    let refusal: ServiceError | undefined
    // The nodes that seem to be stalled, with the time of the last sign of it.
    const waiting = new Map<Node, number>()
    for (let failures = 1, isFirst = true; ; isFirst = false) {
      signal?.throwIfAborted()
      if (this.#isClosed) throw unavailable('The client was closed', mayBeDone)
      const request = next()
      const node = this.current
      // If all nodes are slow, each gets more time when it is asked again.
      const patience = Math.min(Math.ceil(failures / this.all.length), patienceMax)
      const answerMs = (request.answerMs ?? this.answerMs) * patience
      // A call that is repeated goes alone, so that nothing else in a batch can make it fail again.
      const batchable = isFirst && request.batchable
      const answer = await this.attempt(node, { ...request, answerMs, batchable }, signal)
      if (!(answer instanceof NoAnswer)) return answer
      if (answer.mayBeDone) request.unanswered?.()
      // An attempt that this client has aborted says nothing about the node.
      signal?.throwIfAborted()
      mayBeDone ||= answer.mayBeDone
      if (answer instanceof SendAlone) continue
      if (answer instanceof Unavailable) refusal ??= errorOf(answer.answer)
      this.leave(node, answer.message)
      // A first attempt may end before the node can say why it waits. A node that stays silent hangs.
      if (answer instanceof Unavailable ? answer.isStandstill : answer.mayBeDone && patience === 1)
        waiting.set(node, performance.now())
      else if (!mayBeHandshake(answer, waiting.get(node))) waiting.delete(node)
      const endMs = untilMs + (waiting.size > 0 ? this.#extensionMs : 0)
      if (failures >= this.all.length && performance.now() >= endMs)
        throw unavailable(`No node could respond. ${this.problems}`, mayBeDone, refusal)
      const rounds = failures++ / this.all.length
      if (Number.isInteger(rounds))
        await pause(Math.min(pauseMs.first * 2 ** (rounds - 1), pauseMs.most), signal)
    }
  }

  /**
   * Opens an event stream. If the current node rejects it with `too-many-streams` or a code in `tryOthersOn`, asks the
   * others. If none serves it, returns the first rejection. The client's other requests stay with the current node.
   */
  async openStream(next: () => Request, patience: Patience, { last, tryOthersOn }: Choice): Promise<Answer> {
    const refusal = await this.ask(next, patience)
    const code = failureOf(refusal)?.code ?? ''
    if (code !== 'too-many-streams' && !tryOthersOn.includes(code)) return refusal
    const first = this.all.indexOf(last ?? refusal.node) + 1
    for (const node of [...this.all.slice(first), ...this.all.slice(0, first)]) {
      const answer = await this.attempt(node, next(), patience.signal)
      patience.signal?.throwIfAborted()
      if (!(answer instanceof NoAnswer) && failureOf(answer) === null) return answer
    }
    return refusal
  }

  /** The node that is asked at present. */
  get current(): Node {
    const { all } = this
    return all[this.#place % all.length] as Node
  }

  /** Makes one attempt. A response after which another node should be asked also counts as `NoAnswer`. */
  async attempt(node: Node, request: Request, signal?: AbortSignal): Promise<Answer | NoAnswer> {
    if (this.#isClosed) return new NoAnswer('the client was closed', false)
    const { path, holdMs = 0, answerMs = this.answerMs, ...rest } = request
    const held = holdMs === 0 ? path : `${path}${path.includes('?') ? '&' : '?'}holdMs=${holdMs}`
    const answer = await node.attempt({ ...rest, path: held, signal, answerMs: holdMs + answerMs })
    if (answer instanceof NoAnswer || answer.status === 401) {
      this.#reload()
      if (!this.all.includes(node)) return new SendAlone(answer instanceof NoAnswer && answer.mayBeDone)
      if (answer instanceof NoAnswer) return answer
    }
    // The credential of a fallback may expire, or permit less. That is no reason to give up the other nodes.
    if ([401, 403].includes(answer.status) && !this.#given.includes(node))
      return new NoAnswer(describe(answer), false)
    if (isUnavailable(answer)) return new Unavailable(answer)
    this.#problems.delete(node)
    return answer
  }

  /** Replaces all connections if the credentials have changed. */
  #reload(): void {
    const before = this.#options
    const options = { ...before, ...before.reload?.() }
    const isSame = (['token', 'ca', 'cert', 'key'] as const).every(
      (name) => `${options[name]}` === `${before[name]}`,
    )
    if (isSame || this.#isClosed) return
    const replaced = this.#given
    this.#given = replaced.map(({ url }) => new Node(url, options))
    this.#options = options
    this.#problems.clear()
    for (const node of replaced) node.close()
  }

  /** Problem of each node that did not respond when it was last asked, in words. Empty if all responded. */
  get problems(): string {
    return [...this.#problems].map(([{ url }, problem]) => `${url}: ${problem}`).join('; ')
  }

  close(): void {
    this.#isClosed = true
    for (const node of this.#given) node.close()
  }

  /**
   * Switches to the next node, and aborts what the old one has not responded to, except for requests with `stays`. Has
   * no effect if the client has already left that node.
   */
  leave(node: Node, problem: string): void {
    if (this.current !== node) return
    this.#problems.set(node, problem)
    if (this.all.length === 1) return
    this.#place = (this.#place + 1) % this.all.length
    node.abortAttempts()
  }
}

const unavailable = (message: string, mayBeDone: boolean, cause?: ServiceError): ServiceError =>
  new ServiceError('unavailable', message, {
    outcome: mayBeDone ? 'unknown' : 'unapplied',
    ...(cause && { cause }),
  })

/** A response after which another node is asked. Only a node's own 503 proves that the request was not applied. */
class Unavailable extends NoAnswer {
  readonly answer: Answer

  constructor(answer: Answer) {
    // A proxy may return 503 after it has passed the request on.
    super(describe(answer), answer.status !== 503 || !isFromService(answer))
    this.answer = answer
  }

  /**
   * True if the node has waited for its group in vain. A node without a majority rejects requests immediately instead.
   */
  get isStandstill(): boolean {
    return this.answer.status === 504 || failureOf(this.answer)?.code === 'Deadline'
  }
}

/** A stall ends with a new view. Until the members have ended their handshake, no node has a majority. */
const mayBeHandshake = (answer: NoAnswer, standstillAtMs = Number.NEGATIVE_INFINITY): boolean =>
  answer instanceof Unavailable &&
  failureOf(answer.answer)?.code === 'NoQuorum' &&
  performance.now() < standstillAtMs + handshakeMs

const isUnavailable = ({ status }: Answer): boolean => [502, 503, 504].includes(status)

/** Resolves after `ms`, or earlier when the signal fires. */
export function pause(ms: number, signal?: AbortSignal): Promise<void> {
  if (signal?.aborted) return Promise.resolve()
  return new Promise((resolve) => {
    const end = (): void => {
      clearTimeout(timer)
      signal?.removeEventListener('abort', end)
      resolve()
    }
    const timer = setTimeout(end, Math.max(0, ms))
    if (signal !== undefined) allowManyListeners(signal)
    signal?.addEventListener('abort', end)
  })
}
