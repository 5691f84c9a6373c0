// The runner's side of the clients: their processes, and the faults that are injected into them.

import type { ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { fileURLToPath } from 'node:url'
import { pause } from '@quorate/client/base'
import type { ClusterNode } from '@quorate/testkit'
import { Random } from '@quorate/testkit/internal/simulation'
import type { ClientMessage, ClientSettings, Order } from './messages.ts'

export interface TroublemakerOptions {
  readonly seed: number
  /** Functions that start the clients. */
  readonly clients: readonly (() => ClientProcess)[]
  readonly log: (line: string) => void
}

type Kind = 'pause-client' | 'hang-client' | 'kill-client'

const quietMsMax = 4000
/** The session of a paused client expires within this time, and another client can get its locks. */
const pauseMsMin = 3500
const pauseMsMax = 6000
const hangMsMax = 1500
const kinds: readonly Kind[] = ['pause-client', 'pause-client', 'hang-client', 'kill-client']

/**
 * Injects random faults into clients. `pause-client` waits until a client holds a lock, and pauses it until
 * its session has expired. `hang-client` pauses a client for a moment. `kill-client` kills a client and
 * starts another one.
 */
export class Troublemaker {
  readonly counts: Record<Kind, number> = { 'pause-client': 0, 'hang-client': 0, 'kill-client': 0 }
  readonly #options: TroublemakerOptions
  readonly #clients: ClientProcess[]
  readonly #ending = new AbortController()
  #acting: Promise<void>[] = []

  /** Starts the clients. `begin` starts the faults. */
  constructor(options: TroublemakerOptions) {
    this.#options = options
    this.#clients = options.clients.map((start) => start())
  }

  begin(): void {
    this.#acting = this.#clients.map((_, place) => this.#act(place))
  }

  /** Ends the faults. Resolves with the clients once all of them run again. */
  async end(): Promise<readonly ClientProcess[]> {
    this.#ending.abort()
    await Promise.all(this.#acting)
    return this.#clients
  }

  async #act(place: number): Promise<void> {
    const { signal } = this.#ending
    const draw = new Random(this.#options.seed + place)
    await pause(draw.below(quietMsMax), { signal })
    while (!signal.aborted) {
      await this.#strike(place, draw)
      await pause(draw.below(quietMsMax), { signal })
    }
  }

  async #strike(place: number, draw: Random): Promise<void> {
    const { clients, log } = this.#options
    const client = this.#clients[place] as ClientProcess
    const kind = draw.pick(kinds)
    const ms =
      kind === 'pause-client' ? pauseMsMin + draw.below(pauseMsMax - pauseMsMin) : draw.below(hangMsMax)
    if (kind === 'pause-client') await client.untilAccess(this.#ending.signal)
    if (this.#ending.signal.aborted) return
    this.counts[kind] += 1
    log(`${kind} ${client.name}${kind === 'kill-client' ? '' : ` for ${(ms / 1000).toFixed(2)} s`}`)
    if (kind === 'kill-client') {
      await client.kill()
      this.#clients[place] = (clients[place] as () => ClientProcess)()
      return
    }
    client.signal('SIGSTOP')
    await pause(ms, { signal: this.#ending.signal })
    client.signal('SIGCONT')
  }
}

const program = fileURLToPath(new URL('./client.ts', import.meta.url))

/** A client process on a node of the cluster. It runs client.ts. */
export class ClientProcess {
  readonly name: string
  readonly #child: ChildProcess
  #log = ''
  #mayEnd = false

  /** @param crashed called with the stderr of the process if the process ends by itself */
  constructor(
    node: ClusterNode,
    settings: ClientSettings,
    take: (message: ClientMessage) => void,
    crashed: (lastWords: string) => void,
  ) {
    this.name = settings.name
    const args = [...process.execArgv, program, JSON.stringify(settings)]
    this.#child = node.spawn(process.execPath, args, { stdio: ['ignore', 'ignore', 'pipe', 'ipc'] })
    this.#child.on('message', (message) => take(message as ClientMessage))
    this.#child.stderr?.on('data', (text: Buffer) => {
      this.#log += text.toString()
    })
    this.#child.on('close', () => {
      if (!this.#mayEnd) crashed(this.#log)
    })
  }

  /**
   * Resolves when this client next uses the resource, or when `signal` fires. Just after an access, the
   * client probably still holds its lock.
   */
  untilAccess(signal: AbortSignal): Promise<void> {
    return new Promise((resolve) => {
      const look = (message: unknown): void => {
        if ((message as ClientMessage).type === 'access') end()
      }
      const end = (): void => {
        this.#child.off('message', look)
        signal.removeEventListener('abort', end)
        resolve()
      }
      this.#child.on('message', look)
      signal.addEventListener('abort', end)
    })
  }

  signal(signal: 'SIGSTOP' | 'SIGCONT'): void {
    this.#child.kill(signal)
  }

  async kill(): Promise<void> {
    this.#mayEnd = true
    const { exitCode, signalCode } = this.#child
    if (exitCode !== null || signalCode !== null) return
    const end = once(this.#child, 'exit')
    this.#child.kill('SIGKILL')
    await end
  }

  /**
   * Gives an order. Resolves with the problems found, in sentences, or with `[]` if the process has ended.
   */
  order(order: Order): Promise<readonly string[]> {
    return new Promise((resolve) => {
      const hear = (message: unknown): void => {
        if ((message as ClientMessage).type === 'done') end((message as Done).problems)
      }
      const lose = (): void => end([])
      const end = (problems: readonly string[]): void => {
        this.#child.off('message', hear).off('disconnect', lose)
        resolve(problems)
      }
      this.#child.on('message', hear).on('disconnect', lose)
      if (this.#child.connected) this.#child.send(order)
      else lose()
    })
  }
}

type Done = Extract<ClientMessage, { type: 'done' }>
