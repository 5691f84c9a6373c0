// An application is a separate process that performs jobs with its own functions, the handlers. It connects
// to one node, which hands runs over to it.
//
// An application has a lease on each of its runs. It must renew the lease before it starts the run, and then
// regularly. If it cannot, it ends the handler when the lease expires. The run then counts as lost, and can
// start elsewhere.
//
// The lease is the rest of this node's own. So a handler survives the same stalls and pauses as any other
// attempt, and its renewals need no log entry.

import { setTimeout as sleep } from 'node:timers/promises'
import type { HandlerRun, RunLease } from '@quorate/client'
import { type Identity, Scope } from '@quorate/server'
import { hasShare } from '@quorate/server/conventions'
import { labelsMax } from '../machine/nodes.ts'
import type { AttemptResult } from '../machine/state.ts'
import { lost, type RunAttempt } from './attempt.ts'

/** Sends messages to an application. */
export interface Application {
  /** Hands a run over. The application must not start before it has renewed the lease. */
  run(run: Omit<HandlerRun, 'node'>): void
  /** Asks the application to end a run, and to report the outcome. */
  stop(run: number): void
  /**
   * Asks the application to connect again, if possible to another node. Until then, it gets no further runs.
   */
  reconnect(): void
}

/** Result of a handler, as its application reports it. */
export interface HandlerOutcome {
  readonly ok: boolean
  /** Why it has failed. */
  readonly message?: string | undefined
  readonly output?: string | undefined
  readonly omitted?: number | undefined
}

/** An application that has not asked for its first lease within this time gets no run, in milliseconds. */
const claimMs = 5_000

/**
 * If the group has not recorded the start of a run within this time, in milliseconds, the application gets a
 * lease of 0 ms and asks again. So it can tell a group that is stalled from a node that is gone.
 */
const startResponseMs = 1_000

/** Names an attempt, and the identity that claims it. */
export interface Claim {
  readonly run: number
  readonly token: number
  readonly client: string
}

/**
 * Maximum number of different handlers that one identity may offer on a node: a quarter of the node's labels.
 */
const handlersShare = labelsMax / 4

interface Connected extends Application {
  /** Name of its identity, to which its attempts belong. */
  readonly client: string
  /** The jobs whose runs it may receive. */
  readonly jobs: Scope
  readonly handlers: readonly string[]
}

export class Applications {
  /** Whether this node runs jobs with handlers. Otherwise, no application may connect. */
  readonly arePermitted: boolean
  #isDraining = false
  readonly #handlersMax: () => number
  readonly #connected = new Set<Connected>()
  readonly #runs = new Map<number, ApplicationRun>()
  readonly #changed: (handlers: readonly string[]) => void

  /**
   * @param handlersMax returns the maximum number of different handlers
   * @param changed receives the names of all handlers when they change
   */
  constructor(
    arePermitted: boolean,
    handlersMax: () => number,
    changed: (handlers: readonly string[]) => void,
  ) {
    this.arePermitted = arePermitted
    this.#handlersMax = handlersMax
    this.#changed = changed
  }

  /** Whether this node takes no new runs. Applications should then connect to another node. */
  get isDraining(): boolean {
    return this.#isDraining
  }

