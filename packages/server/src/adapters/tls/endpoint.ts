// Decides where a node listens, with which certificate, and which URL it advertises. All three follow the
// group's CA as this replica knows it. So they need no restart, and no majority.

import { hostname } from 'node:os'
import type { Replica } from '@quorate/core'
import type { Log } from '../../overload/log-limits.ts'
import { isWildcard, urlOf } from '../http/listen.ts'
import type { Port } from '../http/port.ts'
import { findCa, loadCertificates } from './ca.ts'
import type { Certified } from './certificates.ts'
import type { Tls, TlsPair } from './files.ts'
import { listNames } from './names.ts'

/** Settings that say how clients reach a node. */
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
  /**
   * Whether the node admits clients without a token. It then never opens its port to the network
   * automatically.
   */
  readonly insecure: boolean
  readonly log: Log
  /** Returns the addresses of this node in the current node list. A reload can add a link. */
  listLinkAddresses(): readonly string[]
  /** Receives the URL for clients on other hosts whenever it may have changed. */
  advertised(url: string | null): void
}

/**
 * How often a node looks whether its certificate is old or lacks an address, such as one that Pacemaker has
 * moved.
 */
const lookIntervalMs = 5_000

/** Age at which a node replaces its certificate: a third of its TTL. */
const renewalMs = 30 * 86_400_000

const loopback = '127.0.0.1'

interface Issued {
  readonly pair: Certified
  /** The CA and the names. */
  readonly basis: string
  readonly atMs: number
}

export class Endpoint {
  readonly #replica: Replica
  readonly #port: Port
  readonly #settings: Settings
  readonly #ends: readonly (() => void)[]
  /** The address that the operator has chosen. */
  #host: string | undefined
  /** Where the port listens; `null` until it does. A `host` of `null` stands for all addresses. */
  #bound: { readonly host: string | null; readonly port: number } | null = null
  #issued: Issued | null = null
  #inUse: { readonly pair: TlsPair | null; readonly ca: string | undefined } = { pair: null, ca: undefined }
  #problem: string | null = null
  #updated: Promise<void> = Promise.resolve()
  #isClosed = false

  constructor(replica: Replica, port: Port, settings: Settings) {
    this.#replica = replica
    this.#port = port
    this.#settings = settings
    const update = (): void => {
      if (this.#bound !== null) void this.update()
    }
    const timer = setInterval(update, lookIntervalMs).unref()
    settings.tls?.on('change', update)
    this.#ends = [
      () => clearInterval(timer),
      () => settings.tls?.off('change', update),
      replica.on('metadata', update),
    ]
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
    return this.#bound && this.#formatUrl(this.#bound.host ?? this.#address, this.#bound.port)
  }

  /** URL for clients on other hosts; `null` if they cannot reach this node. */
  get advertisedUrl(): string | null {
    const { advertise } = this.#settings
    if (advertise !== undefined) return advertise
    if (this.#bound === null || (this.#host === undefined && this.#bound.host !== null)) return null
    const { host, port } = this.#bound
    const url = this.#formatUrl(host === null || isWildcard(host) ? this.#address : host, port)
    // An address with a zone, such as fe80::1%eth0, has no URL.
    return URL.canParse(url) ? url : null
  }

  /** Why the last update has failed; `null` if it has succeeded. */
  get problem(): string | null {
    return this.#problem
  }

  /** See `OpenNode.listen`. */
  async listen(port: number, host: string | undefined): Promise<string> {
    this.#host = host
    await this.update()
    this.#bound = { host: host ?? loopback, port: await this.#port.listen(port, host ?? loopback) }
    await this.update()
    return this.url as string
  }

  /** Brings the port up to date. Never rejects: it logs a failure, sets `problem`, and tries again later. */
  update(): Promise<void> {
    this.#updated = this.#updated.then(async () => {
      try {
        const ca = findCa(this.#replica)
        await this.#secure(ca)
        await this.#move(this.#host ?? (ca && !this.#settings.insecure ? null : loopback))
        this.#problem = null
      } catch (error) {
        const problem = `This node cannot offer TLS to the network, and keeps trying: ${(error as Error).message}`
        if (problem !== this.#problem && !this.#isClosed) this.#settings.log.error(problem)
        this.#problem = problem
      }
      this.#settings.advertised(this.advertisedUrl)
    })
    return this.#updated
  }

  /** Ends the updates. The port stays as it is. */
  close(): void {
    this.#isClosed = true
    for (const end of this.#ends) end()
  }

  async #secure(ca: Certified | undefined): Promise<void> {
    const pair = this.#settings.tls?.pair ?? (ca === undefined ? null : await this.#certify(ca))
    if (pair === this.#inUse.pair && ca?.cert === this.#inUse.ca) return
    this.#port.secure(pair, ca?.cert)
    this.#inUse = { pair, ca: ca?.cert }
  }

  /** Returns the node's certificate, which it first renews if necessary. Its key never leaves the process. */
  async #certify(ca: Certified): Promise<Certified> {
    const { allowedHosts, advertise, log } = this.#settings
    const advertised = advertise && URL.canParse(advertise) ? [new URL(advertise).hostname] : []
    const names = listNames([...this.#addresses, ...allowedHosts, ...advertised, this.#host ?? loopback])
    const basis = [ca.cert, ...names].join()
    if (this.#issued?.basis === basis) {
      // The age is negative after the clock was set back.
      const ageMs = Date.now() - this.#issued.atMs
      if (ageMs >= 0 && ageMs < renewalMs) return this.#issued.pair
    }
    const { certifyNode } = await loadCertificates()
    const atMs = Date.now()
    const pair = await certifyNode(ca, this.#replica.status.self.nodeid, names)
    this.#issued = { pair, basis, atMs }
    log.info(`This node has a new certificate for ${names.join(', ')}`)
    return pair
  }

  async #move(host: string | null): Promise<void> {
    const old = this.#bound
    if (old === null || old.host === host || this.#isClosed) return
    try {
      await this.#port.listen(old.port, host)
    } catch (error) {
      await this.#port.listen(old.port, old.host)
      throw error
    }
    this.#bound = { host, port: old.port }
    this.#settings.log.info(
      `This node now serves ${host === null ? 'other hosts, too' : 'only this host'}: ${this.url}`,
    )
  }

  get #addresses(): readonly string[] {
    return this.#settings.addresses ?? this.#settings.listLinkAddresses()
  }

  get #address(): string {
    return this.#addresses[0] ?? hostname()
  }

  #formatUrl(host: string, port: number): string {
    return urlOf(this.isSecure ? 'https' : 'http', host, port)
  }
}
