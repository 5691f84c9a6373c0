// Gives each HTTP request an identity, and rejects it early if its route's rule does. For hand-written
// routes, these hooks also check names and write the audit, as the dispatcher does for operations.

import type { ServerResponse } from 'node:http'
import type { Socket } from 'node:net'
import type { Readable } from 'node:stream'
import type { Identity } from '@quorate/client'
import type { FastifyInstance, FastifyRequest } from 'fastify'
import type { Admission, Admitted } from '../../access/admission.ts'
import { findAddress, readToken } from '../../access/admission.ts'
import type { PrefixRule } from '../../access/prefixes.ts'
import { Scope } from '../../access/prefixes.ts'
import type { Role, Rule } from '../../access/rules.ts'
import { checkRule } from '../../access/rules.ts'
import type { UserSource } from '../../access/users.ts'
import type { Audit, AuditedRequest, AuditRule, AuditTrail } from '../../dispatch/audit.ts'
import { findAuditRule, pick, urlLengthMax } from '../../dispatch/audit.ts'
import { interrupt } from '../../dispatch/open-calls/event-streams.ts'
import type { Target } from '../../dispatch/services.ts'
import { RequestError } from '../../errors.ts'
import type { Endpoint } from '../tls/endpoint.ts'
import type { OwnNames } from './foreign-page.ts'
import { denialOfForeignPage } from './foreign-page.ts'
import { isExposed } from './port.ts'

declare module 'fastify' {
  interface FastifyRequest {
    /** Missing if the route needs no token. */
    identity: Identity
    admitted: Admitted | undefined
    /** The response of a watch, once it has opened. */
    eventStream: Readable | undefined
    /** True once the call has left the hooks of HTTP: see `dispatchedAudit`. */
    isDispatched: boolean
  }
  interface FastifyContextConfig {
    /** Role that a route needs, or `null` if it needs no token. Default: `operator`. */
    role?: Role | null
    /** Default: `unrestricted`. */
    prefixes?: PrefixRule | undefined
    /** True if the route changes nothing, whatever its method is. */
    isSafe?: boolean
    /** See `BuiltInOptions`. */
    survivesCredential?: boolean | undefined
    /** Returns the services whose users may call the route. Default: none. */
    findUserSources?: () => readonly UserSource[]
    /** Missing if the route is hand-written. */
    target?: Target
    /**
     * Set for operations and methods of gRPC, which audit their calls. The hooks only audit the earlier
     * rejections.
     */
    dispatchedAudit?: AuditRule | null
  }
  interface RouteShorthandOptions {
    /**
     * Audits the requests of operators to this route, and names the fields of its body that the log may show,
     * such as `user` or `request.method`. Changes that need the role `operator` are audited even without this
     * option.
     */
    audit?: readonly string[]
  }
}

/**
 * Says who may use a route, as in `allow('client', { keys: 'key' })`.
 *
 * @param role the role that the route needs, or `null` if it needs no token
 * @param prefixes how it treats identities that have prefixes. Default: it rejects them
 */
export const allow = (role: Role | null, prefixes?: PrefixRule): { readonly config: Rule } => ({
  config: { role, prefixes },
})

/** Gives each request of an application its identity, or rejects it. */
export function authenticate(app: FastifyInstance, admission: Admission, names: OwnNames): void {
  app.decorateRequest('identity')
  app.decorateRequest('admitted')
  app.decorateRequest('eventStream')
  // A client can delay its request until after a revocation: it can hold back the body, or send it behind a
  // long poll. The hooks of a route follow those of the application, in which a request waits for its turn.
  app.addHook('onRoute', (route) => {
    route.preHandler = [route.preHandler ?? []]
      .flat()
      .concat(({ admitted }, _, done) => done(admitted?.checkAgain()))
  })
  app.addHook('onRequest', (request, { raw: response }, done) => {
    const {
      role = 'operator',
      prefixes,
      isSafe,
      survivesCredential,
      findUserSources,
    } = request.routeOptions.config
    if (role === null || request.is404) return done()
    const { socket, headers, method } = request
    admission
      .admit(socket, readToken(headers.authorization), method !== 'GET' && !isSafe, findUserSources)
      .then((admitted) => {
        if (!survivesCredential && !socket.destroyed) closeWithCredential(request, response, admitted)
        const denial = admitted.isDeliberate ? null : denialOfForeignPage(request.raw, names)
        if (denial !== null) throw new RequestError(403, 'forbidden', denial)
        request.admitted = admitted
        request.identity = admitted.identity
        checkRule(admitted.identity, { role, prefixes })
      })
      .then(() => done(), done)
  })
}

