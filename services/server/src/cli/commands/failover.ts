// Lets a long-running command that root started survive the failure of the local node.
//
// Root connects through the operator socket, which needs no token but leads only to the node on this host. To
// reach the other nodes, its peers, the command asks for a delegation: a short-lived token with only the
// permissions that it needs, along with the peers' URLs. The delegation is renewed in the background and
// revoked when the command finishes. The token is kept in this process and is sent only over TLS.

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

const responseTimeoutMs = 2_000
const revokeTimeoutMs = 500
const retryAfterOutageMs = 2_000
const retryAfterRejectionMs = 60_000

/** Besides extending the token, each renewal discovers new nodes. */
const renewalsPerTtl = 10

/** HTTP statuses with which a node reports an outage, as opposed to rejecting the request. */
const outageStatuses = [503, 504]

/**
 * Orders the URLs so that consecutive ones differ in both node and network link. A dead host or network then
 * costs a single timeout, which matters because a lock holder has time for only a few.
 */
export function interleaveUrls(urlsByNode: readonly (readonly string[])[]): string[] {
  const linkCount = Math.max(0, ...urlsByNode.map((urls) => urls.length))
  const interleaved: string[] = []

  for (let round = 0; round < linkCount; round++) {
    for (const [nodeIndex, urls] of urlsByNode.entries()) {
      if (round >= urls.length) continue

      const link = (nodeIndex + round) % urls.length
      interleaved.push(urls[link] as string)
    }
  }

  return interleaved
}

export class Failover implements AsyncDisposable {
  readonly #stop = new AbortController()
  readonly #localNode: Node
  readonly #permissions: Permissions

  /** The CA from `--ca`, which takes precedence over the one in the delegation. */
  readonly #configuredCa: NodeOptions['ca']

  readonly #warn: (line: string) => void

  #token = generateToken()

  /** The latest delegation for `#token`, or `null` while the group has not accepted that token. */
  #delegation: Delegation | null = null

  /** `null` until the local node has granted a delegation. */
  #localNodeid: number | null = null

  #peers: readonly Node[] = []
  #hasWarned = false

  /**
   * Requests a delegation and keeps it alive. Returns `null` if the command asks for no permissions, or
   * connects to anything other than a single operator socket.
   */
  static async start(
    connection: NodeOptions,
    permissions: Permissions | undefined,
    { problem }: Pick<Io, 'problem'>,
  ): Promise<Failover | null> {
    const [url = ''] = connection.urls
    const usesOnlySocket = connection.urls.length === 1 && url.startsWith('unix:')
    if (permissions === undefined || !usesOnlySocket) return null

    const failover = new Failover(new Node(url), permissions, connection.ca, problem)
    const delayMs = await failover.#renew()
    void failover.#keepRenewing(delayMs)
    return failover
  }

  private constructor(
    localNode: Node,
    permissions: Permissions,
    configuredCa: NodeOptions['ca'],
    warn: (line: string) => void,
  ) {
    this.#localNode = localNode
    this.#permissions = permissions
    this.#configuredCa = configuredCa
    this.#warn = warn
  }

  /** Returns the current peers. Pass this as the client's `fallbacks` option. */
  readonly fallbacks = (): readonly Node[] => this.#peers