  /**
   * When a drain starts, asks all applications to connect again. They can complete the runs that they have.
   */
  setDraining(isDraining: boolean): void {
    this.#isDraining = isDraining
    if (isDraining) for (const application of [...this.#connected]) this.#sendAway(application)
  }

  #sendAway(application: Connected): void {
    this.#disconnect(application)
    application.reconnect()
  }

  /** Returns why there is no room for an application with these handlers; `null` if it can connect. */
  findObstacle(identity: Identity, handlers: readonly string[]): string | null {
    const own = [...this.#connected].flatMap((each) => (each.client === identity.name ? each.handlers : []))
    if (hasShare(identity) && new Set([...own, ...handlers]).size > handlersShare) {
      return `'${identity.name}' may offer at most ${handlersShare} different handlers on one node`
    }
    if (new Set([...this.#handlers(), ...handlers]).size > this.#handlersMax()) {
      return 'The applications that are connected to this node have too many different handlers'
    }
    return null
  }

  /**
   * Lets an application perform jobs, until the returned function is called. After that, it gets no further
   * runs, but can complete those that it has.
   */
  connect(identity: Identity, handlers: readonly string[], application: Application): () => void {
    const connected = { ...application, handlers, client: identity.name, jobs: new Scope(identity, 'jobs') }
    this.#connected.add(connected)
    this.#reportHandlers()
    return () => this.#disconnect(connected)
  }

  #disconnect(application: Connected): void {
    if (this.#connected.delete(application)) this.#reportHandlers()
  }

  /**
   * Renews the lease on a run, and takes the next part of its output. Returns `null` if the run does not
   * exist here, has ended, or belongs to another identity.
   */
  async renew(claim: Claim, output = '', omitted = 0): Promise<RunLease | null> {
    const found = this.#find(claim)
    found?.attempt.output.add(output, omitted)
    const hasBegun = await Promise.race([found?.begin(), sleep(startResponseMs, 'later', { ref: false })])
    if (hasBegun === 'later') return { leaseMs: 0, isStopped: false }
    // The run may have ended meanwhile.
    return hasBegun === true ? (this.#find(claim)?.renew() ?? null) : null
  }

  /** Receives the outcome of a run. Returns false in the cases in which `renew` returns `null`. */
  end(claim: Claim, outcome: HandlerOutcome): boolean {
    const found = this.#find(claim)
    found?.end(outcome)
    return found !== undefined
  }

  /** Lets an application perform an attempt. */
  async perform(attempt: RunAttempt): Promise<AttemptResult> {
    const { run, job, spec } = attempt
    const handler = `${spec.handler}`
    const able = [...this.#connected].filter(
      ({ handlers, jobs }) => handlers.includes(handler) && jobs.has(job),
    )
    const load = (each: Connected): number =>
      [...this.#runs.values()].filter(({ application }) => application === each).length
    const [application] = able.sort((a, b) => load(a) - load(b))
    // The group may not know yet that the last application with this handler has left, for example after an
    // outage.
    if (application === undefined) {
      return lost(`No application with the handler '${handler}' and access to this job is connected`)
    }
    const started = new ApplicationRun(application, attempt)
    this.#runs.set(run, started)
    try {
      const result = await started.ended
      if (result.isLost === true) this.#sendAway(application)
      return result
    } finally {
      this.#runs.delete(run)
    }
  }

  #find({ run, token, client }: Claim): ApplicationRun | undefined {
    const found = this.#runs.get(run)
    return found?.attempt.token === token && found.application.client === client ? found : undefined
  }

  #reportHandlers(): void {
    this.#changed([...this.#handlers()])
  }

  /** Returns the names of all handlers. */
  #handlers(): ReadonlySet<string> {
    return new Set([...this.#connected].flatMap(({ handlers }) => handlers))
  }
}

/** A run that an application performs. */
class ApplicationRun {
  readonly application: Connected
  readonly attempt: RunAttempt
  readonly ended: Promise<AttemptResult>
  #resolve: (result: AttemptResult) => void = () => {}
  #timer: NodeJS.Timeout | undefined
  #begun: Promise<boolean> | null = null
  /** When the lease of the application ends, on the clock of `performance.now()`. */
  #leaseEndMs = 0

  constructor(application: Connected, attempt: RunAttempt) {
    const { run, job, dueMs, attempt: number, cause, token, lockToken, spec, lease } = attempt
    this.application = application
    this.attempt = attempt
    const stop = (): void => application.stop(run)
    lease.signal.addEventListener('abort', stop)
    this.ended = new Promise<AttemptResult>((resolve) => {
      this.#resolve = resolve
    }).finally(() => {
      clearTimeout(this.#timer)
      lease.signal.removeEventListener('abort', stop)
    })
    const { handler = '', input = null } = spec
    application.run({ run, job, dueMs, attempt: number, cause, token, lockToken, handler, input })
    this.renew()
  }

  /**
   * Starts the attempt when the application asks for its first lease. Until then, the attempt can be repeated
   * safely. Returns false if the attempt must not start.
   */
  begin(): Promise<boolean> {
    // The application has responded, and now waits for the group. Its run must not count as lost if the group
    // is slow.
    if (this.#begun === null) clearTimeout(this.#timer)
    this.#begun ??= this.attempt.begin().then(
      () => {
        // This sets the timer again, even if the application is no longer asking.
        this.renew()
        return true
      },
      ({ message }: Error) => {
        this.#resolve({ ok: false, exitCode: null, message })
        return false
      },
    )
    return this.#begun
  }

  renew(): RunLease {
    const { lease } = this.attempt
    const nowMs = performance.now()
    const isStopped = lease.signal.aborted
    // After a stop, the application keeps its lease, but cannot extend it. If it reports no outcome, the run
    // ends when the lease expires. It must not end earlier, because an application that is cut off may still
    // work on it.
    if (!isStopped) {
      const leftMs = Number(lease.expiresAtNs() - process.hrtime.bigint()) / 1e6
      this.#leaseEndMs = nowMs + (this.#begun === null ? Math.min(claimMs, leftMs) : leftMs)
      if (this.#begun !== null) this.attempt.lend(leftMs)
    }
    const leaseMs = Math.max(0, Math.floor(this.#leaseEndMs - nowMs))
    clearTimeout(this.#timer)
    const message = 'The application that performed the run does not respond'
    this.#timer = setTimeout(() => {
      const isLost = this.#begun === null || !lease.signal.aborted
      this.#resolve({ ok: false, exitCode: null, message, isLost })
    }, leaseMs)
    return { leaseMs, isStopped }
  }

  end({ ok, message = '', output = '', omitted }: HandlerOutcome): void {
    this.attempt.output.add(output, omitted)
    this.#resolve({ ok, exitCode: null, message })
  }
}
