// Gives a bare replica the metrics, log lines and health checks that a service's node has.

import type { IncomingMessage, ServerResponse } from 'node:http'
import { inspect } from 'node:util'
import { type Availability, type Machine, QuorateError, type Replica } from '@quorate/core'
import { explainOutage, type Finding, spellActions, unknownName } from '@quorate/core/internal'
import { formatExplanation } from '@quorate/util'
import { Registry } from 'prom-client'
import { type CheckFailure, checkHealth, checkReadiness, shareScrapes } from './checks.ts'
import { EventLog, type Logger } from './event-log.ts'
import { measureReplica } from './metrics.ts'
import { hasOwnEvents, recordReplica, toProblemEvent } from './replica-events.ts'
import { SharedReads } from './shared-reads.ts'
import { SilenceWatch } from './silence.ts'

export interface MonitorOptions {
  /** Any logger with pino's methods. Default: one that prints each message as a line on stderr. */
  readonly log?: Logger | undefined

  /** The prom-client registry for the metrics. Each replica needs its own. Default: a new one. */
  readonly registry?: Registry | undefined
}

/** See {@link monitorReplica}. You can pass `fetch` and `listener` on without binding them. */
export interface Monitor extends Disposable {
  /** Holds the replica's metrics. `/metrics` also shows the metrics that you add to it. */
  readonly registry: Registry

  /** Like `replica.availability`, but `blocked` also if Corosync hangs, which the replica cannot notice. */
  readonly availability: Availability

  /** The paths that `fetch` and `listener` serve. They may follow a prefix, as in `/ops/healthz`. */
  readonly paths: readonly string[]

  /** Responds to a request of Fastify or Hono, or to a standard `Request`. Any other path gets 404. */
  readonly fetch: (request: { readonly url: string }) => Promise<Response>

  /** Like `fetch`, as a request listener for `node:http`. */
  readonly listener: (request: IncomingMessage, response: ServerResponse) => void

  /**
   * Stops the probes, and the log lines about members and problems. Call it before `replica.close()`, whose
   * warnings are still logged.
   */
  close(): void
}

/** The time that `/healthz` waits for the group. */
const probeDeadlineMs = 2_000

const logLevels = ['info', 'warn', 'error'] as const

/** Messages may quote a client's text, which must neither forge a line nor control a terminal. */
const printLine = (_fields: object, message: string): void =>
  console.error(message.replaceAll(/\p{Cc}/gu, ' '))

const stderrLog: Logger = { info: printLine, warn: printLine, error: printLine }

/**
 * Starts to measure and log a replica, and returns the handlers for `/healthz`, `/readyz` and `/metrics`. Call
 * it as soon as the replica is open, so that it misses no event.
 *
 * ```ts
 * const monitor = monitorReplica(replica, { log: pino() })
 * createServer(monitor.listener).listen(9100, '127.0.0.1')
 * ```
 *
 * @throws {QuorateError} `BadOption`
 */
export function monitorReplica<M extends Machine>(
  replica: Replica<M>,
  options: MonitorOptions = {},
): Monitor {
  checkArguments(replica as Replica, options)
  return new ReplicaMonitor(replica as Replica, options)
}

function checkArguments(replica: Replica, options: MonitorOptions): void {
  const fail = (problem: string): never => {
    throw new QuorateError('BadOption', `monitorReplica: ${problem}`)
  }

  if (replica?.internals === undefined) {
    fail('the first argument must be a replica. Did you forget to await openReplica?')
  }

  const unknownOption = unknownName(Object.keys(options), ['log', 'registry'], 'option ')
  if (unknownOption !== null) fail(unknownOption)

  const { log = stderrLog, registry } = options
  if (logLevels.some((level) => typeof log?.[level] !== 'function')) {
    fail(`log must have the methods ${logLevels.join(', ')} (got ${inspect(log, { depth: 0 })})`)
  }
  if (registry?.getSingleMetric('quorate_primary') !== undefined) {
    fail('this registry already has the metrics of a replica. Give each replica its own')
  }
}

class ReplicaMonitor implements Monitor {
  readonly registry: Registry
  readonly paths: readonly string[] = ['/healthz', '/readyz', '/metrics']
  readonly replica: Replica

  readonly #log: Logger
  readonly #silence: SilenceWatch
  readonly #resources = new DisposableStack()
  readonly #scrape = shareScrapes(() => this.registry)
  readonly #probes = new SharedReads(() => this.replica.admin.probe({ deadlineMs: probeDeadlineMs }))
  readonly #explainOutage = (): Finding => explainOutage(this.replica.status, spellActions())

  constructor(replica: Replica, { log = stderrLog, registry = new Registry() }: MonitorOptions) {
    this.replica = replica
    this.registry = registry
    this.#log = log

    measureReplica(registry, replica, {
      availability: () => this.availability,
      listProblems: () => replica.status.problems,
    })

    this.#silence = this.#resources.adopt(new SilenceWatch(replica), (silence) => silence.close())
    const removeCondition = replica.internals.addCondition({
      code: 'no-response',
      isCritical: true,
      scope: 'node',
      find: ({ status, actions }) => this.#silence.isCutOff && explainOutage(status, actions),
    })
    this.#resources.defer(removeCondition)

    this.#startLogging()
  }

  get availability(): Availability {
    return this.#silence.availability
  }

  probe(): Promise<void> {
    return this.#probes.read()
  }

  readonly fetch = async ({ url }: { readonly url: string }): Promise<Response> => {
    const pathname = URL.parse(url, 'http://localhost')?.pathname

    switch (this.paths.find((path) => pathname?.endsWith(path))) {
      case '/healthz':
        return toResponse(await checkHealth(this, this.#explainOutage), { healthy: true })
      case '/readyz':
        return toResponse(checkReadiness(this, this.#explainOutage), { ready: true })
      case '/metrics':
        return new Response(await this.#scrape(), { headers: { 'content-type': this.registry.contentType } })
      default: {
        const error = { code: 'no-such-route', message: `The paths are ${this.paths.join(', ')}` }
        return Response.json({ error }, { status: 404 })
      }
    }
  }

  readonly listener = ({ url = '/' }: IncomingMessage, response: ServerResponse): void => {
    this.#respond(url, response).catch((error: unknown) => {
      this.#log.error({ err: error }, `The monitor has failed to respond: ${inspect(error)}`)
      response.writeHead(500).end()
    })
  }

  close(): void {
    this.#resources.dispose()
  }

  [Symbol.dispose](): void {
    this.close()
  }

  async #respond(url: string, response: ServerResponse): Promise<void> {
    const result = await this.fetch({ url })
    const body = await result.text()
    response.setHeaders(result.headers).writeHead(result.status).end(body)
  }

  #startLogging(): void {
    const { replica } = this
    const events = new EventLog(this.#log)

    const stopMembershipEvents = recordReplica(replica, {
      record: (event) => events.record(event),
      describeOutage: () => formatExplanation(this.#explainOutage()),
    })
    this.#resources.defer(stopMembershipEvents)

    const stopProblemEvents = replica.on('problem', ({ problem, isResolved }) => {
      // The listener below logs a stop.
      if (replica.availability === 'stopped' || hasOwnEvents(problem)) return
      events.record(toProblemEvent(problem, isResolved))
    })
    this.#resources.defer(stopProblemEvents)

    this.#resources.defer(
      replica.on('stopped', ({ error }) => this.#log.error({ err: error }, error.message)),
    )
  }
}

function toResponse(failure: CheckFailure | null, success: object): Response {
  if (failure === null) return Response.json(success)

  const { status, ...error } = failure
  return Response.json({ error }, { status })
}
