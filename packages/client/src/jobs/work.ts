// Runs jobs in the process of an application.
//
// The node that hands a run over also gives the application a lease. The application starts the handler only
// with a lease, and aborts the handler when the lease ends. So a run is not performed twice at the same time,
// even if the application or the node is cut off.

import { Lease, RenewableLease } from '@quorate/lease'
import { pause, reasonOf, stackOf } from '@quorate/util'
import type { ServiceCalls } from '../base/calls.ts'
import type { Node } from '../base/channels/node.ts'
import { rejectField } from '../base/encode.ts'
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

/**
 * Performs a run. If it throws, the run has failed, and its output ends with the error's stack and causes.
 */
export type Handler = (work: Work) => unknown

type Warn = (message: string) => void

/** A handler that still runs this long after its signal causes a warning, in milliseconds. */
const stopMsMax = 5_000

/**
 * Time between two renewals, which also carry the output. A lease that is about to end gets a quarter of its
 * rest.
 */
const renewalMs = { usual: 1_250, least: 250 }

/**
 * How long to ask a silent node for the first lease, in milliseconds. The node has then normally given the
 * run up.
 */
const firstLeaseMs = 10_000

/** Maximum number of characters of output in one request. */
const outputMax = 10_000

/** @throws {ServiceError} `bad-request` */
export function checkHandlers(handlers: Readonly<Record<string, Handler>>): void {
  if (typeof handlers !== 'object' || handlers === null) {
    rejectField('handlers', 'be an object with a function for each name', handlers)
  }
  for (const [name, handler] of Object.entries(handlers)) {
    if (typeof handler !== 'function') rejectField(`handlers.${name}`, 'be a function', handler)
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
        for (const worker of workers.keys()) {
          if (worker.run.run === value.run) worker.abort(new Error('The run was stopped'))
        }
      }
      if (value?.type !== 'run') continue
      const { run } = value
      const worker = new RunWorker(calls, node, run, warn)
      workers.set(
        worker,
        worker.perform(handlers[run.handler] as Handler).finally(() => workers.delete(worker)),
      )
    }
  } catch (error) {
    if (!signal.aborted) throw error
  } finally {
    await Promise.all(workers.values())
  }
}

type Outcome = { readonly ok: boolean; readonly message?: string }

const nodeLost = (): Error => new Error('The node that sent this run does not respond')

/** Performs one run. It sends one request at a time, so that their parts of the output stay in order. */
class RunWorker {
  readonly run: HandlerRun
  readonly #calls: JobCalls
  readonly #node: Node
  readonly #warn: Warn
  /**
   * The lease that the node grants. Once it has ended, the node no longer waits for the outcome. `null` at
   * first.
   */
  #lease: RenewableLease | null = null
  /** Ends when the run is stopped. The node then still waits for the outcome. */
  readonly #wanted = new Lease({})
  #leaseMs = 0
  /** Output that was not sent. */
  readonly #output = new Output()

  /** @param node URL that has sent the run */
  constructor(calls: JobCalls, node: Node, run: HandlerRun, warn: Warn) {
    this.#warn = warn
    this.run = run
    this.#calls = calls
    this.#node = node
  }

  abort(reason: Error): void {
    this.#wanted.end(reason)
  }

  async perform(handler: Handler): Promise<void> {
    // The node grants a lease once the group knows that the run starts. A dead host can delay this for long.
    while (this.#lease === null && !this.#wanted.signal.aborted) await this.#send()
    const lease = this.#lease
    if (lease === null) return
    const work = new Lease({ within: [this.#wanted, lease] })
    try {
      if (!work.signal.aborted) await this.#runWithin(lease, handler, work.signal)
    } finally {
      work.dispose()
      lease.dispose()
    }
  }

  /** Renews the lease while the handler runs, and then reports the outcome. */
  async #runWithin(lease: Lease, handler: Handler, signal: AbortSignal): Promise<void> {
    const finished = new AbortController()
    signal.addEventListener('abort', () => void this.#warnUnlessFinished(finished.signal))
    const called = this.#call(handler, signal).finally(() => finished.abort())
    while (!finished.signal.aborted && !lease.signal.aborted) {
      await pause(Math.max(Math.min(this.#leaseMs / 4, renewalMs.usual), renewalMs.least), {
        signal: finished.signal,
      })
      if (!finished.signal.aborted) await this.#send()
    }
    const outcome = await called
    // The request with the outcome carries at most `outputMax` characters of output. Renewals send the rest
    // first.
    while (this.#output.length > outputMax && !lease.signal.aborted) await this.#send()
    // If the lease was lost, the run counts as lost, even if the handler has succeeded.
    await this.#send(outcome)
  }

  async #warnUnlessFinished(finished: AbortSignal): Promise<void> {
    await pause(stopMsMax, { signal: finished })
    if (finished.aborted) return
    const { handler, run } = this.run
    const message = `The handler '${handler}' of run ${run} still runs ${stopMsMax / 1000} seconds after its signal has fired, so the job may run twice at the same time. Pass the signal to everything that it awaits`
    this.#output.add(`${message}\n`)
    this.#warn(message)
  }

  async #call(handler: Handler, signal: AbortSignal): Promise<Outcome> {
    const log = (line: string): void => this.#output.add(`${line}\n`)
    try {
      await handler({ ...this.run, signal, log })
      return { ok: true }
    } catch (error) {
      // A handler that throws its signal's reason has only obeyed.
      if (!signal.aborted || error !== signal.reason) log(stackOf(error))
      return { ok: false, message: reasonOf(error).slice(0, 1_000) }
    }
  }

  /** Reports the outcome, or renews the lease if there is none. Tries for as long as the lease lasts. */
  async #send(outcome?: Outcome): Promise<void> {
    const calls = this.#calls
    const { run, token, node } = this.run
    const { text: output, omitted } = this.#output.take(outputMax)
    const request = calls.request('commands', outcome ? 'endAttempt' : 'renewAttempt', {
      run,
      token,
      node,
      output,
      omitted,
      ...outcome,
    })
    const limit =
      this.#lease === null
        ? { untilMs: performance.now() + firstLeaseMs }
        : { signal: this.#lease.signal, untilMs: Number.POSITIVE_INFINITY }
    // Only the node that has assigned an attempt knows it. Behind a balancer, another connection may reach
    // that node.
    const policy = policies.renewal(
      'run-ended',
      this.#lease?.expiresAtMs ?? Number.POSITIVE_INFINITY,
      this.#node,
    )
    try {
      const response = await calls.nodes.ask(request, limit, policy)
      const granted = calls.read<RunLease | undefined>(response)
      if (outcome === undefined) this.#extend(granted as RunLease, response.sentAtMs)
    } catch (error) {
      this.abort(error as Error)
      this.#lease?.end(error as Error)
    }
  }

  #extend({ leaseMs, isStopped }: RunLease, sentAtMs: number): void {
    if (isStopped) this.abort(new Error('The run was stopped'))
    const expiresAtMs = sentAtMs + leaseMs
    // The lease has already ended if the response is late, for example because this process was suspended.
    if (expiresAtMs <= performance.now()) return
    this.#leaseMs = leaseMs
    this.#lease ??= new RenewableLease(expiresAtMs, { graceMs: 0, reason: nodeLost })
    this.#lease.extend(expiresAtMs)
  }
}