function closeWithCredential(request: FastifyRequest, response: ServerResponse, { watch }: Admitted): void {
  if (watch === undefined) return
  const { socket } = request
  const stop = watch(() => interrupt(request.eventStream, () => response.destroy()))
  response.once('close', stop)
  if (response.socket !== null) return
  // A pipelined response does not close if its connection ends before its turn.
  socket.once('close', stop)
  response.once('socket', () => socket.off('close', stop))
}

/** Checks the names in the paths of hand-written routes. */
export function enforcePrefixes(app: FastifyInstance): void {
  app.addHook('onRoute', ({ url, config }) => {
    const parameters = [...url.matchAll(/(?<=:)\w+|\*$/g)].map(([name]) => name)
    for (const [kind, parameter] of listParameters(config?.prefixes)) {
      if (!parameters.includes(parameter)) {
        throw new TypeError(
          `The rule for the ${kind} of ${url} must name a parameter of this path (got '${parameter}')`,
        )
      }
    }
  })
  // Only now the parameters are what the handler receives: a name may have come in the query.
  app.addHook('preHandler', (request, _, done) => {
    // An identity without prefixes may use all names. Public routes have no identity.
    if ((request.identity as Identity | undefined)?.prefixes === null) return done()
    for (const [kind, parameter] of listParameters(request.routeOptions.config.prefixes)) {
      new Scope(request.identity, kind).check(`${(request.params as Record<string, unknown>)[parameter]}`)
    }
    done()
  })
}

const listParameters = (rule: PrefixRule | undefined): [kind: string, parameter: string][] =>
  typeof rule === 'object' ? Object.entries(rule) : []

/** Audits hand-written routes, and other requests that fail before they are dispatched. */
export function auditRoutes(app: FastifyInstance, audit: Audit): void {
  const trails = new WeakMap<FastifyRequest, AuditTrail>()
  app.decorateRequest('isDispatched', false)
  app.addHook('onRoute', (route) => {
    const { role = 'operator', dispatchedAudit } = route.config ?? {}
    const isChange = [route.method].flat().some((each) => each !== 'GET' && each !== 'HEAD')
    const rule = dispatchedAudit === undefined ? findAuditRule(role, isChange, route.audit) : dispatchedAudit
    if (rule === null) return
    // Requests without an identity are left out, because anybody could fill the log with them.
    const findTrail = (request: FastifyRequest): AuditTrail | null => {
      if (request.identity === undefined || request.isDispatched) return null
      const trail = trails.get(request) ?? audit.follow(() => describeRequest(request), rule)
      trails.set(request, trail)
      return trail
    }
    if (dispatchedAudit === undefined) {
      route.preHandler = [route.preHandler ?? []].flat().concat((request, _, done) => {
        // Padding can push the name of what is changed out of the logged part of the URL.
        const parsed = request.url.length > urlLengthMax ? pick(request, ['params', 'query']) : undefined
        findTrail(request)?.start(rule, () => request.body, parsed)
        done()
      })
    }
    route.onSend = [route.onSend ?? []].flat().concat((request, { statusCode }, payload, done) => {
      findTrail(request)?.end(statusCode)
      done(null, payload)
    })
  })
}

/** Returns what the audit shows of an HTTP request. */
export const describeRequest = ({ identity, socket, method, url }: FastifyRequest): AuditedRequest => ({
  identity,
  from: findAddress(socket),
  method,
  url,
})

/** Once a node has TLS, rejects plain requests from other hosts. Call this before all other checks. */
export function checkEncrypted(socket: Socket, endpoint: Endpoint): void {
  if (!isExposed(socket) || !endpoint.isSecure) return
  const message =
    'This node serves other hosts only over TLS. Use https:// instead of http://. If this request had a token, others may have read it'
  throw new RequestError(400, 'tls-needed', message, { headers: { connection: 'close' } })
}
