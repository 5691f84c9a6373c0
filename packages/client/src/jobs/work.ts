// Runs jobs in the process of an application.
//
// The node that hands a run over also gives the application a lease. The application starts the handler only with a
// lease, and aborts the handler when the lease ends. So a run is not performed twice at the same time, even if the
// application or the node is cut off.

import { Lease, RenewableLease } from '@quorate/lease'
import type { ServiceCalls } from '../base/calls.ts'
import { errorOf, hasResult } from '../base/errors.ts'
import type { Node } from '../base/node.ts'
import { pause } from '../base/nodes.ts'
import { NoResponse } from '../base/transport.ts'
import type { HandlerRun, JobsOperations, RunLease } from '../types.ts'
import { Output, type OutputPart } from './output.ts'

export type JobCalls = ServiceCalls<JobsOperations>

/** The run that a handler receives. */
export interface Work extends Omit<HandlerRun, 'handler' | 'input'> {
  /** The `input` of the job. */
  // biome-ignore lint/suspicious/noExplicitAny: only the author of the job knows its type.
  readonly input: any
  /** Fires when the handler must stop immediately: the run was stopped, took too long, or may soon start elsewhere. */
  readonly signal: AbortSignal
  /** Adds a line to the output of the run. */
  log(line: string): void
}

/** Performs a run. If it throws, the run has failed. */
export type Handler = (work: Work) => unknown

/** Shortest time between two renewals of a lease, even if the lease is about to end. */
const renewalMsMin = 500

/** How long to ask a silent node for the first lease, in milliseconds. The node has then normally given the run up. */
const firstLeaseMs = 10_000

/** Maximum number of characters of output in one request. */
const outputMax = 10_000

const noOutput: OutputPart = { text: '', omitted: 0 }

/** Pause after a request without a response, in milliseconds. */
const retryMs = 200

/** Performs runs until the signal fires, and then waits until the last one has finished. */
export async function performWork(
  calls: JobCalls,
  handlers: Readonly<Record<string, Handler>>,
  signal: AbortSignal,
): Promise<void> {
  const input = { handlers: Object.keys(handlers) }
  const retry = { untilMs: Number.POSITIVE_INFINITY }
  const workers = new Set<RunWorker>()
  try {
    for await (const { value, node } of calls.stream('attempts', () => input, signal, retry)) {
      if (value?.type === 'stop')
        for (const worker of workers)
          if (worker.run.run === value.run) worker.abort(new Error('The run was stopped'))
      if (value?.type !== 'run') continue
      const { run } = value
      const worker = new RunWorker(calls, node, run)
      workers.add(worker)
      void worker.perform(handlers[run.handler] as Handler).finally(() => workers.delete(worker))
    }
  } catch (error) {
    if (!signal.aborted) throw error
  } finally {
    await Promise.all([...workers].map(({ ended }) => ended))
  }
}

type Outcome = { readonly ok: boolean; readonly message?: string }

const nodeLost = (): Error => new Error('The node that sent this run does not respond')

/** Performs one run. */
class RunWorker {
  readonly run: HandlerRun
  readonly ended: Promise<void>
  readonly #calls: JobCalls
  readonly #node: Node
  /** The lease that the node grants. Once it has ended, the node no longer waits for the outcome. `null` at first. */
  #lease: RenewableLease | null = null
  /** Ends when the run is stopped. The node then still waits for the outcome. */
  readonly #wanted = new Lease({})
  readonly #finished = new AbortController()
  #leaseMs = 0
  /** When the node last responded, on the clock of `performance.now()`. */
  #heardAtMs = performance.now()
  /** Output that was not sent. */
  readonly #output = new Output()
  /** Output that was sent, but not confirmed by the node. */
  #unconfirmed: OutputPart = noOutput
  /** The last request. The next one waits for its response. Otherwise, both would contain the same output. */
  #last: Promise<unknown> = Promise.resolve()

