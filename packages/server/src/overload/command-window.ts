// Limits the work that clients have in the log ahead of a renewal. The replicas apply all commands in one
// order. So if a node submitted 500 commands of 25 ms each, no lease could be renewed for 12 s. Further
// commands wait here instead. Their clients get equal shares of the applying time, by deficit round robin
// (C6.6).
//
// A command's cost is known only afterwards, so it is estimated from the client's last commands of the same
// name. The estimate may be wrong, because the cost also depends on the input. So the number of open commands
// is limited, too.

import { QuorateError } from '@quorate/core'

/** The open commands of a node should take no longer to apply than this, in milliseconds. */
const workMsMax = 250

/** Applying time that a waiting client gets in each round, in milliseconds. */
const turnMs = 25

/** No command counts for less than this, so that each turn ends. In milliseconds. */
const costMsMin = 0.01

/**
 * An estimate is the mean of about this many commands. It rises faster than it falls, because leases depend
 * on it.
 */
const samplesMax = { rising: 4, falling: 16 }

/**
 * Number of commands that a quiet node or client may have open. Their cost is not known, and all nodes may do
 * so concurrently.
 */
const firstSize = 4

/**
 * Maximum numbers of open commands, however cheap they seem. If a client's command suddenly costs 25 ms, a
 * renewal waits for 3.2 s, which the shortest default lease survives. Lower limits would cost throughput.
 */
const sizeMax = { client: 128, node: 512 }

/** The use of the window is measured once in this many milliseconds. */
const periodMs = 1_000

/** The call that waits for a command. */
export interface Sender {
  readonly identity: { readonly name: string }
  readonly isClosed: boolean
  onClose(listener: () => void): () => void
}

/** Ends the wait of a command: with an error, or else with its admission. */
type Waiter = (error?: QuorateError) => void

interface Estimate {
  costMs: number
  samples: number
}

/** Limits a number of open commands. It grows as TCP's window does, and shrinks while it is not used. */
class Slots {
  open = 0
  #size = firstSize
  #openMax = 0
  readonly #sizeMax: number

  constructor(sizeMax: number) {
    this.#sizeMax = sizeMax
  }

  get isFull(): boolean {
    return this.open >= this.#size
  }

  take(): void {
    this.open += 1
    this.#openMax = Math.max(this.#openMax, this.open)
  }

  release(isWanted: boolean): void {
    if (isWanted && this.isFull && this.#size < this.#sizeMax) this.#size += 1
    this.open -= 1
  }

  /** Returns the highest number of open commands in the period. */
  endPeriod(isLongAgo: boolean): number {
    const used = isLongAgo ? this.open : this.#openMax
    this.#size = Math.max(firstSize, Math.min(this.#size, 2 * used))
    this.#openMax = this.open
    return used
  }
}

/** The commands of one client that have the same name. */
interface Flow extends Estimate {
  readonly slots: Slots
}

/** A client that has commands, or had some in the last period. */
interface Client {
  readonly waiters: Map<Waiter, Flow>
  /** By the name of the command. */
  readonly flows: Map<string, Flow>
  /** Applying time that is left of its turn. It is negative after a command that took more. */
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
  /** The clients with waiting commands. The first is next. */
  readonly #line = new Set<Client>()
  /** The cost of all clients' commands. It is the first estimate for a new flow. */
  readonly #usual: Estimate = { costMs: costMsMin, samples: 0 }
  readonly #slots = new Slots(sizeMax.node)
  /** Estimated cost of the open commands. */
  #workMs = 0
  #periodEndMs = 0

  /**
   * Submits a command when it has a place. All protocols submit the commands of their clients through this.
   *
   * @param submit receives the option `onApplied` for its command
   * @throws the errors of `enter`, in which case `submit` was not called
   */
  async run<Result>(
    sender: Sender,
    command: string,
    submit: (onApplied: (costMs: number) => void) => Promise<Result>,
  ): Promise<Result> {
    const turn = this.enter(sender, command)
    if (turn !== null) await turn
    try {
      const result = await submit((costMs) => this.measure(sender, command, costMs))
      this.leave(sender, command)
      return result
    } catch (error) {
      this.leave(sender, command, error)
      throw error
    }
  }

