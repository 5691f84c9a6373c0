// The HTTP application of a node: the routes of its service, the routes that every service has, and the hooks for both.

import { maxHeaderSize } from 'node:http'
import type { Socket } from 'node:net'
import { setTimeout as sleep, setImmediate as turn } from 'node:timers/promises'
import cors from '@fastify/cors'
import swagger from '@fastify/swagger'
import type { Machine } from '@quorate/core'
import Fastify, {
  type ConnectionError,
  type FastifyBaseLogger,
  type FastifyInstance,
  type FastifyReply,
  LogController,
  type RouteOptions,
} from 'fastify'
import { jsonSchemaTransform, serializerCompiler, type ZodTypeProvider } from 'fastify-type-provider-zod'
import { Admission, authenticate } from '../../access/admission.ts'
import { enforcePrefixes } from '../../access/prefixes.ts'
import { allow, describeRule } from '../../access/rules.ts'
import { backupRoute } from '../../admin/backup.ts'
import { logRoutes } from '../../admin/log/operations.ts'
import { machineRoutes } from '../../admin/machine/operations.ts'
import { drainRoutes } from '../../admin/members/drains.ts'
import { fencingRoute } from '../../admin/members/fencing.ts'
import { forceRoute } from '../../admin/members/force.ts'
import { checkOtherNodes } from '../../admin/members/other-nodes.ts'
import { votersRoute } from '../../admin/members/voters.ts'
import { monitoringRoutes } from '../../admin/monitoring/health-and-metrics.ts'
import { measure, measureRequests } from '../../admin/monitoring/metrics.ts'
import { settingRoutes } from '../../admin/settings/operations.ts'
import type { GroupStatus } from '../../admin/status/group-status.ts'
import { statusRoutes } from '../../admin/status/operations.ts'
import type { Timeline } from '../../admin/status/timeline.ts'
import { certificateRoute, checkEncrypted, tlsRoutes } from '../../admin/tls/operations.ts'
import { delegationRoutes } from '../../admin/tokens/delegations.ts'
import { identityRoutes } from '../../admin/tokens/operations.ts'
import { auditRoutes } from '../../dispatch/audit.ts'
import { Backlog } from '../../overload/backlog.ts'
import { Backpressure } from '../../overload/backpressure.ts'
import type { FairScheduler } from '../../overload/fair-scheduler.ts'
import { bodyBytesMax } from '../../overload/limits.ts'
import { limitErrors } from '../../overload/log-limits.ts'
import type { ServiceNode } from '../../service/service-node.ts'
import { GrpcServer } from '../grpc/grpc.ts'
import { Endpoint, type EndpointOptions } from '../tls/endpoint.ts'
import { batchRoute } from './batch.ts'
import { boundClients } from './bound-clients.ts'
import { endLines, handleFailures, handleUnparsable, jsonLine, RequestError } from './failures.ts'
import { isOwnPage, type OwnNames } from './foreign-page.ts'
import { timeRoute } from './idempotency.ts'
import { pageRoutes } from './page.ts'
import { Port } from './port.ts'
import { namesParameter, readRequests } from './read-requests.ts'
import type { Routes } from './schemas.ts'

/**
 * Adds the routes of a service. This is a fastify plugin, which receives the node as its options. Its hooks, error
 * handlers and parsers apply only to its own routes.
 */
export type ServiceRoutes<M extends Machine> = (app: Routes, node: ServiceNode<M>) => void | Promise<void>

export interface AppOptions<M extends Machine> extends AccessOptions {
  readonly machine: M
  readonly routes: ServiceRoutes<M>
  readonly status: GroupStatus
  readonly timeline: Timeline
  readonly scheduler: FairScheduler
  readonly prefixKinds?: readonly string[] | undefined
  /** Title of the OpenAPI document. */
  readonly title: string
  readonly log: FastifyBaseLogger | null
}

/** Settings that say who may use the HTTP interface of a node, and how. */
export interface AccessOptions extends EndpointOptions {
  /** True: requests without a valid token count as those of an operator. Default: false. */
  readonly insecure?: boolean | undefined
  /** Further host names by which clients reach this node. Web pages on these hosts may use it. Default: none. */
  readonly allowedHosts?: readonly string[]
  /** URL of a page that may use this node, although no node serves it. Default: none. */
  readonly pageUrl?: string | undefined
  /** How long a client may leave a response unread before it is disconnected, in milliseconds. Default: 60,000. */
  readonly unreadMs?: number
  /** True: clients get the message and the stack of a bug in the service. Only for development. Default: false. */
  readonly showsBugs?: boolean | undefined
}

/**
 * Opens the application of a node. It does not listen yet. When it closes, it first responds to all requests that wait.
 */
