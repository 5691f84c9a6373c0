// Controls a replica that runs in a child process on a cluster node. The parent sends it requests over
// IPC, and receives responses as well as reports of the replica's events. The child's side is in
// serve-replica.ts.

import type { ChildProcess } from 'node:child_process'
import { nodeArguments } from '../cluster/namespace.ts'
import type { ClusterNode } from '../cluster/node.ts'
import { ended, hangLimitMs, isAlive, waitFor, within } from '../cluster/wait.ts'
import { instantMs } from './journal.ts'
import type { ControlledProcess } from './reconciler.ts'
import type {
  ClientInput,
  RegisterResult,
  ReplicaSettings,
  Report,
  Requests,
  ResponseMessage,
  StatusSummary,
} from './registers.ts'

const stderrCharsMax = 100_000

/** Maximum number of recent reports that an error message quotes. */
const quotedReportsMax = 20

interface PendingRequest {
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

  /** Called if the process exits without having received a `close` request or SIGKILL from us. */
  readonly onCrash?: (diagnostics: string) => void

  /** Time in ms after which a request without a response fails. Must exceed the deadlines of all requests. */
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
  readonly #pendingRequests = new Map<number, PendingRequest>()
  #lastRequestNumber = 0

  /** True once we have told the process to close, or have killed it. */
  #isExitExpected = false

  /** True once the process has exited and all of its output has arrived. */
  #hasClosed = false

  /** Spawns the script on `node`, without waiting for it to open its replica. */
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

    this.#child.on('message', (message) => this.#handleMessage(message as ResponseMessage))
    this.#child.stderr?.on('data', (chunk: Buffer) => {
      this.stderr = (this.stderr + chunk.toString()).slice(-stderrCharsMax)
    })

    // We listen for `close` rather than `exit`, because only then has all output arrived.
    this.#child.on('close', () => {
      this.#hasClosed = true
      this.#rejectPendingRequests()
      if (!this.#isExitExpected) onCrash(this.#diagnostics())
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
   * Sends a request, and returns the response.
   *
   * @throws {Error} if the request fails, or the process exits or does not respond in time
   */
  request<Kind extends keyof Requests>(
    kind: Kind,
    params: Parameters<Requests[Kind]>[0],
  ): Promise<ReturnType<Requests[Kind]>> {
    this.#lastRequestNumber += 1
    const number = this.#lastRequestNumber
    if (kind === 'close') this.#isExitExpected = true

    const response = new Promise<ReturnType<Requests[Kind]>>((resolve, reject) => {
      this.#pendingRequests.set(number, { resolve: resolve as (response: unknown) => void, reject })

      // If the message cannot be sent, the process is exiting, and its `close` event rejects all pending
      // requests.
      if (this.#child.connected) {
        this.#child.send({ number, kind, asked: params }, () => {})
      } else if (this.#hasClosed) {
        this.#rejectPendingRequests()
      }
    })

    const description = `the process on node ${this.nodeid} to respond to '${kind}'`
    return within(response, description, this.#responseTimeoutMs)
  }

  /** Performs a client operation. If the process exits before it responds, a write's outcome is unknown. */
  async perform(input: ClientInput, deadlineMs: number): Promise<RegisterResult> {
    const invokedAt = instantMs()
    try {
      return await this.request('client', { input, deadlineMs })
    } catch (error) {
      if (this.alive) throw error

      const became = input.type === 'read' ? 'unapplied' : 'unknown'
      return { invokedAt, returnedAt: instantMs(), became, code: 'ProcessEnded' }
    }
  }

  /**
   * Waits until the process has reported `event`.
   *
   * @param from number of earlier reports to ignore
   * @throws {Error} if the report does not arrive in time, or the process exits first
   */
  waitForReport(event: string, from = 0): Promise<Report> {
    return waitFor({
      what: `'${event}' from the replica on node ${this.nodeid}`,
      look: () => {
        const report = this.reports.slice(from).find((candidate) => candidate.event === event)
        if (report === undefined && this.#hasClosed) throw this.#exitError()
        return report
      },
      seen: () => this.#diagnostics(),
    })
  }

  /**
   * Polls the replica's status until it satisfies `predicate`.
   *
   * @throws {Error} if that does not happen in time, or the replica stops
   */
  async waitForStatus(
    description: string,
    predicate: (status: StatusSummary) => boolean,
  ): Promise<StatusSummary> {
    let lastStatus: StatusSummary | null = null
    return waitFor({
      what: `the replica on node ${this.nodeid} to be ${description}`,
      look: async () => {
        lastStatus = await this.request('status', null)
        if (lastStatus === null) return undefined
        if (predicate(lastStatus)) return lastStatus
        if (lastStatus.ended === null) return undefined

        throw new Error(
          `The replica on node ${this.nodeid} has stopped and will not be ${description}: ${lastStatus.ended}`,
        )
      },
      seen: () => `Its last status: ${JSON.stringify(lastStatus)}\n${this.#diagnostics()}`,
    })
  }

  /** Sends a signal. After SIGKILL, waits until the process has exited. */
  async kill(signal: NodeJS.Signals = 'SIGKILL'): Promise<void> {
    if (signal === 'SIGKILL') this.#isExitExpected = true
    this.#child.kill(signal)
    if (signal === 'SIGKILL') await ended(this.#child)
  }

  #handleMessage(message: ResponseMessage): void {
    if ('event' in message) {
      this.#handleReport(message)
      return
    }

    const request = this.#pendingRequests.get(message.number)
    if (request === undefined) return
    this.#pendingRequests.delete(message.number)

    if ('error' in message) {
      request.reject(new Error(`Node ${this.nodeid}: ${message.error}`))
    } else {
      request.resolve(message.response)
    }
  }

  #handleReport(report: Report): void {
    this.reports.push(report)

    // A report that arrives after the process was killed is out of date.
    if (!this.#isExitExpected) this.#onReport(report)
  }

  #exitError(): Error {
    return new Error(`The process on node ${this.nodeid} has exited. ${this.#diagnostics()}`)
  }

  #rejectPendingRequests(): void {
    const error = this.#exitError()
    for (const { reject } of this.#pendingRequests.values()) reject(error)
    this.#pendingRequests.clear()
  }

  #diagnostics(): string {
    const lines = this.reports.slice(-quotedReportsMax).map(({ event, text }) => `  ${event} ${text}`)
    return `Its last reports:\n${lines.join('\n')}\n${this.stderr}`
  }
}

/** Represents a node's replica across restarts, each of which spawns a new process. */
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
