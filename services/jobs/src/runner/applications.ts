// Hands runs over to applications. An application is a separate process that connects to one node and
// performs jobs with its own functions, which are called handlers.
//
// An application holds a lease on each of its runs, which it must renew once before it starts the handler and
// regularly after that. If it cannot, it aborts the handler when the lease expires. The run then counts as
// lost and can start elsewhere.
//
// Each renewal grants the time that remains on this node's own lease, so a handler survives the same stalls
// and pauses as any other attempt, and renewals need no log entry.

import { setTimeout as sleep } from 'node:timers/promises'
import type { HandlerRun, RunLease } from '@quorate/client'
import { type Identity, Scope } from '@quorate/server'
import { hasShare } from '@quorate/server/conventions'
import { labelsMax } from '../machine/nodes.ts'
import type { AttemptResult } from '../machine/state.ts'
import { lostResult, type RunAttempt } from './attempt.ts'

/** Sends messages to an application. */
export interface Application {
  /** Hands a run over. The application must not start before it has renewed the lease. */
  run(run: Omit<HandlerRun, 'node'>): void

  /** Asks the application to stop a run and report the outcome. */
  stop(run: number): void

  /** Asks the application to reconnect, preferably to another node. Until then, it gets no further runs. */
  reconnect(): void
}

/** Result of a handler, as its application reports it. */
export interface HandlerOutcome {
  readonly ok: boolean

  /** The reason for a failure. */
  readonly message?: string | undefined

  readonly output?: string | undefined

  /** Number of characters that are missing just before `output`. */
  readonly omitted?: number | undefined
}

/** Identifies an attempt, and the client that claims to be performing it. */
export interface Claim {
  readonly run: number
  readonly token: number
  readonly client: string
}

interface ApplicationsOptions {
  readonly arePermitted: boolean

  /** Returns the maximum number of distinct handlers on this node. */
  readonly handlersMax: () => number

  /** Called with the names of all handlers whenever an application connects or disconnects. */
  readonly onHandlersChange: (handlers: readonly string[]) => void
}

interface ConnectedApplication extends Application {
  /** Name of the application's identity, which owns its attempts. */
  readonly client: string

  /** The jobs whose runs it may receive. */
  readonly jobs: Scope

  readonly handlers: readonly string[]
}

/** An application loses a run if it does not renew the lease within this time of the handover. */
const firstRenewalTimeoutMs = 5_000

/**
 * If the group has not recorded the start of a run within this time, the application gets a lease of 0 ms and
 * asks again. This lets it tell a stalled group from a dead node.
 */
const startResponseTimeoutMs = 1_000

/** Each distinct handler uses one of the node's labels, and one identity may use a quarter of them. */
const handlersPerClientMax = labelsMax / 4

const nsPerMs = 1e6

/** The applications that are connected to this node, and the runs that they are performing. */
export class Applications {
  /** Whether this node runs jobs with handlers. If not, no application may connect. */
  readonly arePermitted: boolean

  readonly #options: ApplicationsOptions
  readonly #connected = new Set<ConnectedApplication>()
  readonly #runsById = new Map<number, ApplicationRun>()
  #isDraining = false

  constructor(options: ApplicationsOptions) {
    this.arePermitted = options.arePermitted
    this.#options = options
  }

  /** True while this node accepts no new runs, so that applications should connect to another node. */
  get isDraining(): boolean {
    return this.#isDraining
  }

