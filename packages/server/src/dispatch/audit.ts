// The audit: lines in the service's log that say who changed what. All protocols of a node share one `Audit`.
//
// No limit drops a line of an action that runs. A request that is over the limit is rejected instead.

import type { Identity } from '@quorate/client'
import { plainJson } from '@quorate/client/base'
import type { FastifyBaseLogger, FastifyInstance, RouteOptions } from 'fastify'
import { usesOperatorSocket } from '../access/admission.ts'
import { RequestError } from '../adapters/http/failures.ts'
import type { CallRequest } from '../adapters/http/read-requests.ts'
import { MinuteSums } from '../overload/log-limits.ts'
import { chooseCodec, decodeBody } from './inputs.ts'

declare module 'fastify' {
  interface RouteShorthandOptions {
    /**
     * Audits the requests of operators to this route, and names the fields of its body that the log may show, such as
     * `user` or `request.method`. Changes that need the role `operator` are audited even without this option.
     */
    audit?: readonly string[]
  }
  interface FastifyContextConfig {
    /** True if the route changes nothing, whatever its method is. */
    isSafe?: boolean
  }
}

/** Writes a line of the audit, without any limit. Use it only for events that no weak client can cause. */
export const writeAudit = (log: FastifyBaseLogger, identity: string, text: string, facts: object): void =>
  log.info({ audit: { identity, ...facts } }, `Audit: '${identity}' ${text}`)

/** A request as the audit shows it. */
export interface AuditedRequest {
  readonly identity: Identity
  /** IP address of the client, or `socket`. */
  readonly from: string
  /** HTTP method, or `gRPC`. */
  readonly method: string
  readonly url: string
}

/** Maximum number of requests of one identity that are logged in a minute, if they are rejected before their action. */
export const rejectionsMax = 10

/** Bytes that the actions of one identity may log in a minute. Operators without prefixes have no limit. */
export const actionBytesMax = 1_000_000

/** With these limits, a line stays below 48 kB. The journal splits longer lines, which breaks their JSON. */
const urlLengthMax = 1_000
const fieldLengthMax = 2_000

/** Approximate size of the fields that every line has, such as its time. */
const lineBytes = 200

export class Audit {
  readonly #log: FastifyBaseLogger | null
  readonly #rejections = new MinuteSums()
  readonly #actionBytes = new MinuteSums()

  constructor(log: FastifyBaseLogger | null) {
    this.#log = log
  }

  /**
   * Logs an action before it runs, so that it leaves a trace even if the process dies. Returns the function that logs
   * its HTTP status.
   *
   * @param facts further fields of the line, whose values have passed `pick`
   * @throws {RequestError} `too-many-actions`. The action must not run
   */
  start(request: AuditedRequest, facts: object): (status: number) => void {
    const { name, role, prefixes } = request.identity
    const isLimited = role !== 'operator' || prefixes !== null
    if (isLimited && this.#actionBytes.add(name, 0) >= actionBytesMax) {
      const message = `'${name}' has added ${actionBytesMax} bytes to the audit of this node within a minute. Retry in a minute`
      throw new RequestError(429, 'too-many-actions', message, { headers: { 'retry-after': '60' } })
    }
    this.#actionBytes.add(name, this.#write(request, 'requests', facts))
    return (status) => void this.#actionBytes.add(name, this.#writeStatus(request, status))
  }

  /** Logs a request that was rejected before its action. */
  reject(request: AuditedRequest, status: number): void {
    const { name } = request.identity
    const count = this.#rejections.add(name, 1)
    if (count <= rejectionsMax) this.#writeStatus(request, status)
    if (count === rejectionsMax + 1 && this.#log !== null)
      writeAudit(this.#log, name, 'has further rejected requests, which are omitted for up to a minute', {
        omitted: 'rejections',
      })
  }

  #writeStatus(request: AuditedRequest, status: number): number {
    return this.#write(request, `gets the status ${status} for`, { status })
  }

  /** Returns the approximate size of the line in bytes. */
  #write({ identity, from, method, url: whole }: AuditedRequest, verb: string, more: object): number {
    if (this.#log === null) return 0
    const url = whole.slice(0, urlLengthMax)
    const [text, facts] = [`${verb} ${method} ${url}`, { from, method, url, ...more }]
    writeAudit(this.#log, identity.name, text, facts)
    return lineBytes + Buffer.byteLength(JSON.stringify([text, facts]))
  }
}

/** The audit of the requests to one route. */
export interface RouteAudit {
  /** Call this when the request has passed all checks. @throws as `Audit.start` */
  start(request: CallRequest): void
  /** Call this for every request, even if it did not start. */
  finish(request: CallRequest, status: number): void
}

/** Returns `null` if the route is not audited. */
export function auditRoute(audit: Audit, route: RouteOptions): RouteAudit | null {
  const { audit: fields = isOperatorsChange(route) ? [] : null } = route
  if (fields === null) return null
  const started = new WeakMap<CallRequest, (status: number) => void>()
  // Other roles may use such a route all the time, and would fill the log.
  const isPrivileged = ['operator', 'fencer'].includes(route.config?.role ?? 'operator')
  // Requests without an identity are left out, because anybody could fill the log with them.
  const isAudited = ({ identity }: CallRequest): boolean =>
    identity !== undefined && (isPrivileged || identity.role === 'operator')
  return {
    start(request) {
      if (!isAudited(request)) return
      // Padding can push the name of what is changed out of the logged part of the URL.
      const parsed = request.url.length > urlLengthMax && pick(request, ['params', 'query'])
      // Typed JSON can wrap an object, which would hide its fields.
      const body = chooseCodec(request) === plainJson ? request.body : plainJson.encode(decodeBody(request))
      started.set(request, audit.start(describeRequest(request), { ...parsed, body: pick(body, fields) }))
    },
    finish(request, status) {
      const finish = started.get(request)
      if (finish !== undefined) finish(status)
      else if (isAudited(request)) audit.reject(describeRequest(request), status)
    },
  }
}

/** Call this before adding routes. */
export function auditRoutes(app: FastifyInstance, audit: Audit): void {
  app.addHook('onRoute', (route) => {
    const audited = auditRoute(audit, route)
    if (audited === null) return
    route.preHandler = [route.preHandler ?? []].flat().concat((request, _, done) => {
      audited.start(request)
      done()
    })
    route.onSend = [route.onSend ?? []].flat().concat((request, { statusCode }, payload, done) => {
      audited.finish(request, statusCode)
      done(null, payload)
    })
  })
}

const isOperatorsChange = ({ method, config }: RouteOptions): boolean =>
  (config?.role ?? 'operator') === 'operator' &&
  config?.role !== null &&
  config?.isSafe !== true &&
  [method].flat().some((each) => each !== 'GET' && each !== 'HEAD')

/** Returns what the audit shows of an HTTP request. */
export function describeRequest(request: CallRequest): AuditedRequest {
  const { identity, method, url } = request
  return { identity, from: usesOperatorSocket(request) ? 'socket' : request.ip, method, url }
}

/** Returns the fields of an object that the audit shows, with long values shortened; `undefined` if there are none. */
export function pick(body: unknown, fields: readonly string[]): object | undefined {
  const shown = fields.flatMap((field) => {
    const value = field.split('.').reduce((part, name) => Reflect.get(Object(part), name), body)
    const text = JSON.stringify(value) as string | undefined
    if (text === undefined) return []
    return [
      [
        field,
        text.length <= fieldLengthMax ? value : { length: text.length, start: text.slice(0, fieldLengthMax) },
      ],
    ]
  })
  return shown.length === 0 ? undefined : Object.fromEntries(shown)
}