  /** @param node node that sent the run. Only this node can renew the lease */
  constructor(calls: JobCalls, node: Node, run: HandlerRun) {
    this.run = run
    this.#calls = calls
    this.#node = node
    this.ended = new Promise((resolve) => this.#finished.signal.addEventListener('abort', () => resolve()))
  }

  abort(reason: Error): void {
    this.#wanted.end(reason)
  }

  async perform(handler: Handler): Promise<void> {
    const isSilent = (): boolean => performance.now() > this.#heardAtMs + firstLeaseMs
    // The node grants a lease once the group knows that the run starts. A dead host can delay this for long.
    do await this.#renew()
    while (this.#lease === null && !this.#wanted.signal.aborted && !isSilent())
    using lease = this.#lease
    if (lease !== null) await this.#performWithin(lease, handler)
    this.#finished.abort()
  }

  async #performWithin(lease: Lease, handler: Handler): Promise<void> {
    using work = new Lease({ within: [this.#wanted, lease] })
    if (work.signal.aborted) return
    void this.#keepLease()
    const outcome = await this.#call(handler, work.signal)
    // If the lease was lost, the run counts as lost, even if the handler has succeeded.
    if (!lease.signal.aborted) await this.#report(outcome, lease)
  }

  async #call(handler: Handler, signal: AbortSignal): Promise<Outcome> {
    const log = (line: string): void => this.#output.add(`${line}\n`)
    try {
      await handler({ ...this.run, signal, log })
      return { ok: true }
    } catch (error) {
      return { ok: false, message: `${(error as Error)?.message ?? error}`.slice(0, 1_000) }
    }
  }

  async #keepLease(): Promise<void> {
    const { signal } = this.#finished
    while (!signal.aborted) {
      await pause(Math.max(this.#leaseMs / 4, renewalMsMin), signal)
      if (!signal.aborted) await this.#renew()
    }
  }

  async #renew(): Promise<void> {
    const sentAtMs = performance.now()
    const response = await this.#send()
    if (response instanceof NoResponse) {
      // If the node was shut down, the connection is refused. The run can then start elsewhere before the lease ends.
      if (response.isRefused) (this.#lease ?? this.#wanted).end(nodeLost())
      // Otherwise, the lease ends soon, unless the next request succeeds.
      return
    }
    this.#heardAtMs = performance.now()
    if (!hasResult(response)) return this.abort(errorOf(response))
    const { leaseMs, isStopped } = this.#calls.read<RunLease>(response)
    if (isStopped) this.abort(new Error('The run was stopped'))
    const expiresAtMs = sentAtMs + leaseMs
    // The lease has already ended if the response is late, for example because this process was suspended.
    if (expiresAtMs <= performance.now()) return
    this.#leaseMs = leaseMs
    this.#lease ??= new RenewableLease(expiresAtMs, { graceMs: 0, reason: nodeLost })
    this.#lease.extend(expiresAtMs)
  }

  /** Reports the outcome. Repeats this until the node responds or the lease ends, even if the run was stopped. */
  async #report(outcome: Outcome, { signal: lost }: Lease): Promise<void> {
    await this.#last
    // The request with the outcome carries at most `outputMax` characters of output. Renewals send the rest first.
    while ((this.#unconfirmed.text !== '' || this.#output.length > outputMax) && !lost.aborted)
      await this.#renew()
    let response = await this.#send(outcome)
    while (response instanceof NoResponse && !lost.aborted) response = await this.#send(outcome)
  }

  /** Reports the outcome, or renews the lease if there is none. */
  #send(outcome?: Outcome) {
    const response = this.#last.then(() => this.#attempt(outcome))
    this.#last = response
    return response
  }

  async #attempt(outcome: Outcome | undefined) {
    if (this.#unconfirmed.text === '') this.#unconfirmed = this.#output.take(outputMax)
    const { text: output, omitted } = this.#unconfirmed
    const input = {
      run: this.run.run,
      token: this.run.token,
      output,
      ...(omitted > 0 && { omitted }),
      ...outcome,
    }
    const request = this.#calls.request('commands', outcome ? 'endAttempt' : 'renewAttempt', input)
    const response = await this.#calls.nodes.attempt(this.#node, { ...request, stays: true })
    if (response instanceof NoResponse) await pause(retryMs)
    else this.#unconfirmed = noOutput
    return response
  }
}
