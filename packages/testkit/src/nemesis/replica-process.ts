// Controls a replica that runs in its own process, on a node of a cluster.

import type { ChildProcess } from 'node:child_process'
import { nodeArguments } from '../cluster/namespace.ts'
import type { ClusterNode } from '../cluster/node.ts'
import { ended, hangLimitMs, isAlive, waitFor, within } from '../cluster/wait.ts'
import { instantMs } from './journal.ts'
import type { ControlledProcess } from './reconciler.ts'
import type {
  ClientInput,
  Orders,
  RegisterResult,
  ReplicaSettings,
  Report,
  ResponseMessage,
  StatusSummary,
} from './registers.ts'

const stderrCharsMax = 100_000

interface Waiting {
  resolve(response: unknown): void
  reject(error: Error): void
}

export interface ReplicaProcessOptions {
  /** A script that calls `serveReplica`. */
  readonly program: string
  readonly settings: ReplicaSettings
  /** Additional environment variables. */
  readonly env?: NodeJS.ProcessEnv
  readonly onReport?: (report: Report) => void
  /** Called if the process ends before the order `close` or a `kill` with SIGKILL. */
  readonly onCrash?: (lastWords: string) => void
  /** Time in ms after which an order without a response fails. Must exceed the deadlines of all orders. */
  readonly responseTimeoutMs?: number
}

export class ReplicaProcess {
  readonly nodeid: number
  readonly reports: Report[] = []
  /** The last part of the process's stderr. */
  stderr = ''
  readonly #child: ChildProcess
  readonly #onReport: (report: Report) => void
  readonly #responseTimeoutMs: number
  readonly #waiting = new Map<number, Waiting>()
  #lastNumber = 0
  #mayEnd = false
  #hasClosed = false

  /** Starts the script in `node`. The script then opens its replica. */
  constructor(node: ClusterNode, options: ReplicaProcessOptions) {
    const { program, settings, onReport = () => {}, onCrash = () => {} } = options
    this.nodeid = node.id
    this.#onReport = onReport
    this.#responseTimeoutMs = options.responseTimeoutMs ?? 2 * hangLimitMs
    const args = [...nodeArguments(program), JSON.stringify(settings)]
    this.#child = node.spawn(process.execPath, args, {
      env: { ...process.env, ...options.env },
      stdio: ['ignore', 'ignore', 'pipe', 'ipc'],
    })
    this.#child.on('message', (message) => this.#take(message as ResponseMessage))
    this.#child.stderr?.on('data', (text: Buffer) => {
      this.stderr = (this.stderr + text.toString()).slice(-stderrCharsMax)
    })
    // At `close`, unlike at `exit`, the whole output has arrived.
    this.#child.on('close', () => {
      this.#hasClosed = true
      this.#failAll()
      if (!this.#mayEnd) onCrash(this.#lastWords())
    })
  }

  get pid(): number {
    return this.#child.pid ?? 0
  }

  /** True until the process has exited, even while it is paused. */
  get alive(): boolean {
    return isAlive(this.#child)
  }

  /**
   * Sends an order, and returns the response.
   *
   * @throws {Error} the order failed, or the process has ended or does not respond in time
   */
  order<Kind extends keyof Orders>(
    kind: Kind,
    asked: Parameters<Orders[Kind]>[0],
  ): Promise<ReturnType<Orders[Kind]>> {
    const number = ++this.#lastNumber
    if (kind === 'close') this.#mayEnd = true
    const response = new Promise<ReturnType<Orders[Kind]>>((resolve, reject) => {
      this.#waiting.set(number, { resolve: resolve as (response: unknown) => void, reject })
      // If the message cannot be sent, the process is ending. Its end then rejects all pending orders.
      if (this.#child.connected) this.#child.send({ number, kind, asked }, () => {})
      else if (this.#hasClosed) this.#failAll()
    })
    return within(
      response,
      `the process on node ${this.nodeid} to respond to '${kind}'`,
      this.#responseTimeoutMs,
    )
  }

  /** Performs an operation of a client. If the process ends first, the outcome of a command is unknown. */
  async perform(input: ClientInput, deadlineMs: number): Promise<RegisterResult> {
    const invokedAt = instantMs()
    try {
      return await this.order('client', { input, deadlineMs })
    } catch (error) {
      if (this.alive) throw error
      const became = input.type === 'read' ? 'unapplied' : 'unknown'
      return { invokedAt, returnedAt: instantMs(), became, code: 'ProcessEnded' }
    }
  }

  /**
   * @param from number of earlier reports to ignore
   * @throws {Error} the report does not come in time, or the process has exited without it
   */
  waitForReport(event: string, from = 0): Promise<Report> {
    return waitFor({
      what: `'${event}' from the replica on node ${this.nodeid}`,
      look: () => {
        const report = this.reports.slice(from).find((each) => each.event === event)
        if (report === undefined && this.#hasClosed) throw this.#exitError()
        return report
      },
      seen: () => this.#lastWords(),
    })
  }

  /** @throws {Error} `holds` does not become true in time, or the replica has stopped */
  async waitForStatus(what: string, holds: (status: StatusSummary) => boolean): Promise<StatusSummary> {
    let last: StatusSummary | null = null
    return waitFor({
      what: `the replica on node ${this.nodeid} to be ${what}`,
      look: async () => {
        last = await this.order('status', null)
        if (last === null) return undefined
        if (holds(last)) return last
        if (last.ended === null) return undefined
        throw new Error(
          `The replica on node ${this.nodeid} has stopped and will not be ${what}: ${last.ended}`,
        )
      },
      seen: () => `Its last status: ${JSON.stringify(last)}\n${this.#lastWords()}`,
    })
  }

  /** Sends a signal. After SIGKILL, waits until the process has exited. */
  async kill(signal: NodeJS.Signals = 'SIGKILL'): Promise<void> {
    if (signal === 'SIGKILL') this.#mayEnd = true
    this.#child.kill(signal)
    if (signal === 'SIGKILL') await ended(this.#child)
  }

  #take(message: ResponseMessage): void {
    if ('event' in message) {
      this.reports.push(message)
      // Reports that arrive after the process was killed are outdated.
      if (!this.#mayEnd) this.#onReport(message)
      return
    }
    const waiting = this.#waiting.get(message.number)
    this.#waiting.delete(message.number)
    if ('error' in message) waiting?.reject(new Error(`Node ${this.nodeid}: ${message.error}`))
    else waiting?.resolve(message.response)
  }

  #exitError(): Error {
    return new Error(`The process on node ${this.nodeid} has exited. ${this.#lastWords()}`)
  }

  #failAll(): void {
    const error = this.#exitError()
    for (const { reject } of this.#waiting.values()) reject(error)
    this.#waiting.clear()
  }

  #lastWords(): string {
    const lines = this.reports.slice(-20).map(({ event, text }) => `  ${event} ${text}`)
    return `Its last reports:\n${lines.join('\n')}\n${this.stderr}`
  }
}

/** The replica of one node. Each start creates a new process. */
export class ReplicaSlot implements ControlledProcess {
  /** The running process, or the last one. */
  process: ReplicaProcess
  readonly #spawn: () => ReplicaProcess

  constructor(spawn: () => ReplicaProcess) {
    this.#spawn = spawn
    this.process = spawn()
  }

  get running(): boolean {
    return this.process.alive
  }

  get pid(): number {
    return this.process.pid
  }

  async start(): Promise<void> {
    this.process = this.#spawn()
  }

  kill(signal: NodeJS.Signals): Promise<void> {
    return this.process.kill(signal)
  }
}
