// Limits how much client work can be in the log ahead of a lease renewal (C6.6). Replicas apply commands in
// order, so if a node submitted 500 commands of 25 ms each, no lease could be renewed for 12 s. Excess
// commands are queued here instead, and deficit round robin gives their clients equal shares of apply time.
//
// A command is open from its submission until its outcome is known. Its cost, the time needed to apply it, is
// only known afterwards, so it is estimated from its flow: the same client's recent commands with the same
// name. Because the cost also depends on the input, the estimate can be wrong, and the number of open
// commands is limited as well. Each takes a slot, or only a part of one if its cost is bounded by its size.

import { QuorateError } from '@quorate/core'

/** The open commands of a node should take no longer to apply than this. */
const workMsMax = 250

/** Apply time that a waiting client gets in each round. */
const quantumMs = 25

/** Every command costs at least this much, which guarantees that a client's credit runs out. */
const costMsMin = 0.01

/**
 * An estimate is the mean of about this many commands. It rises faster than it falls, because leases depend
 * on it.
 */
const samplesMax = { rising: 4, falling: 16 }

/**
 * Number of open commands that a previously idle node or flow starts with. It is small because their cost is
 * unknown, and all nodes may start at the same time.
 */
const initialSize = 4

/**
 * Maximum numbers of open commands, however cheap they seem. If a client's command suddenly costs 25 ms, a
 * renewal waits for 3.2 s, which the shortest default lease survives. Lower limits would cost throughput.
 */
const sizeMax = { client: 128, node: 512 }

/** A command whose cost is bounded by its size takes an eighth of a slot for each this many bytes. */
const bytesPerEighth = 1024

/** Returns the part of a slot that such a command takes. Eighths add up without rounding errors. */
export function weighBoundedCommand(inputBytes: number): number {
  return Math.min(1, Math.max(1, Math.ceil(inputBytes / bytesPerEighth)) / 8)
}

/** Interval at which unused slots are taken away. */
const periodMs = 1_000

/** Errors that mean that the node cannot commit at the moment, whatever the command. */
const stallCodes: readonly QuorateError['code'][] = ['DeadlineExceeded', 'NoQuorum', 'Closed', 'Stopped']

/** The call that waits for a command. */
export interface Sender {
  readonly identity: { readonly name: string }
  readonly isClosed: boolean
  onClose(listener: () => void): () => void
}

/** Removes a command from the queue. The command fails if there is an error, and is submitted otherwise. */
type Waiter = (error?: QuorateError) => void

interface Queued {
  readonly flow: Flow

  /** The part of a slot that the command takes. */
  readonly weight: number
}

interface Estimate {
  costMs: number
  samples: number
}

/**
 * An adaptive limit on open commands. Like TCP's congestion window, it grows under load and shrinks while
 * unused.
 */
class Slots {
  open = 0
  #size = initialSize
  #peakOpen = 0
  readonly #sizeMax: number

  constructor(sizeMax: number) {
    this.#sizeMax = sizeMax
  }

  get isFull(): boolean {
    return this.open >= this.#size
  }

  acquire(weight: number): void {
    this.open += weight
    this.#peakOpen = Math.max(this.#peakOpen, this.open)
  }

  release(weight: number, hasBacklog: boolean): void {
    if (hasBacklog && this.isFull) this.#size = Math.min(this.#size + weight, this.#sizeMax)
    this.open -= weight
  }

  /**
   * Shrinks the limit to at most twice the peak usage of the period, and returns that peak.
   *
   * @param wasIdle true if a whole further period has passed, which makes the recorded peak obsolete
   */
  endPeriod(wasIdle: boolean): number {
    const peak = wasIdle ? this.open : this.#peakOpen
    this.#size = Math.max(initialSize, Math.min(this.#size, 2 * peak))
    this.#peakOpen = this.open
    return peak
  }
}

/** The commands of one client that have the same name. */
interface Flow extends Estimate {
  readonly slots: Slots
  openCount: number
}