  /**
   * Takes a place for a command. Call `leave` when it has its outcome.
   *
   * @returns `null` if there is room now. Otherwise a promise. It rejects with a `QuorateError` if the group
   * stalls, or if the sender closes. The command then has no place
   */
  enter(sender: Sender, command: string): Promise<void> | null {
    this.#shrinkIfUnused()
    const { client, flow } = this.#findOrAdd(sender, command)
    if (this.#line.size === 0 && !isAtLimit(client, flow) && this.#hasRoomFor(flow)) return this.#admit(flow)
    const turn = this.#wait(client, flow, sender)
    this.#admitWaiting()
    return turn
  }

  /** Notes how long a replica took to apply a command of this sender, in milliseconds. */
  measure(sender: Sender, command: string, costMs: number): void {
    addSample(this.#usual, costMs)
    const { client, flow } = this.#findOrAdd(sender, command)
    const correctionMs = flow.slots.open * addSample(flow, costMs)
    this.#workMs += correctionMs
    client.creditMs -= correctionMs
  }

  /** @param error the reason if the command has failed */
  leave(sender: Sender, command: string, error?: unknown): void {
    const { client, flow } = this.#findOrAdd(sender, command)
    flow.slots.release(client.waiters.size > 0)
    this.#slots.release(this.#line.size > 0)
    this.#workMs = this.#slots.open === 0 ? 0 : this.#workMs - flow.costMs
    // The waiting commands would fail one window after the other. Their clients can ask another node instead.
    if (
      error instanceof QuorateError &&
      ['DeadlineExceeded', 'NoQuorum', 'Closed', 'Stopped'].includes(error.code)
    ) {
      const failure = unsent(error.code, error.message)
      for (const { waiters } of this.#line) for (const waiter of waiters.keys()) waiter(failure)
    }
    this.#admitWaiting()
  }

  #findOrAdd({ identity }: Sender, command: string): { readonly client: Client; readonly flow: Flow } {
    let client = this.#clients.get(identity.name)
    if (client === undefined) {
      client = { waiters: new Map(), flows: new Map(), creditMs: 0 }
      this.#clients.set(identity.name, client)
    }
    let flow = client.flows.get(command)
    if (flow === undefined) {
      flow = { slots: new Slots(sizeMax.client), costMs: costMsMin, samples: 0 }
      client.flows.set(command, flow)
    }
    return { client, flow }
  }

  #hasRoomFor(flow: Flow): boolean {
    if (flow.samples === 0 && flow.slots.open === 0) flow.costMs = this.#usual.costMs
    return this.#slots.open === 0 || (!this.#slots.isFull && this.#workMs + flow.costMs <= workMsMax)
  }

  #wait(client: Client, flow: Flow, sender: Sender): Promise<void> {
    return new Promise((resolve, reject) => {
      const waiter: Waiter = (error) => {
        stopListening()
        client.waiters.delete(waiter)
        if (client.waiters.size === 0) this.#line.delete(client)
        if (error === undefined) resolve()
        else reject(error)
      }
      const abort = (): void => waiter(unsent('Aborted', 'The client has disconnected'))
      const stopListening = sender.onClose(abort)
      if (client.waiters.size === 0) client.creditMs = turnMs
      client.waiters.set(waiter, flow)
      this.#line.add(client)
      if (sender.isClosed) abort()
    })
  }

  #admitWaiting(): void {
    for (const client of this.#line) {
      for (const [waiter, flow] of client.waiters) {
        if (client.creditMs <= 0 || isAtLimit(client, flow)) break
        if (!this.#hasRoomFor(flow)) return
        client.creditMs -= flow.costMs
        this.#admit(flow)
        waiter()
      }
      // A client that waits only for its own commands keeps its place.
      if (client.creditMs > 0 || !this.#line.delete(client)) continue
      client.creditMs += turnMs
      this.#line.add(client)
    }
  }

  #admit(flow: Flow): null {
    flow.slots.take()
    this.#slots.take()
    this.#workMs += flow.costMs
    return null
  }

  #shrinkIfUnused(): void {
    const nowMs = performance.now()
    if (nowMs < this.#periodEndMs) return
    const isLongAgo = nowMs >= this.#periodEndMs + periodMs
    this.#periodEndMs = nowMs + periodMs
    this.#slots.endPeriod(isLongAgo)
    for (const [name, { flows, waiters }] of this.#clients) {
      for (const [command, { slots }] of flows) {
        if (slots.endPeriod(isLongAgo) === 0 && waiters.size === 0) flows.delete(command)
      }
      if (flows.size === 0) this.#clients.delete(name)
    }
  }
}

/** Returns by how much the estimate has changed. */
function addSample(estimate: Estimate, costMs: number): number {
  estimate.samples += 1
  const errorMs = Math.max(costMs, costMsMin) - estimate.costMs
  const changeMs = errorMs / Math.min(estimate.samples, errorMs > 0 ? samplesMax.rising : samplesMax.falling)
  estimate.costMs += changeMs
  return changeMs
}

const unsent = (code: QuorateError['code'], message: string): QuorateError =>
  new QuorateError(code, message, { outcome: 'unapplied' })
