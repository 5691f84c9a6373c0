// Hooks that authenticate HTTP requests and enforce each route's access rule. A rule names the required role,
// and says how to treat identities that are restricted to names with certain prefixes.
//
// Most routes are generated from operations, for which the dispatcher checks the prefixes and writes the
// audit log. For hand-written routes, the hooks in this file do both.

import type { ServerResponse } from 'node:http'
import type { Socket } from 'node:net'
import type { Readable } from 'node:stream'
import type { Identity } from '@quorate/client'
import type { FastifyInstance, FastifyRequest } from 'fastify'
import type { Admission, Admitted } from '../../access/admission.ts'
import { findAddress, readToken } from '../../access/admission.ts'
import { credentialEnds } from '../../access/identities.ts'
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
import { findForeignPageDenial } from './foreign-page.ts'
import { isExposed } from './port.ts'

declare module 'fastify' {
  interface FastifyRequest {
    /** Missing if the route needs no token. */
    identity: Identity

    admitted: Admitted | undefined

    /** The response of a watch, once it has opened. */
    eventStream: Readable | undefined

    /** True once the dispatcher or an RPC call has taken over the auditing. See `dispatchedAudit`. */
    isDispatched: boolean
  }

  interface FastifyContextConfig {
    /** Role that a route needs, or `null` if it needs no token. Default: `operator`. */
    role?: Role | null

    /** Default: `unrestricted`. */
    prefixes?: PrefixRule | undefined

    /** True if the route changes nothing, whatever its method is. */
    isSafe?: boolean

    /** Returns the services whose users may call the route. Default: none. */
    findUserSources?: () => readonly UserSource[]

    /** Missing if the route is hand-written. */
    target?: Target

    /**
     * Set for operations and gRPC methods, which audit their own calls. The hooks then only audit requests
     * that are rejected before they are dispatched.
     */
    dispatchedAudit?: AuditRule | null
  }

  interface RouteShorthandOptions {
    /**
     * Audits operators' requests to this route, and lists the body fields that may be logged, such as `user`
     * or `request.method`. Changes that require the `operator` role are audited even without this option.
     */
    audit?: readonly string[]
  }
}

/**
 * Declares who may use a route, as in `allow('client', { keys: 'key' })`.
 *
 * @param role the role that the route needs, or `null` if it needs no token
 * @param prefixes how it treats identities that have prefixes. Default: it rejects them
 */
export const allow = (role: Role | null, prefixes?: PrefixRule): { readonly config: Rule } => ({
  config: { role, prefixes },
})

/** Adds the hooks that set `request.identity`, or reject the request. */
export function authenticate(app: FastifyInstance, admission: Admission, names: OwnNames): void {
  app.decorateRequest('identity')
  app.decorateRequest('admitted')
  app.decorateRequest('eventStream')

  // Check the credential again just before the handler, because a client can delay a request until after a
  // revocation by holding back its body or pipelining it behind a long poll. This has to be a route-level
  // hook, so that it runs after the application-level hook in which the request waits for the scheduler.
  app.addHook('onRoute', (route) => {
    route.preHandler = listHooks(route.preHandler).concat(({ admitted }, _, done) =>
      done(admitted?.checkAgain()),
    )
  })

  app.addHook('onRequest', (request, { raw: response }, done) => {
    const { role = 'operator', prefixes, isSafe, findUserSources } = request.routeOptions.config
    if (role === null || request.is404) return done()

    const { socket, headers, method } = request
    const mayChange = method !== 'GET' && !isSafe
    admission
      .admit(socket, readToken(headers.authorization), mayChange, findUserSources)
      .then((admitted) => {
        if (!socket.destroyed) watchCredential(request, response, admitted)

        // Without a deliberately sent credential, a foreign page may be acting through the user's browser.
        const denial = admitted.isDeliberate ? null : findForeignPageDenial(request.raw, names)
        if (denial !== null) throw new RequestError(403, 'forbidden', denial)

        request.admitted = admitted
        request.identity = admitted.identity
        checkRule(admitted.identity, { role, prefixes })
      })
      .then(() => done(), done)
  })
}