/** A client that has commands, or had some in the last period. */
interface Client {
  readonly waiters: Map<Waiter, Queued>

  /** By the name of the command. */
  readonly flows: Map<string, Flow>

  /** Apply time that the client has left in this round. Negative if its commands took more than that. */
  creditMs: number
}

/** Returns whether a command must wait for other commands of the same client. */
function isAtLimit({ flows }: Client, flow: Flow): boolean {
  let open = 0
  for (const { slots } of flows.values()) open += slots.open
  return flow.slots.isFull || open >= sizeMax.client
}

export class CommandWindow {
  readonly #clients = new Map<string, Client>()

  /** The clients with queued commands, in round-robin order. */
  readonly #backlog = new Set<Client>()

  /** The average cost across all clients, which serves as the initial estimate for a new flow. */
  readonly #overallEstimate: Estimate = { costMs: costMsMin, samples: 0 }

  readonly #slots = new Slots(sizeMax.node)

  /** Estimated cost of the open commands. */
  #workMs = 0

  #periodEndMs = 0

  /**
   * Submits a command as soon as the window has room for it. All protocols submit client commands this way.
   *
   * @param submit receives the option `onApplied` for its command
   * @param weight the part of a slot that the command takes: 1, or a result of `weighBoundedCommand`
   * @throws the errors of `enter`, in which case `submit` was not called
   */
  async run<Result>(
    sender: Sender,
    command: string,
    submit: (onApplied: (costMs: number) => void) => Promise<Result>,
    weight = 1,
  ): Promise<Result> {
    const admission = this.enter(sender, command, weight)
    if (admission !== null) await admission

    try {
      const result = await submit((costMs) => this.measure(sender, command, costMs))
      this.leave(sender, command, undefined, weight)
      return result
    } catch (error) {
      this.leave(sender, command, error, weight)
      throw error
    }
  }

  /**
   * Acquires a slot for a command. Call `leave` once its outcome is known.
   *
   * @returns `null` if there is room now, and otherwise a promise for the slot. If the group stalls or the
   * sender disconnects, the promise rejects with a `QuorateError` and no slot is held
   */
  enter(sender: Sender, command: string, weight = 1): Promise<void> | null {
    this.#shrinkIfUnused()
    const { client, flow } = this.#findOrAdd(sender, command)

    if (this.#backlog.size === 0 && !isAtLimit(client, flow)) {
      this.#seedEstimate(flow)
      if (this.#hasRoomFor(flow)) {
        this.#admit(flow, weight)
        return null
      }
    }

    const admission = this.#enqueue(client, { flow, weight }, sender)
    this.#admitWaiting()
    return admission
  }

  /** Records how long a replica took to apply a command of this sender. */
  measure(sender: Sender, command: string, costMs: number): void {
    addSample(this.#overallEstimate, costMs)
    const { client, flow } = this.#findOrAdd(sender, command)
    const changeMs = addSample(flow, costMs)

    // The flow's open commands were charged at the old estimate.
    const correctionMs = flow.openCount * changeMs
    this.#workMs += correctionMs
    client.creditMs -= correctionMs
  }

  /** Releases a command's slot. Pass the error if the command failed. */
  leave(sender: Sender, command: string, error?: unknown, weight = 1): void {
    const { client, flow } = this.#findOrAdd(sender, command)
    flow.openCount -= 1
    flow.slots.release(weight, client.waiters.size > 0)
    this.#slots.release(weight, this.#backlog.size > 0)
    this.#workMs = this.#slots.open === 0 ? 0 : this.#workMs - flow.costMs

    if (error instanceof QuorateError && stallCodes.includes(error.code)) this.#failWaiting(error)
    this.#admitWaiting()
  }

  /**
   * Fails all queued commands so that their clients can try another node, instead of failing one window at a
   * time.
   */
  #failWaiting({ code, message }: QuorateError): void {
    const failure = unappliedError(code, message)

    for (const { waiters } of this.#backlog) {
      for (const waiter of waiters.keys()) waiter(failure)
    }
  }