export async function openApp<M extends Machine>(
  node: ServiceNode<M>,
  options: AppOptions<M>,
): Promise<{ readonly app: FastifyInstance; readonly endpoint: Endpoint }> {
  const {
    routes,
    status,
    timeline,
    scheduler,
    title,
    log,
    prefixKinds = [],
    insecure = false,
    allowedHosts = [],
    unreadMs = 60_000,
  } = options
  const app = serverOf(node.nodeid, log).withTypeProvider<ZodTypeProvider>()
  const requestLog = limitErrors(app.log)
  app.setChildLoggerFactory(() => requestLog)
  const port = new Port(app.server, {
    arrived: () => scheduler.noteConnection(),
    failed: (error) => requestLog.error(error, 'This node cannot accept a connection'),
  })
  const endpoint = new Endpoint(node.replica, port, {
    ...options,
    allowedHosts,
    insecure,
    log: app.log,
    advertised: (url) => {
      status.url = url
    },
  })
  app.addHook('preClose', async () => endpoint.close())
  app.setSerializerCompiler(serializerCompiler)
  app.addHook('onRequest', (_, reply, done) => {
    reply.header('quorate-node', node.nodeid)
    done()
  })
  handleFailures(app, () => node.replica.status.primary, options.showsBugs ?? false)
  app.addHook('onRequest', ({ raw }, _, done) => {
    checkEncrypted(raw.socket, endpoint)
    done()
  })
  const names = { hosts: allowedHosts, urls: () => status.urls.concat(options.pageUrl ?? []) }
  await allowOwnPages(app, names)
  const admission = new Admission(node, insecure)
  app.addHook('onClose', async () => admission.close())
  authenticate(app, admission, names)
  enforcePrefixes(app)
  auditRoutes(app, node.calls.audit)
  markStale(app)
  readRequests(app)
  endLines(app)
  const backlog = new Backlog()
  const backpressure = new Backpressure(backlog)
  const checkConnection = (socket: Socket): void => checkEncrypted(socket, endpoint)
  const grpc = new GrpcServer({
    calls: node.calls,
    admission,
    scheduler,
    backlog,
    backpressure,
    log: requestLog,
    unreadMs,
    checkConnection,
  })
  app.server.on('http2', (socket: Socket) => grpc.serve(socket))
  app.addHook('preClose', async () => grpc.close(node.limits.deadlineMs))
  closeConnectionsAtEnd(app, node, port)
  boundClients(app, scheduler, backlog, backpressure, node.metrics, unreadMs)
  measure(node, () => status.show({ prefixes: null }).problems)
  const observe = measureRequests(app, node.metrics)
  await describeRoutes(app, title)
  const rejectMethods = rejectOtherMethods(app)
  monitoringRoutes(app, node)
  identityRoutes(app, node, prefixKinds)
  delegationRoutes(app, node, endpoint, prefixKinds)
  forceRoute(app, node.replica, () => checkOtherNodes(node, endpoint))
  backupRoute(app, node)
  statusRoutes(app, node, status, timeline)
  batchRoute(app, { scheduler, audit: node.calls.audit, observe })
  timeRoute(app, node)
  drainRoutes(app, node)
  votersRoute(app, node)
  settingRoutes(app, node)
  fencingRoute(app, node)
  logRoutes(app, node)
  machineRoutes(app, node, options.machine)
  tlsRoutes(app, node, endpoint)
  certificateRoute(app, node, prefixKinds)
  pageRoutes(app)
  await app.register(routes, node)
  rejectMethods()
  // The last hook runs first: the service closes only after its last connection.
  app.addHook('onClose', () => port.close())
  await app.ready()
  return { app, endpoint }
}

function serverOf(nodeid: number, log: FastifyBaseLogger | null): FastifyInstance {
  return Fastify({
    bodyLimit: bodyBytesMax,
    // By default, a node on a busy host would fail to start if its routes needed more than ten seconds.
    pluginTimeout: 0,
    // Time for a request to arrive completely.
    requestTimeout: 30_000,
    // Requests that arrive while the service shuts down are still served if possible.
    return503OnClosing: false,
    ...(log && { loggerInstance: log }),
    logController: new LogController({ disableRequestLogging: true }),
    // Respond to invalid URLs here: they reach neither hooks nor handlers.
    frameworkErrors: ({ message }: Error, _: unknown, reply: FastifyReply) =>
      void reply
        .code(400)
        .header('quorate-node', nodeid)
        .type('application/json')
        .send(jsonLine({ error: { code: 'bad-request', message } })),
    clientErrorHandler: (error: ConnectionError, socket: Socket) => handleUnparsable(error, socket, nodeid),
    // The schemas limit path parameters, so the router must not. No URL is longer than `maxHeaderSize`.
    routerOptions: { maxParamLength: maxHeaderSize },
  })
}

