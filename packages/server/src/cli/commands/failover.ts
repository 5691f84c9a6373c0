// Failover for root's commands. The operator's socket needs no token, but leads only to this host's node. So
// a command that runs for long gets a delegation: a short-lived token for the other nodes, with only the
// permissions that it needs. The token stays in this process, and is sent only over TLS.

import type { Delegation, Permissions } from '@quorate/client'
import { type NodeResponse, pause } from '@quorate/client/base'
import { failureOf, Node, NoResponse } from '@quorate/client/internal'
import { generateToken, hashToken } from '../../access/tokens.ts'
import { cliName } from '../../service/cli-name.ts'
import { plain } from '../command-line/index.ts'
import type { Io } from '../command-line/io.ts'
import type { NodeOptions } from '../command-line/nodes.ts'
import { peerHint, probeAny } from './probe.ts'
import { prepareAdminCall, type SingleCall } from './single-calls.ts'

/** How long to wait for one node, and how long to pause after all have failed, in milliseconds. */
const responseTimeoutMs = 2_000

/** Each renewal also learns of new nodes. */
const renewalsPerTtl = 10

/**
 * Orders the URLs of the nodes so that neighbours differ in both node and link. A dead host or a dead network
 * then costs one timeout. A lock has time for only a few.
 */
export function alternate(urlsByNode: readonly (readonly string[])[]): string[] {
  const linksMax = Math.max(0, ...urlsByNode.map(({ length }) => length))
  return Array.from({ length: linksMax }, (_, round) =>
    urlsByNode.flatMap((urls, place) =>
      round < urls.length ? (urls[(place + round) % urls.length] ?? []) : [],
    ),
  ).flat()
}

export class Failover implements AsyncDisposable {
  readonly #stop = new AbortController()
  readonly #socket: Node
  readonly #needs: Permissions
  readonly #givenCa: NodeOptions['ca']
  readonly #warn: (line: string) => void
  #token = generateToken()
  /** The last response for `#token`; `null` until the token was created. */
  #delegation: Delegation | null = null
  /** Id of this host's node. The socket leads to it, so its URLs would only cost time if it hangs. */
  #self: number | null = null
  #others: readonly Node[] = []
  #hasWarned = false

  /** Returns `null` unless the command has `needs`, and knows only the operator's socket. */
  static async start(
    connection: NodeOptions,
    needs: Permissions | undefined,
    { problem }: Pick<Io, 'problem'>,
  ): Promise<Failover | null> {
    const [url = '', other] = connection.urls
    if (needs === undefined || other !== undefined || !url.startsWith('unix:')) return null
    const failover = new Failover(new Node(url), needs, connection.ca, problem)
    void failover.#keepRenewing(await failover.#renew())
    return failover
  }

  private constructor(
    socket: Node,
    needs: Permissions,
    givenCa: NodeOptions['ca'],
    warn: (line: string) => void,
  ) {
    this.#socket = socket
    this.#needs = needs
    this.#givenCa = givenCa
    this.#warn = warn
  }

  /** The option of the same name for the command's client. */
  readonly fallbacks = (): readonly Node[] => this.#others

  /** Revokes the token. If no node responds soon, it expires instead. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.#stop.abort()
    const call = prepareAdminCall('commands', 'endDelegation', { sha256: hashToken(this.#token) })
    const hasToken = this.#delegation?.nodes.some(({ urls }) => urls.length > 0)
    if (hasToken) await this.#send(call, AbortSignal.timeout(500))
    for (const node of [this.#socket, ...this.#others]) node.close()
  }

  async #keepRenewing(firstPauseMs: number): Promise<void> {
    const { signal } = this.#stop
    for (let pauseMs = firstPauseMs; !signal.aborted; pauseMs = await this.#renew()) {
      await pause(pauseMs, { signal })
    }
  }

  /** Creates or renews the token. Returns the time until the next call, in milliseconds. */
  async #renew(): Promise<number> {
    const { role, prefixes } = this.#needs
    const permissions = this.#delegation === null ? { role, prefixes: prefixes ?? undefined } : {}
    const call = prepareAdminCall('commands', 'delegate', { sha256: hashToken(this.#token), ...permissions })
    const response = await this.#send(call, this.#stop.signal)
    // The command itself reports an outage.
    if (response === null) return responseTimeoutMs
    const failure = failureOf(response)
    if (failure === null) {
      const delegation = call.read(response)
      if (response.url === this.#socket.url) this.#self = delegation.node
      this.#use(delegation)
      // A response from another node is proof enough.
      if (response.url === this.#socket.url) await this.#probe(delegation)
      return delegation.ttlMs / renewalsPerTtl
    }
    // A token that was revoked must stay invalid, so it is replaced.
    const wasRevoked = this.#delegation !== null
    if (!wasRevoked) this.#warnOnce(failure.message)
    this.#token = generateToken()
    this.#delegation = null
    return wasRevoked ? 0 : 60_000
  }

  /** Warns unless another node accepts the token now. */
  async #probe({ nodes }: Delegation): Promise<void> {
    if (nodes.length === 1 || this.#hasWarned) return
    if (this.#others.length === 0) {
      return this.#warnOnce(`That needs TLS on another node, at its own URL: see "${cliName()} tls enable"`)
    }
    const { signal } = this.#stop
    const failure = await probeAny(this.#others, {
      ...prepareAdminCall('queries', 'identity', undefined).request,
      responseTimeoutMs,
      signal,
    })
    if (failure !== null && !signal.aborted) this.#warnOnce(`${failure}. ${peerHint}`)
  }

  #use(delegation: Delegation): void {
    const { ca } = delegation
    const urls = this.#listUrls(delegation)
    if (
      this.#delegation === null ||
      `${urls}` !== `${this.#listUrls(this.#delegation)}` ||
      ca !== this.#delegation.ca
    ) {
      const replaced = this.#others
      this.#others = urls.map(
        (url) => new Node(url, { token: this.#token, ca: this.#givenCa ?? ca ?? undefined }),
      )
      for (const node of replaced) node.close()
    }
    this.#delegation = delegation
  }

  #listUrls({ nodes }: Delegation): string[] {
    return alternate(nodes.filter(({ node }) => node !== this.#self).map(({ urls }) => urls))
  }

  #warnOnce(reason: string): void {
    if (!this.#hasWarned) {
      this.#warn(plain(`This command cannot fail over if this host's node stops. ${reason}`))
    }
    this.#hasWarned = true
  }

  /** Asks each node once. Returns the first success, or a rejection by this host's node, or else `null`. */
  async #send({ request }: SingleCall<unknown>, signal: AbortSignal): Promise<NodeResponse | null> {
    // Only the socket can create a token.
    for (const node of [this.#socket, ...(this.#delegation === null ? [] : this.#others)]) {
      if (signal.aborted) break
      const response = await node.attempt({ ...request, responseTimeoutMs, signal })
      if (response instanceof NoResponse) continue
      if (response.status < 300 || (node === this.#socket && ![503, 504].includes(response.status))) {
        return response
      }
    }
    return null
  }
}
