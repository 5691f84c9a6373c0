// Decides where a node listens, which certificate it presents, and which URL it advertises.
//
// By default, a node serves plain HTTP on the loopback address. Once the group has a CA, the node issues
// itself a certificate and listens on all addresses. The endpoint follows the local replica's copy of the CA,
// so this switch needs neither a restart nor a majority.

import { hostname } from 'node:os'
import type { Replica } from '@quorate/core'
import type { Log } from '../../overload/log-limits.ts'
import { formatServerUrl, isWildcard } from '../http/listen.ts'
import type { Port } from '../http/port.ts'
import { findCa, loadCertificates } from './ca.ts'
import type { Certified } from './certificates.ts'
import type { Tls, TlsPair } from './files.ts'
import { listNames } from './names.ts'

/** Settings that control how clients reach a node. */
export interface EndpointOptions {
  /**
   * A certificate and a key from your own CA. Default: the node certifies itself once the group has a
   * CA, and speaks plain HTTP until then.
   */
  readonly tls?: Tls | null

  /**
   * URL of this node for clients on other hosts; `null` if they cannot reach it. Default: the URL at which it
   * listens.
   */
  readonly advertise?: string | null | undefined

  /**
   * Addresses of this host, for its certificate. The first is in the URL of a node that listens on all
   * addresses. Default: those of its links in the node list, or else the host name.
   */
  readonly addresses?: readonly string[]
}

interface Settings extends EndpointOptions {
  readonly allowedHosts: readonly string[]

  /** Whether the node admits clients without a token. It then never exposes its port automatically. */
  readonly insecure: boolean

  readonly log: Log

  /** Returns the addresses of this node in the current node list. A reload can add a link. */
  listLinkAddresses(): readonly string[]

  /** Receives the URL for clients on other hosts whenever it may have changed. */
  onAdvertisedUrl(url: string | null): void
}

/**
 * How often to check whether the certificate is due for renewal or lacks an address, such as one that
 * Pacemaker has moved to this host.
 */
const updateIntervalMs = 5_000

/** Age at which a node replaces its certificate: a third of its TTL. */
const renewalAgeMs = 30 * 86_400_000

const loopback = '127.0.0.1'

interface IssuedCertificate {
  readonly pair: Certified

  /** Changes whenever the CA or the node's names do. */
  readonly cacheKey: string

  readonly issuedAtMs: number
}

export class Endpoint {
  readonly #replica: Replica
  readonly #port: Port
  readonly #settings: Settings
  readonly #cleanups: readonly (() => void)[]

  /** The address that the operator has chosen. */
  #configuredHost: string | undefined

  /** Where the port listens; `null` until it does. A `host` of `null` stands for all addresses. */
  #bound: { readonly host: string | null; readonly port: number } | null = null

  #issued: IssuedCertificate | null = null

