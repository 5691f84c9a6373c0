// The state that all parts of a world share: virtual time, random numbers, and the fault rates of the run.
//
// The environment also records the run in three ways. The statistics count each kind of event, the trace
// keeps the most recent events as readable lines, and the digest is a running hash that tells whether two
// runs are identical.

import type { Member } from '@quorate/core'
import { describeEvent } from '@quorate/core/internal/simulation'
import type { DirectEvent, TransportEvent } from '@quorate/core/ports'
import { DirectNetwork } from './direct.ts'
import type { Traits } from './fault-plan.ts'
import { mixSeeds, Random } from './random.ts'
import { Statistics, type WorldEventKind, worldEventKinds } from './statistics.ts'

const fnvOffsetBasis = 0x811c9dc5
const fnvPrime = 0x01000193

/** Identifies each type of event in the digest. The codes are spaced so that a node id can be added. */
const eventCodes = { message: 0x40, view: 0x80, quorum: 0xc0, drain: 0x100, down: 0x140, up: 0x180 }

export class Environment {
  /** Virtual time since the start, in whole microseconds. */
  nowUs = 0

  /** True while no faults occur. */
  isCalm = true

  /** Id of the node that sent the last message; 0 before the first. */
  lastSender = 0

  /** Random numbers of the current step. */
  readonly random: Random = new Random(0)

  readonly statistics: Statistics<WorldEventKind> = new Statistics(worldEventKinds)
  readonly direct: DirectNetwork = new DirectNetwork()
  readonly traits: Traits

  readonly #traceLinesMax: number
  readonly #traceLines: string[] = []

  #digestLow = 0
  #digestHigh = 0x5bd1e995

  /** @param traceLinesMax number of trace lines to keep; 0 keeps none */
  constructor(traits: Traits, traceLinesMax: number) {
    this.traits = traits
    this.#traceLinesMax = traceLinesMax
  }

  get nowMs(): number {
    return this.nowUs / 1000
  }

  /** Counts an event. If a node is given, also adds the event to the trace. */
  count(kind: WorldEventKind, nodeid?: number): void {
    this.statistics.count(kind)
    if (nodeid !== undefined) this.log(() => `node ${nodeid}: ${kind}`)
  }

  addToDigest(a: number, b: number): void {
    this.#digestLow = mixSeeds(this.#digestLow ^ a, b)
    this.#digestHigh = (Math.imul(this.#digestHigh, 31) + this.#digestLow) | 0
  }

  /** Digest of everything that happened so far, as 16 hexadecimal digits. */
  get digest(): string {
    return toHex(this.#digestHigh) + toHex(this.#digestLow)
  }

  /** Adds a line to the trace. The line is built only if a trace is kept, and never affects the digest. */
  log(buildLine: () => string): void {
    if (this.#traceLinesMax === 0) return

    this.#traceLines.push(`${this.nowMs.toFixed(3)} ms  ${buildLine()}`)

    // Drop old lines in bulk instead of shifting the array on every call.
    if (this.#traceLines.length >= 2 * this.#traceLinesMax) this.#traceLines.splice(0, this.#traceLinesMax)
  }

  get trace(): readonly string[] {
    return this.#traceLines.slice(-this.#traceLinesMax)
  }
}

/** Returns the 32-bit FNV-1a hash of the bytes. */
export function hashBytes(bytes: Uint8Array): number {
  let hash = fnvOffsetBasis
  for (let index = 0; index < bytes.length; index++) {
    hash = Math.imul(hash ^ (bytes[index] as number), fnvPrime)
  }
  return hash
}

/** Adds the delivery of a transport event to the statistics, the digest and the trace. */
export function recordTransportEvent(
  environment: Environment,
  receiver: Member,
  event: TransportEvent,
): void {
  environment.count(classifyEvent(event))

  const payloadHash = event.type === 'message' ? hashBytes(event.bytes) : 0
  environment.addToDigest(eventCodes[event.type] + receiver.nodeid, payloadHash ^ environment.nowUs)
  if (event.type === 'view') {
    environment.addToDigest(Number(event.ring.seq), event.ring.nodeid)
    for (const { nodeid, pid } of event.members) environment.addToDigest(nodeid, pid)
  }

  environment.log(() => `${receiver.nodeid}/${receiver.pid} ${describeEvent(event)}`)
}

/** Like `recordTransportEvent`, for the direct channel. */
export function recordDirectEvent(environment: Environment, receiver: Member, event: DirectEvent): void {
  if (event.type === 'direct') {
    environment.count('direct message delivered')
    environment.addToDigest(receiver.nodeid, hashBytes(event.bytes) ^ environment.nowUs)
  } else {
    environment.count('direct connections changed')
    environment.addToDigest(receiver.nodeid, event.members.length ^ environment.nowUs)
  }

  environment.log(() => `${receiver.nodeid}/${receiver.pid} ${describeDirectEvent(event)}`)
}

function classifyEvent(event: TransportEvent): WorldEventKind {
  switch (event.type) {
    case 'message':
      return 'message delivered'
    case 'quorum':
      return 'quorum reported after the view'
    case 'view':
      return event.cause === 'ring' ? 'view of a ring' : 'view of a membership change'
    default:
      return `transport ${event.type}`
  }
}

function describeDirectEvent(event: DirectEvent): string {
  if (event.type === 'direct') {
    return `direct message of ${event.bytes.length} bytes from node ${event.from.nodeid}`
  }
  return `connected to nodes [${event.members.map(({ nodeid }) => nodeid)}]`
}

function toHex(int32: number): string {
  return (int32 >>> 0).toString(16).padStart(8, '0')
}
