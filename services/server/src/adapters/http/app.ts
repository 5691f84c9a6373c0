// Assembles a node's Fastify application from its port, its hooks and the routes of its services. Fastify
// runs request hooks in the order in which they were added, so the order of the calls in `openApp` matters.

import { maxHeaderSize } from 'node:http'
import type { Socket } from 'node:net'
import cors from '@fastify/cors'
import Fastify, {
  type ConnectionError,
  type FastifyInstance,
  type FastifyReply,
  LogController,
} from 'fastify'
import { serializerCompiler, type ZodTypeProvider } from 'fastify-type-provider-zod'
import { type Admission, isAdmitted } from '../../access/admission.ts'
import type { Dispatcher, DispatcherOptions } from '../../dispatch/dispatcher.ts'
import { Backpressure } from '../../overload/backpressure.ts'
import { bodyBytesMax } from '../../overload/limits.ts'
import type { Log } from '../../overload/log-limits.ts'
import type { ServiceNode } from '../../service/service-node.ts'
import { createRpcHost } from '../grpc/calls.ts'
import { type GrpcOptions, GrpcServer } from '../grpc/grpc.ts'
import { Endpoint, type EndpointOptions } from '../tls/endpoint.ts'
import { addWebSocketRoute } from '../websocket/route.ts'
import { auditRoutes, authenticate, checkEncrypted, enforcePrefixes } from './access.ts'
import { boundClients } from './bound-clients.ts'
import { appendJsonNewlines, handleFailures, handleUnparsable, jsonLine } from './failures.ts'
import { isOwnPage, type OwnNames } from './foreign-page.ts'
import { addHandWrittenRoutes } from './hand-written.ts'
import { rejectOtherMethods } from './methods.ts'
import { measureRequests } from './metrics.ts'
import { addDocumentRoutes, describeRoutes } from './openapi.ts'
import { addOperationRoutes } from './operations.ts'
import { addPageRoutes } from './page.ts'
import { Port } from './port.ts'
import { readRequests } from './read-requests.ts'
import type { Routes } from './schemas.ts'
import { drainConnectionsOnClose } from './shutdown.ts'

export interface AppOptions extends AccessOptions, DispatcherOptions {
  readonly admission: Admission

  /** `url` is this node's advertised URL, which the application keeps up to date. `urls` lists all nodes. */
  readonly status: { url: string | null; readonly urls: readonly string[] }

  /** Title of the OpenAPI document. */
  readonly title: string

  readonly log: Log | null
}

export interface HttpAdapter {
  readonly app: FastifyInstance
  readonly endpoint: Endpoint

  /** Adds the routes of all services. */
  serve(dispatcher: Dispatcher): Promise<void>
}

/** Settings that control who may use a node's HTTP interface, and how. */
export interface AccessOptions extends EndpointOptions {
  /** Whether requests without a valid token are treated as an operator's. Default: false. */
  readonly insecure?: boolean | undefined

  /** Extra host names by which clients reach this node. Web pages on them may use it. Default: none. */
  readonly allowedHosts?: readonly string[]

  /**
   * URL of the playground that runs this node. Its page may use the node, and its slow motion is not reported
   * as a problem. Default: none.
   */
  readonly playgroundUrl?: string | undefined

  /** How long a client may leave a response unread before it is disconnected, in ms. Default: 60,000. */
  readonly unreadMs?: number

  /** Whether clients see the message and stack of a service's bug. For development only. Default: false. */
  readonly showsBugs?: boolean | undefined
}

/** The schemas limit path parameters, so the router must not. No URL is longer than `maxHeaderSize`. */
const routerOptions = { maxParamLength: maxHeaderSize }

