// Runs the lock workload's client processes, and injects random faults into them:
//
// - `pause-client` waits until a client holds a lock, and then pauses it until its session has expired.
// - `hang-client` pauses a client briefly.
// - `kill-client` kills a client and starts a replacement.

import { pause as sleep } from '@quorate/client/base'
import { Random } from '@quorate/testkit/internal/simulation'
import type { ClientProcess } from './client-process.ts'

type SpawnClient = () => ClientProcess

export interface ClientPoolOptions {
  readonly seed: number

  /** One function for each slot in the pool, which starts the slot's first client and its replacements. */
  readonly spawners: readonly SpawnClient[]

  readonly log: (line: string) => void
}

type ClientFault = 'pause-client' | 'hang-client' | 'kill-client'

/** `pause-client` is listed twice to make it twice as likely. */
const weightedFaults: readonly ClientFault[] = ['pause-client', 'pause-client', 'hang-client', 'kill-client']

/** Long enough for the paused client's session to expire, so that another client can get its locks. */
const pauseMsMin = 3500

const pauseMsMax = 6000
const hangMsMax = 1500
const faultIntervalMsMax = 4000

export class ClientPool {
  readonly faultCounts: Record<ClientFault, number> = {
    'pause-client': 0,
    'hang-client': 0,
    'kill-client': 0,
  }

  readonly #options: ClientPoolOptions
  readonly #clients: ClientProcess[]
  readonly #stopping = new AbortController()
  #faultLoops: Promise<void>[] = []

  /** Starts the clients, which run undisturbed until `startFaults` is called. */
  constructor(options: ClientPoolOptions) {
    this.#options = options
    this.#clients = options.spawners.map((spawn) => spawn())
  }

  startFaults(): void {
    this.#faultLoops = this.#clients.map((_, slot) => this.#runFaultLoop(slot))
  }

  /** Stops the faults for good, and resolves with the clients once all of them are running again. */
  async stopFaults(): Promise<readonly ClientProcess[]> {
    this.#stopping.abort()
    await Promise.all(this.#faultLoops)
    return this.#clients
  }

  async #runFaultLoop(slot: number): Promise<void> {
    const { signal } = this.#stopping
    const random = new Random(this.#options.seed + slot)

    await sleep(random.below(faultIntervalMsMax), { signal })
    while (!signal.aborted) {
      await this.#injectFault(slot, random)
      await sleep(random.below(faultIntervalMsMax), { signal })
    }
  }

  async #injectFault(slot: number, random: Random): Promise<void> {
    const { spawners, log } = this.#options
    const { signal } = this.#stopping
    const client = this.#clients[slot] as ClientProcess

    const fault = random.pick(weightedFaults)
    const durationMs = drawDurationMs(fault, random)

    // Right after an access to the resource, the client probably still holds its lock.
    if (fault === 'pause-client') await client.untilAccess(signal)
    if (signal.aborted) return

    this.faultCounts[fault] += 1
    if (fault === 'kill-client') {
      log(`${fault} ${client.name}`)
      await client.kill()

      const spawn = spawners[slot] as SpawnClient
      this.#clients[slot] = spawn()
    } else {
      log(`${fault} ${client.name} for ${(durationMs / 1000).toFixed(2)} s`)
      client.pause()
      await sleep(durationMs, { signal })
      client.resume()
    }
  }
}

function drawDurationMs(fault: ClientFault, random: Random): number {
  if (fault === 'pause-client') return pauseMsMin + random.below(pauseMsMax - pauseMsMin)
  return random.below(hangMsMax)
}
