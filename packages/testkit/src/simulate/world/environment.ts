// Data that all parts of one world share: virtual time, random numbers, counters, the trace, and the faults
// of the run.

import type { Member } from '@quorate/core'
import { describeEvent } from '@quorate/core/internal/simulation'
import type { DirectEvent, TransportEvent } from '@quorate/core/ports'
import { DirectNetwork } from './direct.ts'
import type { Traits } from './fault-plan.ts'
import { mixSeeds, Random } from './random.ts'
import { Statistics, type WorldEventKind, worldEventKinds } from './statistics.ts'

export class Environment {
  /** Virtual time since the start, in whole microseconds. */
  nowUs = 0
  /** True while no faults occur. */
  calm = true
  /** Id of the node that sent the last message; 0 before the first. */
  lastSender = 0
  /** Random numbers of the current step. */
  readonly random: Random = new Random(0)
  readonly statistics: Statistics<WorldEventKind> = new Statistics(worldEventKinds)
  readonly direct: DirectNetwork = new DirectNetwork()
  readonly traits: Traits
  readonly #linesMax: number
  readonly #lines: string[] = []
  #low = 0
  #high = 0x5bd1e995

  /** @param traceLinesMax number of trace lines to keep; 0 keeps none */
  constructor(traits: Traits, traceLinesMax: number) {
    this.traits = traits
    this.#linesMax = traceLinesMax
  }

  /** Counts an event. If a node is given, also adds the event to the trace. */
  count(kind: WorldEventKind, nodeid?: number): void {
    this.statistics.count(kind)
    if (nodeid !== undefined) this.note(() => `node ${nodeid}: ${kind}`)
  }

  /** Adds two numbers to the digest. */
  mix(a: number, b: number): void {
    this.#low = mixSeeds(this.#low ^ a, b)
    this.#high = (Math.imul(this.#high, 31) + this.#low) | 0
  }

  /** Digest of everything that happened so far, as 16 hexadecimal digits. */
  get digest(): string {
    const digits = (part: number) => (part >>> 0).toString(16).padStart(8, '0')
    return digits(this.#high) + digits(this.#low)
  }

  /** Adds a line to the trace, if one is kept. The digest does not depend on the trace. */
  note(text: () => string): void {
    if (this.#linesMax === 0) return
    this.#lines.push(`${(this.nowUs / 1000).toFixed(3)} ms  ${text()}`)
    if (this.#lines.length >= 2 * this.#linesMax) this.#lines.splice(0, this.#linesMax)
  }

  get trace(): readonly string[] {
    return this.#lines.slice(-this.#linesMax)
  }
}

/** Returns the FNV-1a hash of the bytes, with 32 bits. */
export function hashBytes(bytes: Uint8Array): number {
  let hash = 0x811c9dc5
  for (let index = 0; index < bytes.length; index++) {
    hash = Math.imul(hash ^ (bytes[index] as number), 0x01000193)
  }
  return hash
}

function kindOf(event: TransportEvent): WorldEventKind {
  if (event.type === 'message') return 'message delivered'
  if (event.type === 'quorum') return 'quorum reported after the view'
  if (event.type !== 'view') return `transport ${event.type}`
  return event.cause === 'ring' ? 'view of a ring' : 'view of a membership change'
}

const typeNumbers = { message: 1, view: 2, quorum: 3, drain: 4, down: 5, up: 6 } as const

/** Counts and traces an event that is delivered to process `to`. */
export function recordEvent(environment: Environment, to: Member, event: TransportEvent): void {
  environment.count(kindOf(event))
  const hash = event.type === 'message' ? hashBytes(event.bytes) : 0
  environment.mix(typeNumbers[event.type] * 64 + to.nodeid, hash ^ environment.nowUs)
  if (event.type === 'view') {
    environment.mix(Number(event.ring.seq), event.ring.nodeid)
    for (const { nodeid, pid } of event.members) environment.mix(nodeid, pid)
  }
  environment.note(() => `${to.nodeid}/${to.pid} ${describeEvent(event)}`)
}

/** Like `recordEvent`, for the direct channel. */
export function recordDirect(environment: Environment, to: Member, event: DirectEvent): void {
  const isMessage = event.type === 'direct'
  environment.count(isMessage ? 'direct message delivered' : 'direct connections changed')
  environment.mix(to.nodeid, (isMessage ? hashBytes(event.bytes) : event.members.length) ^ environment.nowUs)
  environment.note(() => {
    const text = isMessage
      ? `direct message of ${event.bytes.length} bytes from node ${event.from.nodeid}`
      : `connected to nodes [${event.members.map(({ nodeid }) => nodeid)}]`
    return `${to.nodeid}/${to.pid} ${text}`
  })
}