/** Lets pages of other nodes read the responses. Call it before all checks, so that pages can read rejections, too. */
async function allowOwnPages(app: FastifyInstance, names: OwnNames): Promise<void> {
  await app.register(cors, {
    origin: (origin, callback) => callback(null, isOwnPage(origin, names)),
    methods: ['GET', 'HEAD', 'POST', 'PUT', 'PATCH', 'DELETE'],
    // Browsers repeat the preflight request after this time, in seconds.
    maxAge: 600,
  })
}

/** Marks responses that may be out of date. */
function markStale(app: FastifyInstance): void {
  app.addHook<{ Querystring: { stale?: boolean } }>('preHandler', ({ query }, reply, done) => {
    if (query.stale === true) reply.header('quorate-stale', 'true')
    done()
  })
}

/**
 * Returns 405 if a path has no route for the method. Call this before adding the routes, and the returned function
 * after adding them.
 */
function rejectOtherMethods(app: FastifyInstance): () => void {
  const known = new Map<string, string[]>()
  app.addHook('onRoute', ({ url, method }) => void known.set(url, [...(known.get(url) ?? []), method].flat()))
  return () => {
    for (const [url, methods] of [...known])
      app.route({
        url,
        method: app.supportedMethods.filter((method) => !methods.includes(method)),
        schema: { hide: true },
        ...allow(null),
        onRequest: async ({ method }) => {
          const allowed = methods.join(', ')
          throw new RequestError(405, 'no-such-method', `${url} does not accept ${method}, only ${allowed}`, {
            headers: { allow: allowed },
          })
        },
        handler: () => undefined,
      })
  }
}

/**
 * How long idle connections stay open when the application closes, in milliseconds. A request may still be in flight on
 * such a connection. Without a response, its client could not know whether the request was applied.
 */
const lingerMs = 100

/**
 * When the application closes, completes its open requests for up to `deadlineMs`, and closes each connection once it
 * is idle. Node.js alone would wait for clients that keep their connection open, or that do not read.
 */
function closeConnectionsAtEnd(app: FastifyInstance, node: ServiceNode, port: Port): void {
  const { server } = app
  let [isEnding, hasLingered] = [false, false]
  /** Connections without any request. Node.js does not count them as idle. */
  const unused = new Set<Socket>()
  server.on('connection', (socket: Socket) => {
    unused.add(socket)
    socket.once('close', () => unused.delete(socket))
  })
  server.on('request', ({ socket }) => unused.delete(socket))
  const closeIdle = (): void => {
    port.closeArrivals()
    server.closeIdleConnections()
    for (const socket of unused) socket.destroy()
  }
  app.addHook('preClose', async () => {
    isEnding = true
    node.polls.end()
    node.streams.end()
    node.calls.end()
    // The timer runs even if the server has closed, because connections of the operator's socket can still be open.
    setTimeout(() => server.closeAllConnections(), node.limits.deadlineMs).unref()
    await Promise.race([port.close(), sleep(lingerMs)])
    // If this process was paused, requests have arrived meanwhile. Let Node.js read them.
    await turn()
    hasLingered = true
    closeIdle()
  })
  app.addHook('onSend', (_, reply, payload, done) => {
    if (isEnding) reply.header('connection', 'close')
    done(null, payload)
  })
  // Event streams sent their headers before the shutdown started, so the hook above did not close their connections.
  app.addHook('onResponse', (_request, _reply, done) => {
    if (hasLingered) setImmediate(closeIdle)
    done()
  })
}

/** Registers the OpenAPI document, which is generated from the schemas of the routes. Call it before adding routes. */
async function describeRoutes(app: FastifyInstance, title: string): Promise<void> {
  await app.register(swagger, {
    openapi: {
      openapi: '3.1.0',
      info: { title, version: '1.0.0' },
      security: [{ bearer: [] }],
      components: { securitySchemes: { bearer: { type: 'http', scheme: 'bearer' } } },
    },
    transform: (document) => {
      const { schema: own, url } = jsonSchemaTransform(document)
      const schema = {
        operationId: operationIdOf(document.route),
        ...own,
        ...describeRule(document.route.config),
      }
      if (isPublic(document.route) || schema.params === undefined) return { schema, url }
      const { properties, ...query } = schema.querystring as { readonly properties?: object }
      const querystring = { ...query, properties: { name: namesParameter, ...properties } }
      return { schema: { ...schema, querystring }, url }
    },
  })
}

const isPublic = ({ config }: RouteOptions): boolean => config?.role === null

/** Returns a name such as `putDrainsNodeid` for `PUT /drains/:nodeid`. Generated clients name their methods after it. */
const operationIdOf = ({ method, url }: RouteOptions): string =>
  `${method}`.toLowerCase() +
  url.replace('*', 'name').replace(/[^a-z\d]+([a-z\d]?)/gi, (_, first) => first.toUpperCase())
