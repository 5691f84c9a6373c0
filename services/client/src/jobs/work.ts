// Runs job handlers inside an application's process.
//
// The node that assigns a run also grants the application a lease. The handler starts only once the
// application holds that lease, and is aborted when the lease ends. This keeps a run from executing in two
// places at the same time, even if the application or the node is cut off.

import { Lease, RenewableLease, SuspendMeter } from '@quorate/lease'
import { formatDuration, pause, reasonOf, stackOf } from '@quorate/util'
import type { ServiceCalls } from '../base/calls.ts'
import type { Node } from '../base/channels/node.ts'
import { throwInvalidField } from '../base/encode.ts'
import type { RetryOptions } from '../base/retry/loop.ts'
import { policies } from '../base/retry/policies.ts'
import type { HandlerRun, JobsOperations, RunLease } from '../types.ts'
import { Output } from './output.ts'

export type JobCalls = ServiceCalls<JobsOperations>

/** The run that a handler receives. */
export interface Work extends Omit<HandlerRun, 'handler' | 'input'> {
  /** The `input` of the job. */
  // biome-ignore lint/suspicious/noExplicitAny: only the author of the job knows its type.
  readonly input: any

  /**
   * Fires when the handler must stop immediately: the run was stopped, took too long, or may soon start
   * elsewhere.
   */
  readonly signal: AbortSignal

  /** Adds a line to the output of the run. */
  log(line: string): void
}

/** Performs a run. If it throws, the run fails, and its output ends with the error's stack and causes. */
export type Handler = (work: Work) => unknown

type Warn = (message: string) => void

/** A handler that is still running this long after its signal fired causes a warning. */
const stopWarningMs = 5_000

/** Renewals, which also carry the output, are sent after a quarter of the lease, within these bounds. */
const renewalIntervalMsMin = 250
const renewalIntervalMsMax = 1_250

/** How long to ask a silent node for the first lease. By then, it has normally given up on the run. */
const firstLeaseTimeoutMs = 10_000

/** Maximum number of output characters in one request. */
const outputPerRequestMax = 10_000

const errorMessageLengthMax = 1_000

/** @throws {ServiceError} `bad-request` unless `handlers` is an object whose values are all functions */
export function checkHandlers(handlers: Readonly<Record<string, Handler>>): void {
  if (typeof handlers !== 'object' || handlers === null) {
    throwInvalidField('handlers', 'be an object with a function for each name', handlers)
  }

  for (const [name, handler] of Object.entries(handlers)) {
    if (typeof handler !== 'function') throwInvalidField(`handlers.${name}`, 'be a function', handler)
  }
}

/** Performs runs until the signal fires, and then waits until the last one has finished. */
export async function performWork(
  calls: JobCalls,
  handlers: Readonly<Record<string, Handler>>,
  signal: AbortSignal,
  warn: Warn,
): Promise<void> {
  const input = { handlers: Object.keys(handlers) }
  const retry = { signal, untilMs: Number.POSITIVE_INFINITY }
  const workers = new Map<RunWorker, Promise<unknown>>()

  try {
    for await (const { value, node } of calls.stream('attempts', () => input, retry)) {
      if (value?.type === 'stop') {
        stopRun(workers.keys(), value.run)
      } else if (value?.type === 'run') {
        const handler = handlers[value.run.handler] as Handler
        const worker = new RunWorker(calls, node, value.run, warn)
        const finished = worker.perform(handler).finally(() => workers.delete(worker))
        workers.set(worker, finished)
      }
    }
  } catch (error) {
    if (!signal.aborted) throw error
  } finally {
    await Promise.all(workers.values())
  }
}

function stopRun(workers: Iterable<RunWorker>, runId: number): void {
  for (const worker of workers) {
    if (worker.assignment.run === runId) worker.abort(runStoppedError())
  }
}

interface Outcome {
  readonly ok: boolean
  readonly message?: string
}

const runStoppedError = (): Error => new Error('The run was stopped')
const nodeLostError = (): Error => new Error('The node that sent this run does not respond')

/** Performs one run. It sends one request at a time, so that the output stays in order. */
class RunWorker {
  readonly assignment: HandlerRun
  readonly #calls: JobCalls
  readonly #node: Node
  readonly #warn: Warn

  /** `null` until the node grants it. Once it has ended, the node no longer waits for the outcome. */
  #lease: RenewableLease | null = null

  /** Ends when the run is stopped. The node then still waits for the outcome. */
  readonly #untilStopped = new Lease({})

  /** Duration of the most recent grant. */
  #leaseMs = 0

  /** Output that has not been sent yet. */
  readonly #output = new Output()

  /** @param node the node that assigned the run */
  constructor(calls: JobCalls, node: Node, assignment: HandlerRun, warn: Warn) {
    this.assignment = assignment
    this.#calls = calls
    this.#node = node
    this.#warn = warn
  }