  /** Asks all applications to reconnect when a drain starts. They can still complete their current runs. */
  setDraining(isDraining: boolean): void {
    this.#isDraining = isDraining
    if (!isDraining) return

    for (const application of [...this.#connected]) this.#evict(application)
  }

  /** Returns why there is no room for an application with these handlers, or `null` if it can connect. */
  findObstacle(identity: Identity, handlers: readonly string[]): string | null {
    const clientHandlers = [...this.#connected]
      .filter((application) => application.client === identity.name)
      .flatMap((application) => application.handlers)

    if (hasShare(identity) && new Set([...clientHandlers, ...handlers]).size > handlersPerClientMax) {
      return `'${identity.name}' may offer at most ${handlersPerClientMax} different handlers on one node`
    }
    if (new Set([...this.#allHandlers(), ...handlers]).size > this.#options.handlersMax()) {
      return 'The applications that are connected to this node have too many different handlers'
    }
    return null
  }

  /**
   * Makes an application available for runs, and returns a function that disconnects it. A disconnected
   * application can still complete its current runs.
   */
  connect(identity: Identity, handlers: readonly string[], application: Application): () => void {
    const connected = { ...application, handlers, client: identity.name, jobs: new Scope(identity, 'jobs') }
    this.#connected.add(connected)
    this.#reportHandlers()

    return () => this.#disconnect(connected)
  }

  /** Hands an attempt to the least busy application that can perform it, and waits for the result. */
  async perform(attempt: RunAttempt): Promise<AttemptResult> {
    const handler = `${attempt.spec.handler}`
    const application = this.#chooseApplication(attempt.job, handler)

    // After an outage, for example, the group may not know yet that the last suitable application has left.
    if (application === undefined) {
      return lostResult(`No application with the handler '${handler}' and access to this job is connected`)
    }

    const run = new ApplicationRun(application, attempt)
    this.#runsById.set(attempt.run, run)
    try {
      const result = await run.ended
      if (result.isLost === true) this.#evict(application)
      return result
    } finally {
      this.#runsById.delete(attempt.run)
    }
  }

  /**
   * Renews the lease on a run and appends to its output. Returns `null` if the run is unknown here, has
   * ended, or belongs to another identity.
   */
  async renew(claim: Claim, output = '', omitted = 0): Promise<RunLease | null> {
    const run = this.#findRun(claim)
    run?.attempt.output.add(output, omitted)

    const started = await Promise.race([
      run?.start(),
      sleep(startResponseTimeoutMs, 'pending', { ref: false }),
    ])
    if (started === 'pending') return { leaseMs: 0, isStopped: false }
    if (started !== true) return null

    // Look the run up again, because it may have ended in the meantime.
    return this.#findRun(claim)?.renew() ?? null
  }

  /** Ends a run with its handler's outcome. Returns false wherever `renew` would return `null`. */
  end(claim: Claim, outcome: HandlerOutcome): boolean {
    const run = this.#findRun(claim)
    if (run === undefined) return false

    run.end(outcome)
    return true
  }

  #findRun(claim: Claim): ApplicationRun | undefined {
    const run = this.#runsById.get(claim.run)
    const isOwner = run?.attempt.token === claim.token && run.application.client === claim.client
    return isOwner ? run : undefined
  }

  #chooseApplication(job: string, handler: string): ConnectedApplication | undefined {
    const candidates = [...this.#connected].filter(
      ({ handlers, jobs }) => handlers.includes(handler) && jobs.has(job),
    )
    const [leastBusy] = candidates.sort((a, b) => this.#countRuns(a) - this.#countRuns(b))
    return leastBusy
  }

  #countRuns(application: ConnectedApplication): number {
    return [...this.#runsById.values()].filter((run) => run.application === application).length
  }

  #evict(application: ConnectedApplication): void {
    this.#disconnect(application)
    application.reconnect()
  }

  #disconnect(application: ConnectedApplication): void {
    const wasConnected = this.#connected.delete(application)
    if (wasConnected) this.#reportHandlers()
  }

  #reportHandlers(): void {
    this.#options.onHandlersChange([...this.#allHandlers()])
  }

  #allHandlers(): ReadonlySet<string> {
    return new Set([...this.#connected].flatMap(({ handlers }) => handlers))
  }
}

/**
 * A run that was handed to an application. It is unclaimed, and safe to repeat elsewhere, until the
 * application first renews the lease. It ends when the application reports an outcome or the lease expires.
 */
class ApplicationRun {
  readonly application: ConnectedApplication
  readonly attempt: RunAttempt
  readonly ended: Promise<AttemptResult>

  #resolveEnded: (result: AttemptResult) => void = () => {}

  /** Resolves to whether the group allowed the attempt to start. `null` while the run is unclaimed. */
  #started: Promise<boolean> | null = null

  /** Expiry of the application's lease, on the `performance.now()` clock. */
  #expiresAtMs = 0

  #expiryTimer: NodeJS.Timeout | undefined

  /** Sends the run to the application, and starts the timeout for its first renewal. */
  constructor(application: ConnectedApplication, attempt: RunAttempt) {
    this.application = application
    this.attempt = attempt

    const { signal } = attempt.lease
    const requestStop = (): void => application.stop(attempt.run)
    signal.addEventListener('abort', requestStop)

    this.ended = new Promise<AttemptResult>((resolve) => {
      this.#resolveEnded = resolve
    }).finally(() => {
      clearTimeout(this.#expiryTimer)
      signal.removeEventListener('abort', requestStop)
    })

    application.run(toHandlerRun(attempt))
    this.renew()
  }

  /** Reports the start to the group, unless already done. Resolves to false if the attempt must not start. */
  start(): Promise<boolean> {
    if (this.#started !== null) return this.#started

    // The application has responded, and must not lose its run just because the group is slow.
    clearTimeout(this.#expiryTimer)

    this.#started = this.attempt.begin().then(
      () => {
        // Restart the expiry timer, even if the application has stopped asking.
        this.renew()
        return true
      },
      ({ message }: Error) => {
        this.#resolveEnded({ ok: false, exitCode: null, message })
        return false
      },
    )
    return this.#started
  }

  renew(): RunLease {
    const nowMs = performance.now()
    const isStopped = this.attempt.lease.signal.aborted

    // After a stop, the application keeps its lease but cannot extend it. Unless it reports an outcome, the
    // run must last until the lease expires, because an application that is cut off may still be working on
    // it.
    if (!isStopped) this.#extendLease(nowMs)

    const leaseMs = Math.max(0, Math.floor(this.#expiresAtMs - nowMs))
    clearTimeout(this.#expiryTimer)
    this.#expiryTimer = setTimeout(() => this.#expire(), leaseMs)

    return { leaseMs, isStopped }
  }

  end({ ok, message = '', output = '', omitted }: HandlerOutcome): void {
    this.attempt.output.add(output, omitted)
    this.#resolveEnded({ ok, exitCode: null, message })
  }

  get #isUnclaimed(): boolean {
    return this.#started === null
  }

  #extendLease(nowMs: number): void {
    const remainingMs = Number(this.attempt.lease.expiresAtNs() - process.hrtime.bigint()) / nsPerMs
    const grantedMs = this.#isUnclaimed ? Math.min(firstRenewalTimeoutMs, remainingMs) : remainingMs
    this.#expiresAtMs = nowMs + grantedMs

    // We cannot kill a handler, so the attempt must stay open for as long as the handler may work (R14.5).
    if (!this.#isUnclaimed) this.attempt.lend(remainingMs)
  }

  #expire(): void {
    const message = 'The application that performed the run does not respond'
    const isLost = this.#isUnclaimed || !this.attempt.lease.signal.aborted
    this.#resolveEnded({ ok: false, exitCode: null, message, isLost })
  }
}

function toHandlerRun(runAttempt: RunAttempt): Omit<HandlerRun, 'node'> {
  const { run, job, dueMs, attempt, cause, token, lockToken, spec } = runAttempt
  const { handler = '', input = null } = spec
  return { run, job, dueMs, attempt, cause, token, lockToken, handler, input }
}
