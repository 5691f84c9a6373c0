// The audit: lines in the service's log that say who changed what. Unlike /log, no amount of other commands pushes
// them out.

import type { FastifyBaseLogger, FastifyInstance, FastifyRequest, RouteOptions } from 'fastify'
import { usesOperatorSocket } from './authenticate.ts'

declare module 'fastify' {
  interface RouteShorthandOptions {
    /**
     * Audits the requests of operators to this route, and names the fields of its body that the log may show, such as
     * `user` or `request.method`. Changes that need the role `operator` are audited even without this option.
     */
    audit?: readonly string[]
  }
}

/** Writes a line of the audit. Programs find these lines by their field `audit`. */
export const writeAudit = (log: FastifyBaseLogger, identity: string, text: string, facts: object): void =>
  log.info({ audit: { identity, ...facts } }, `Audit: '${identity}' ${text}`)

/** Call this before adding routes. */
export function auditRoutes(app: FastifyInstance): void {
  const admitted = new WeakSet<FastifyRequest>()
  const mayLogRefusal = limitRefusals()
  app.addHook('onRoute', (route) => {
    const { audit: fields = isOperatorsChange(route) ? [] : null } = route
    if (fields === null) return
    // Other roles may use such a route all the time, and would fill the log.
    const isPrivileged = ['operator', 'fencer'].includes(route.config?.role ?? 'operator')
    const isAudited = ({ identity }: FastifyRequest): boolean =>
      identity !== undefined && (isPrivileged || identity.role === 'operator')
    // This line precedes the action. So the action leaves a trace even if the process dies before it answers.
    route.preHandler = [route.preHandler ?? []].flat().concat((request, _, done) => {
      if (!isAudited(request)) return done()
      // It has the whole URL. Otherwise, padding could push the name of what is changed out of the line.
      write(request, 'requests', { url: request.url, body: pick(request.body, fields) })
      admitted.add(request)
      done()
    })
    route.onSend = [route.onSend ?? []].flat().concat((request, { statusCode: status }, payload, done) => {
      // Requests without an identity are left out, because anybody could fill the log with them.
      if (isAudited(request) && (admitted.has(request) || mayLogRefusal(request)))
        write(request, `gets the status ${status} for`, { status })
      done(null, payload)
    })
  })
}

/** Highest number of refused requests that the audit shows of one identity in a minute. */
export const refusalsMax = 10

/**
 * Returns a function that counts a refused request, and tells whether the audit shows it. Without a limit, a reader
 * could make the journal delete the audit, by filling it with refusals.
 */
function limitRefusals(): (request: FastifyRequest) => boolean {
  const counts = new Map<string, number>()
  return ({ identity: { name }, log }) => {
    if (counts.size === 0) setTimeout(() => counts.clear(), 60_000).unref()
    const count = (counts.get(name) ?? 0) + 1
    counts.set(name, count)
    if (count === refusalsMax + 1)
      writeAudit(log, name, 'has further refused requests, which are left out for up to a minute', {
        omitted: 'refusals',
      })
    return count <= refusalsMax
  }
}

const isOperatorsChange = ({ method, config }: RouteOptions): boolean =>
  (config?.role ?? 'operator') === 'operator' &&
  config?.role !== null &&
  [method].flat().some((each) => each !== 'GET' && each !== 'HEAD')

/** A client with a low role must not be able to write long lines. */
const urlLengthMax = 1_000

function write(request: FastifyRequest, verb: string, facts: object): void {
  const { log, identity, method } = request
  const url = request.url.slice(0, urlLengthMax)
  const from = usesOperatorSocket(request) ? 'socket' : request.ip
  writeAudit(log, identity.name, `${verb} ${method} ${url}`, { from, method, url, ...facts })
}

/** The journal splits lines of more than 48 kB, and programs could then not read them. */
const fieldLengthMax = 2_000

function pick(body: unknown, fields: readonly string[]): object | undefined {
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