/** Creates a node's application without listening. When it closes, it first responds to waiting requests. */
export async function openApp(node: ServiceNode, options: AppOptions): Promise<HttpAdapter> {
  const { admission, audit, memory, failures, scheduler, status, title, log } = options
  const { allowedHosts = [], unreadMs = 60_000 } = options

  const app = createFastify(node.nodeid, log).withTypeProvider<ZodTypeProvider>()
  const requestLog = failures.log
  app.setChildLoggerFactory(() => requestLog)
  app.setSerializerCompiler(serializerCompiler)

  const port = new Port(app.server, {
    isAdmitted,
    onArrival: () => scheduler.recordNewConnection(),
    onAcceptError: (error) => requestLog.error(error, 'This node cannot accept a connection'),
  })
  const endpoint = openEndpoint(app, node, port, options)

  addNodeHeader(app, node)
  handleFailures(app, failures)

  // Access control.
  const names = { hosts: allowedHosts, urls: () => status.urls.concat(options.playgroundUrl ?? []) }
  requireEncryption(app, endpoint)
  await allowOwnPages(app, names)
  rejectOtherMethods(app, routerOptions)
  authenticate(app, admission, names)
  enforcePrefixes(app)
  auditRoutes(app, audit)

  // Request and response formats.
  markStale(app)
  readRequests(app)
  appendJsonNewlines(app)

  // Graceful shutdown.
  const closing = new AbortController()
  app.addHook('preClose', async () => closing.abort())
  drainConnectionsOnClose(app, node, port, options)

  // Overload protection, which HTTP shares with WebSockets and gRPC.
  const backpressure = new Backpressure(memory)
  const checkConnection = (socket: Socket): void => checkEncrypted(socket, endpoint)
  const shared = { admission, scheduler, memory, backpressure, unreadMs, checkConnection }
  boundClients(app, { ...shared, metrics: node.metrics })

  const observe = measureRequests(app, node.metrics)
  await describeRoutes(app, title)

  const serve = async (dispatcher: Dispatcher): Promise<void> => {
    await app.register(async (scope: Routes) => addOperationRoutes(scope, dispatcher))
    addWebSocketRoute(app, { ...shared, dispatcher, failures, names, observe, closing: closing.signal })
    addPageRoutes(app)
    addDocumentRoutes(app)

    // A service that speaks gRPC sets `rpc.served` while it adds its routes.
    const rpc = createRpcHost(options)
    await addHandWrittenRoutes(app, dispatcher, { ...options, rpc })
    if (rpc.served !== null) serveGrpc(app, node, { ...shared, rpc, log: requestLog })

    // `onClose` hooks run in reverse order, so the routes close only after their last connection.
    app.addHook('onClose', () => port.close())
    await app.ready()
  }

  return { app, endpoint, serve }
}

/** Creates the endpoint that controls the port's address and certificate until the application closes. */
function openEndpoint(app: FastifyInstance, node: ServiceNode, port: Port, options: AppOptions): Endpoint {
  const { insecure = false, allowedHosts = [], status } = options

  const endpoint = new Endpoint(node.replica, port, {
    ...options,
    allowedHosts,
    insecure,
    log: app.log,
    listLinkAddresses: () => {
      const self = node.nodeList.find(({ nodeid }) => nodeid === node.nodeid)
      return Object.values(self?.addresses ?? {})
    },
    onAdvertisedUrl: (url) => {
      status.url = url
    },
  })

  app.addHook('preClose', async () => endpoint.close())
  return endpoint
}

function serveGrpc(app: FastifyInstance, node: ServiceNode, options: GrpcOptions): void {
  const grpc = new GrpcServer(options)

  // The port offers and accepts HTTP/2 only if this event has a listener.
  app.server.on('http2', (socket: Socket) => grpc.serve(socket))
  app.addHook('preClose', async () => grpc.close(node.limits.deadlineMs))
}

function createFastify(nodeid: number, log: Log | null): FastifyInstance {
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
    routerOptions,
  })
}

function addNodeHeader(app: FastifyInstance, node: ServiceNode): void {
  app.addHook('onRequest', (_, reply, done) => {
    reply.header('quorate-node', node.nodeid)
    done()
  })
}

function requireEncryption(app: FastifyInstance, endpoint: Endpoint): void {
  app.addHook('onRequest', ({ raw }, _, done) => {
    checkEncrypted(raw.socket, endpoint)
    done()
  })
}

/**
 * Enables CORS for web pages served by other nodes. Call this before `authenticate`, so that they can also
 * read rejections.
 */
async function allowOwnPages(app: FastifyInstance, names: OwnNames): Promise<void> {
  await app.register(cors, {
    origin: (origin, callback) => callback(null, isOwnPage(origin, names)),
    methods: ['GET', 'HEAD', 'POST', 'PUT', 'PATCH', 'DELETE'],
    // Clients tell a node's responses from those of a proxy by this header.
    exposedHeaders: ['quorate-node'],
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