  /** Revokes the token. If no node responds in time, the token is left to expire. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.#stop.abort()

    const hasUsableToken = this.#delegation?.nodes.some(({ urls }) => urls.length > 0)
    if (hasUsableToken) {
      const call = prepareAdminCall('commands', 'endDelegation', { sha256: hashToken(this.#token) })
      await this.#send(call, AbortSignal.timeout(revokeTimeoutMs))
    }

    for (const node of [this.#localNode, ...this.#peers]) node.close()
  }

  async #keepRenewing(initialDelayMs: number): Promise<void> {
    const { signal } = this.#stop
    let delayMs = initialDelayMs

    while (!signal.aborted) {
      await pause(delayMs, { signal })
      delayMs = await this.#renew()
    }
  }

  /** Creates or renews the delegation. Returns the delay until the next renewal, in milliseconds. */
  async #renew(): Promise<number> {
    const { role, prefixes } = this.#permissions
    const permissions = this.#delegation === null ? { role, prefixes: prefixes ?? undefined } : {}
    const call = prepareAdminCall('commands', 'delegate', { sha256: hashToken(this.#token), ...permissions })
    const response = await this.#send(call, this.#stop.signal)

    // An outage needs no warning here, because the command itself reports it.
    if (response === null) return retryAfterOutageMs

    const failure = failureOf(response)
    if (failure !== null) return this.#handleRejection(failure.message)

    const delegation = call.read(response)
    const isFromLocalNode = response.url === this.#localNode.url
    if (isFromLocalNode) this.#localNodeid = delegation.node
    this.#adopt(delegation)

    // A response from a peer already proves that failover works.
    if (isFromLocalNode) await this.#probePeers(delegation)
    return delegation.ttlMs / renewalsPerTtl
  }

  /** Discards the rejected token. Returns the delay until the next attempt, in milliseconds. */
  #handleRejection(reason: string): number {
    const wasRevoked = this.#delegation !== null

    // A revoked token must stay invalid, so never ask for the same one again.
    this.#token = generateToken()
    this.#delegation = null
    if (wasRevoked) return 0

    this.#warnOnce(reason)
    return retryAfterRejectionMs
  }

  /** Warns the user if no peer currently accepts the token. */
  async #probePeers({ nodes }: Delegation): Promise<void> {
    if (nodes.length === 1 || this.#hasWarned) return

    if (this.#peers.length === 0) {
      this.#warnOnce(`That needs TLS on another node, at its own URL: see "${cliName()} tls enable"`)
      return
    }

    const { signal } = this.#stop
    const { request } = prepareAdminCall('queries', 'identity', undefined)
    const failure = await probeAny(this.#peers, { ...request, responseTimeoutMs, signal })
    if (failure !== null && !signal.aborted) this.#warnOnce(`${failure}. ${peerHint}`)
  }

  /** Records a delegation, and replaces the peer connections if the token, the URLs or the CA changed. */
  #adopt(delegation: Delegation): void {
    const previous = this.#delegation
    const urls = this.#listPeerUrls(delegation)
    const isUnchanged =
      previous !== null &&
      urls.join() === this.#listPeerUrls(previous).join() &&
      delegation.ca === previous.ca

    if (!isUnchanged) {
      const ca = this.#configuredCa ?? delegation.ca ?? undefined
      const oldPeers = this.#peers
      this.#peers = urls.map((url) => new Node(url, { token: this.#token, ca }))
      for (const peer of oldPeers) peer.close()
    }

    this.#delegation = delegation
  }

  #listPeerUrls({ nodes }: Delegation): string[] {
    // The socket already leads to the local node. If that node hangs, trying its URLs would only waste time.
    const peers = nodes.filter(({ node }) => node !== this.#localNodeid)
    return interleaveUrls(peers.map(({ urls }) => urls))
  }

  #warnOnce(reason: string): void {
    if (this.#hasWarned) return

    this.#warn(plain(`This command cannot fail over if this host's node stops. ${reason}`))
    this.#hasWarned = true
  }

  /** Tries each node once. Returns the first success or a rejection by the local node, or else `null`. */
  async #send({ request }: SingleCall<unknown>, signal: AbortSignal): Promise<NodeResponse | null> {
    // Peers can renew a delegation, but it can be created only through the socket.
    const nodes = this.#delegation === null ? [this.#localNode] : [this.#localNode, ...this.#peers]

    for (const node of nodes) {
      if (signal.aborted) break

      const response = await node.attempt({ ...request, responseTimeoutMs, signal })
      if (response instanceof NoResponse) continue

      const isSuccess = response.status < 300
      const isAuthoritative = node === this.#localNode && !outageStatuses.includes(response.status)
      if (isSuccess || isAuthoritative) return response
    }

    return null
  }
}