/** Normalizes a route's hook option, which may be missing, a single hook or an array. */
function listHooks<Hook>(hooks: Hook | Hook[] | undefined): Hook[] {
  return [hooks ?? []].flat() as Hook[]
}

/** Interrupts the response if its credential ends (C1.9 of docs/internals/calls.md). */
function watchCredential(request: FastifyRequest, response: ServerResponse, { watch }: Admitted): void {
  if (watch === undefined) return

  // The node cannot tell whether a hand-written route waits or streams.
  const ends = request.routeOptions.config.target?.interruptedBy ?? credentialEnds

  const { socket } = request
  const stopWatching = watch(ends, () => interrupt(request.eventStream, () => response.destroy()))
  response.once('close', stopWatching)
  if (response.socket !== null) return

  // A pipelined response has no socket yet, and never emits `close` if the connection drops first.
  socket.once('close', stopWatching)
  response.once('socket', () => socket.off('close', stopWatching))
}

/** Checks the path parameters of hand-written routes against the identity's prefixes. */
export function enforcePrefixes(app: FastifyInstance): void {
  app.addHook('onRoute', ({ url, config }) => {
    // Matches each `:name` and a trailing `*`.
    const parameters = [...url.matchAll(/(?<=:)\w+|\*$/g)].map(([name]) => name)
    for (const [kind, parameter] of listParameters(config?.prefixes)) {
      if (!parameters.includes(parameter)) {
        throw new TypeError(
          `The rule for the ${kind} of ${url} must name a parameter of this path (got '${parameter}')`,
        )
      }
    }
  })

  // The parameters are not final before this hook, because a name may have been sent in the query.
  app.addHook('preHandler', (request, _, done) => {
    // An identity without prefixes may use all names. Public routes have no identity.
    if ((request.identity as Identity | undefined)?.prefixes === null) return done()

    for (const [kind, parameter] of listParameters(request.routeOptions.config.prefixes)) {
      const name = (request.params as Record<string, unknown>)[parameter]
      new Scope(request.identity, kind).check(`${name}`)
    }
    done()
  })
}

/** Returns each kind of name that a rule restricts, with the path parameter that holds it. */
const listParameters = (rule: PrefixRule | undefined): [kind: string, parameter: string][] =>
  typeof rule === 'object' ? Object.entries(rule) : []

/** Audits hand-written routes, and other requests that fail before they are dispatched. */
export function auditRoutes(app: FastifyInstance, audit: Audit): void {
  const trails = new WeakMap<FastifyRequest, AuditTrail>()
  app.decorateRequest('isDispatched', false)

  app.addHook('onRoute', (route) => {
    const { role = 'operator', dispatchedAudit } = route.config ?? {}
    const isChange = [route.method].flat().some((method) => method !== 'GET' && method !== 'HEAD')
    const access = isChange ? 'change' : 'read'
    const rule = dispatchedAudit === undefined ? findAuditRule(role, access, route.audit) : dispatchedAudit
    if (rule === null) return

    // Requests without an identity are left out, because anybody could fill the log with them.
    const ensureTrail = (request: FastifyRequest): AuditTrail | null => {
      if (request.identity === undefined || request.isDispatched) return null

      const trail = trails.get(request) ?? audit.follow(() => describeRequest(request), rule)
      trails.set(request, trail)
      return trail
    }

    if (dispatchedAudit === undefined) {
      route.preHandler = listHooks(route.preHandler).concat((request, _, done) => {
        // The log truncates long URLs, so a client could hide the name that it changes behind padding.
        const parsed = request.url.length > urlLengthMax ? pick(request, ['params', 'query']) : undefined
        ensureTrail(request)?.start(rule, () => request.body, parsed)
        done()
      })
    }

    route.onSend = listHooks(route.onSend).concat((request, { statusCode }, payload, done) => {
      ensureTrail(request)?.end(statusCode)
      done(null, payload)
    })
  })
}

/** Describes an HTTP request for the audit log. */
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