  abort(reason: Error): void {
    this.#untilStopped.end(reason)
  }

  async perform(handler: Handler): Promise<void> {
    // The node grants a lease once the group knows that the run is starting, which can take a long time if a
    // host has died.
    while (this.#lease === null && !this.#untilStopped.signal.aborted) await this.#renew()
    const lease = this.#lease
    if (lease === null) return

    const handlerLease = new Lease({ within: [this.#untilStopped, lease] })
    try {
      if (!handlerLease.signal.aborted) await this.#runWithin(lease, handler, handlerLease.signal)
    } finally {
      handlerLease.dispose()
      lease.dispose()
    }
  }

  /** Renews the lease while the handler runs, and then reports the outcome. */
  async #runWithin(lease: Lease, handler: Handler, signal: AbortSignal): Promise<void> {
    const finished = new AbortController()
    signal.addEventListener('abort', () => void this.#warnUnlessFinished(finished.signal))
    const pendingOutcome = this.#callHandler(handler, signal).finally(() => finished.abort())

    while (!finished.signal.aborted && !lease.signal.aborted) {
      const intervalMs = Math.max(Math.min(this.#leaseMs / 4, renewalIntervalMsMax), renewalIntervalMsMin)
      await pause(intervalMs, { signal: finished.signal })
      if (!finished.signal.aborted) await this.#renew()
    }
    const outcome = await pendingOutcome

    // Use renewals to flush the output that does not fit into the final request.
    while (this.#output.length > outputPerRequestMax && !lease.signal.aborted) await this.#renew()

    // If the lease was lost, the run counts as lost, even if the handler has succeeded.
    await this.#report(outcome)
  }

  async #warnUnlessFinished(finished: AbortSignal): Promise<void> {
    await pause(stopWarningMs, { signal: finished })
    if (finished.aborted) return

    const { handler, run } = this.assignment
    const message = `The handler '${handler}' of run ${run} still runs ${formatDuration(stopWarningMs)} after its signal has fired, so the job may run twice at the same time. Pass the signal to everything that it awaits`
    this.#output.add(`${message}\n`)
    this.#warn(message)
  }

  async #callHandler(handler: Handler, signal: AbortSignal): Promise<Outcome> {
    const log = (line: string): void => this.#output.add(`${line}\n`)

    try {
      await handler({ ...this.assignment, signal, log })
      return { ok: true }
    } catch (error) {
      // A handler that throws the abort reason was cancelled, so its stack is not logged.
      if (!signal.aborted || error !== signal.reason) log(stackOf(error))
      return { ok: false, message: reasonOf(error).slice(0, errorMessageLengthMax) }
    }
  }

  #renew(): Promise<void> {
    return this.#report(undefined)
  }

  /**
   * Sends the next part of the output, with either the outcome or a lease renewal. It retries for as long as
   * the lease lasts, and aborts the run if that fails.
   */
  async #report(outcome: Outcome | undefined): Promise<void> {
    const calls = this.#calls
    const { run, token, node } = this.assignment
    const { text: output, omitted } = this.#output.take(outputPerRequestMax)
    const command = outcome === undefined ? 'renewAttempt' : 'endAttempt'
    const request = calls.request('commands', command, { run, token, node, output, omitted, ...outcome })

    // The call is pinned to one URL, because only the node that assigned the attempt knows about it. Behind a
    // load balancer, a new connection to that URL may reach the right node.
    const leaseEndMs = this.#lease?.expiresAtMs ?? Number.POSITIVE_INFINITY
    const policy = policies.renewal('run-ended', leaseEndMs, this.#node)

    try {
      const suspends = new SuspendMeter()
      const response = await calls.nodes.ask(request, this.#retryOptions(), policy)
      const granted = calls.read<RunLease | undefined>(response)
      if (outcome === undefined) this.#extendLease(granted as RunLease, response.sentAtMs, suspends)
    } catch (error) {
      this.abort(error as Error)
      this.#lease?.end(error as Error)
    }
  }

  #retryOptions(): RetryOptions {
    if (this.#lease === null) return { untilMs: performance.now() + firstLeaseTimeoutMs }
    return { signal: this.#lease.signal, untilMs: Number.POSITIVE_INFINITY }
  }

  #extendLease({ leaseMs, isStopped }: RunLease, sentAtMs: number, suspends: SuspendMeter): void {
    if (isStopped) this.abort(runStoppedError())
    const expiresAtMs = sentAtMs + leaseMs

    // The grant may have expired before it was read, for example if this process was paused.
    if (expiresAtMs <= performance.now() + suspends.totalMs()) return

    this.#leaseMs = leaseMs
    if (this.#lease === null) {
      this.#lease = new RenewableLease(expiresAtMs, { graceMs: 0, reason: nodeLostError, suspends })
    } else {
      this.#lease.extend(expiresAtMs)
    }
  }
}