  /** The certificate and client CA that the port currently uses. */
  #installed: { readonly pair: TlsPair | null; readonly ca: string | undefined } = {
    pair: null,
    ca: undefined,
  }

  #problem: string | null = null

  /** Each update is chained to this promise, so that updates never overlap. */
  #lastUpdate: Promise<void> = Promise.resolve()

  #isClosed = false

  constructor(replica: Replica, port: Port, settings: Settings) {
    this.#replica = replica
    this.#port = port
    this.#settings = settings

    const update = (): void => {
      if (this.#bound !== null) void this.update()
    }
    const timer = setInterval(update, updateIntervalMs).unref()
    settings.tls?.on('change', update)

    this.#cleanups = [
      () => clearInterval(timer),
      () => settings.tls?.off('change', update),
      replica.on('metadata', update),
    ]

    // A configured URL holds even if `listen` is never called, because the node is handed an open socket.
    settings.onAdvertisedUrl(this.advertisedUrl)
  }

  /** Whether the operator has given this node a certificate. */
  get hasOwnCertificate(): boolean {
    return Boolean(this.#settings.tls)
  }

  /** The certificate and key that the operator has given this node; `null` if there are none. */
  get ownFiles(): Tls | null {
    return this.#settings.tls ?? null
  }

  /** Whether clients on other hosts must use TLS. */
  get isSecure(): boolean {
    return this.hasOwnCertificate || findCa(this.#replica) !== undefined
  }

  /** URL at which the node listens; `null` until it does. */
  get url(): string | null {
    if (this.#bound === null) return null
    return this.#formatUrl(this.#bound.host ?? this.#primaryAddress, this.#bound.port)
  }

  /** URL for clients on other hosts; `null` if they cannot reach this node. */
  get advertisedUrl(): string | null {
    const { advertise } = this.#settings
    if (advertise !== undefined) return advertise
    if (this.#bound === null) return null

    const { host, port } = this.#bound
    const isDefaultLoopback = this.#configuredHost === undefined && host !== null
    if (isDefaultLoopback) return null

    const listensEverywhere = host === null || isWildcard(host)
    const url = this.#formatUrl(listensEverywhere ? this.#primaryAddress : host, port)

    // An address with a zone, such as fe80::1%eth0, has no URL.
    return URL.canParse(url) ? url : null
  }

  /** The reason why the last update failed, or `null` if it succeeded. */
  get problem(): string | null {
    return this.#problem
  }

  /** See `OpenNode.listen`. */
  async listen(port: number, host: string | undefined): Promise<string> {
    this.#configuredHost = host

    // Install the certificate before the first client can connect.
    await this.update()

    const initialHost = host ?? loopback
    const boundPort = await this.#port.listen(port, initialHost)
    this.#bound = { host: initialHost, port: boundPort }

    // Now that the port is bound, it may have to move from loopback to all addresses.
    await this.update()
    return this.url as string
  }

  /** Brings the port up to date. Never rejects: it logs a failure, sets `problem`, and tries again later. */
  update(): Promise<void> {
    this.#lastUpdate = this.#lastUpdate.then(async () => {
      try {
        const ca = findCa(this.#replica)
        await this.#installCertificate(ca)
        await this.#rebind(this.#chooseHost(ca))
        this.#problem = null
      } catch (error) {
        const problem = `This node cannot offer TLS to the network, and keeps trying: ${(error as Error).message}`
        if (problem !== this.#problem && !this.#isClosed) this.#settings.log.error(problem)
        this.#problem = problem
      }

      this.#settings.onAdvertisedUrl(this.advertisedUrl)
    })
    return this.#lastUpdate
  }

  /** Stops the updates. The port stays as it is. */
  close(): void {
    this.#isClosed = true
    for (const cleanUp of this.#cleanups) cleanUp()
  }

  /** Returns the address to listen on, or `null` for all addresses. */
  #chooseHost(ca: Certified | undefined): string | null {
    const mayServeNetwork = ca !== undefined && !this.#settings.insecure
    const defaultHost = mayServeNetwork ? null : loopback
    return this.#configuredHost ?? defaultHost
  }

  async #installCertificate(ca: Certified | undefined): Promise<void> {
    // The operator's certificate takes precedence over one from the group's CA.
    let pair = this.#settings.tls?.pair ?? null
    if (pair === null && ca !== undefined) pair = await this.#ensureCertificate(ca)
    if (pair === this.#installed.pair && ca?.cert === this.#installed.ca) return

    this.#port.secure(pair, ca?.cert)
    this.#installed = { pair, ca: ca?.cert }
  }

  /** Returns the node's certificate, renewing it first if necessary. Its key never leaves the process. */
  async #ensureCertificate(ca: Certified): Promise<Certified> {
    const { allowedHosts, advertise, log } = this.#settings
    const advertisedHosts = advertise && URL.canParse(advertise) ? [new URL(advertise).hostname] : []
    const names = listNames([
      ...this.#addresses,
      ...allowedHosts,
      ...advertisedHosts,
      this.#configuredHost ?? loopback,
    ])

    const cacheKey = [ca.cert, ...names].join()
    if (this.#issued?.cacheKey === cacheKey) {
      // The age is negative after the clock was set back.
      const ageMs = Date.now() - this.#issued.issuedAtMs
      if (ageMs >= 0 && ageMs < renewalAgeMs) return this.#issued.pair
    }

    const { certifyNode } = await loadCertificates()
    const issuedAtMs = Date.now()
    const pair = await certifyNode(ca, this.#replica.status.self.nodeid, names)
    this.#issued = { pair, cacheKey, issuedAtMs }

    log.info(`This node has a new certificate for ${names.join(', ')}`)
    return pair
  }

  /** Moves the listener to `host`, and restores the previous address if that fails. */
  async #rebind(host: string | null): Promise<void> {
    const previous = this.#bound
    if (previous === null || previous.host === host || this.#isClosed) return

    try {
      await this.#port.listen(previous.port, host)
    } catch (error) {
      await this.#port.listen(previous.port, previous.host)
      throw error
    }

    this.#bound = { host, port: previous.port }
    const audience = host === null ? 'other hosts, too' : 'only this host'
    this.#settings.log.info(`This node now serves ${audience}: ${this.url}`)
  }

  get #addresses(): readonly string[] {
    return this.#settings.addresses ?? this.#settings.listLinkAddresses()
  }

  get #primaryAddress(): string {
    return this.#addresses[0] ?? hostname()
  }

  #formatUrl(host: string, port: number): string {
    return formatServerUrl(this.isSecure ? 'https' : 'http', host, port)
  }
}