  #findOrAdd({ identity }: Sender, command: string): { readonly client: Client; readonly flow: Flow } {
    let client = this.#clients.get(identity.name)
    if (client === undefined) {
      client = { waiters: new Map(), flows: new Map(), creditMs: 0 }
      this.#clients.set(identity.name, client)
    }

    let flow = client.flows.get(command)
    if (flow === undefined) {
      flow = { slots: new Slots(sizeMax.client), openCount: 0, costMs: costMsMin, samples: 0 }
      client.flows.set(command, flow)
    }
    return { client, flow }
  }

  /** Gives an unmeasured flow the overall estimate, unless it has open commands charged at another one. */
  #seedEstimate(flow: Flow): void {
    if (flow.samples === 0 && flow.slots.open === 0) flow.costMs = this.#overallEstimate.costMs
  }

  #hasRoomFor(flow: Flow): boolean {
    // An empty window accepts any command, however expensive.
    if (this.#slots.open === 0) return true
    return !this.#slots.isFull && this.#workMs + flow.costMs <= workMsMax
  }

  #enqueue(client: Client, queued: Queued, sender: Sender): Promise<void> {
    return new Promise((resolve, reject) => {
      const waiter: Waiter = (error) => {
        stopListening()
        client.waiters.delete(waiter)
        if (client.waiters.size === 0) this.#backlog.delete(client)

        if (error === undefined) {
          resolve()
        } else {
          reject(error)
        }
      }

      const abort = (): void => waiter(unappliedError('Aborted', 'The client has disconnected'))
      const stopListening = sender.onClose(abort)

      if (client.waiters.size === 0) client.creditMs = quantumMs
      client.waiters.set(waiter, queued)
      this.#backlog.add(client)

      if (sender.isClosed) abort()
    })
  }

  #admitWaiting(): void {
    for (const client of this.#backlog) {
      for (const [waiter, { flow, weight }] of client.waiters) {
        if (client.creditMs <= 0 || isAtLimit(client, flow)) break

        this.#seedEstimate(flow)
        if (!this.#hasRoomFor(flow)) return

        client.creditMs -= flow.costMs
        this.#admit(flow, weight)
        waiter()
      }

      // A client with credit left is only waiting for its own commands, and keeps its place.
      if (client.creditMs > 0 || !this.#backlog.has(client)) continue

      // Move the client to the back with fresh credit. This loop will reach it again there.
      client.creditMs += quantumMs
      this.#backlog.delete(client)
      this.#backlog.add(client)
    }
  }

  #admit(flow: Flow, weight: number): void {
    flow.openCount += 1
    flow.slots.acquire(weight)
    this.#slots.acquire(weight)
    this.#workMs += flow.costMs
  }

  #shrinkIfUnused(): void {
    const nowMs = performance.now()
    if (nowMs < this.#periodEndMs) return

    const wasIdle = nowMs >= this.#periodEndMs + periodMs
    this.#periodEndMs = nowMs + periodMs
    this.#slots.endPeriod(wasIdle)

    for (const [name, { flows, waiters }] of this.#clients) {
      for (const [command, { slots }] of flows) {
        const peak = slots.endPeriod(wasIdle)
        if (peak === 0 && waiters.size === 0) flows.delete(command)
      }
      if (flows.size === 0) this.#clients.delete(name)
    }
  }
}

/** Updates a moving average, and returns by how much it changed. */
function addSample(estimate: Estimate, costMs: number): number {
  estimate.samples += 1

  const errorMs = Math.max(costMs, costMsMin) - estimate.costMs
  const horizon = errorMs > 0 ? samplesMax.rising : samplesMax.falling
  const changeMs = errorMs / Math.min(estimate.samples, horizon)

  estimate.costMs += changeMs
  return changeMs
}

const unappliedError = (code: QuorateError['code'], message: string): QuorateError =>
  new QuorateError(code, message, { outcome: 'unapplied' })
