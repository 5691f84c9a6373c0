// The HTTP application of a node: its port, the routes of its services, and the hooks for them.

import { maxHeaderSize } from 'node:http'
import type { Socket } from 'node:net'
import { setTimeout as sleep, setImmediate as turn } from 'node:timers/promises'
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
import { RequestError } from '../../errors.ts'
import { Backpressure } from '../../overload/backpressure.ts'
import { bodyBytesMax } from '../../overload/limits.ts'
import type { Log } from '../../overload/log-limits.ts'
import type { ServiceNode } from '../../service/service-node.ts'
import { createRpcHost } from '../grpc/calls.ts'
import { GrpcServer } from '../grpc/grpc.ts'
import { Endpoint, type EndpointOptions } from '../tls/endpoint.ts'
import { addWebSocketRoute } from '../websocket/route.ts'
import { allow, auditRoutes, authenticate, checkEncrypted, enforcePrefixes } from './access.ts'
import { boundClients } from './bound-clients.ts'
import { endLines, handleFailures, handleUnparsable, jsonLine } from './failures.ts'
import { isOwnPage, type OwnNames } from './foreign-page.ts'
import { addHandWrittenRoutes } from './hand-written.ts'
import { measureRequests } from './metrics.ts'
import { addDocumentRoutes, describeRoutes } from './openapi.ts'
import { addOperationRoutes } from './operations.ts'
import { pageRoutes } from './page.ts'
import { Port } from './port.ts'
import { readRequests } from './read-requests.ts'
import type { Routes } from './schemas.ts'

export interface AppOptions extends AccessOptions, DispatcherOptions {
  readonly admission: Admission
  /** The URLs of this node, which the application sets, and of all nodes. */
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

/** Settings that say who may use the HTTP interface of a node, and how. */
export interface AccessOptions extends EndpointOptions {
  /** True: requests without a valid token count as those of an operator. Default: false. */
  readonly insecure?: boolean | undefined
  /**
   * Further host names by which clients reach this node. Web pages on these hosts may use it. Default: none.
   */
  readonly allowedHosts?: readonly string[]
  /**
   * URL of the playground that runs this node. Its page may use the node, and its slow motion is not reported
   * as a problem. Default: none.
   */
  readonly playgroundUrl?: string | undefined
  /**
   * How long a client may leave a response unread before it is disconnected, in milliseconds. Default:
   * 60,000.
   */
  readonly unreadMs?: number
  /**
   * True: clients get the message and the stack of a bug in the service. Only for development. Default:
   * false.
   */
  readonly showsBugs?: boolean | undefined
}

/**
 * Opens the application of a node. It does not listen yet. When it closes, it first responds to all requests
 * that wait.
 */
export async function openApp(node: ServiceNode, options: AppOptions): Promise<HttpAdapter> {
  const { admission, audit, memory, failures, scheduler, status, title, log } = options
  const { insecure = false, allowedHosts = [], unreadMs = 60_000 } = options
  const app = serverOf(node.nodeid, log).withTypeProvider<ZodTypeProvider>()
  const requestLog = failures.log
  app.setChildLoggerFactory(() => requestLog)
  const port = new Port(app.server, {
    isAdmitted,
    arrived: () => scheduler.noteConnection(),
    failed: (error) => requestLog.error(error, 'This node cannot accept a connection'),
  })
  const endpoint = new Endpoint(node.replica, port, {
    ...options,
    allowedHosts,
    insecure,
    log: app.log,
    listLinkAddresses: () =>
      Object.values(node.nodeList.find(({ nodeid }) => nodeid === node.nodeid)?.addresses ?? {}),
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
  handleFailures(app, failures)
  app.addHook('onRequest', ({ raw }, _, done) => {
    checkEncrypted(raw.socket, endpoint)
    done()
  })
  const names = { hosts: allowedHosts, urls: () => status.urls.concat(options.playgroundUrl ?? []) }
  await allowOwnPages(app, names)
  authenticate(app, admission, names)
  enforcePrefixes(app)
  auditRoutes(app, audit)
  markStale(app)
  readRequests(app)
  endLines(app)
  const backpressure = new Backpressure(memory)
  const checkConnection = (socket: Socket): void => checkEncrypted(socket, endpoint)
  const shared = { admission, scheduler, memory, backpressure, unreadMs, checkConnection }
  const closing = new AbortController()
  app.addHook('preClose', async () => closing.abort())
  closeConnectionsAtEnd(app, node, port, options)
  boundClients(app, scheduler, memory, backpressure, node.metrics, unreadMs)
  const observe = measureRequests(app, node.metrics)
  await describeRoutes(app, title)
  const rejectMethods = rejectOtherMethods(app)
  const serve = async (dispatcher: Dispatcher): Promise<void> => {
    await app.register(async (own: Routes) => addOperationRoutes(own, dispatcher))
    addWebSocketRoute(app, { ...shared, dispatcher, failures, names, observe, closing: closing.signal })
    pageRoutes(app)
    addDocumentRoutes(app)
    const rpc = createRpcHost(options)
    await addHandWrittenRoutes(app, dispatcher, { ...options, rpc })
    // Without a listener for `http2`, the port neither offers nor accepts HTTP/2.
    if (rpc.served !== null) {
      const grpc = new GrpcServer({ ...shared, rpc, log: requestLog })
      app.server.on('http2', (socket: Socket) => grpc.serve(socket))
      app.addHook('preClose', async () => grpc.close(node.limits.deadlineMs))
    }
    rejectMethods()
    // The last hook runs first: the routes close only after their last connection.
    app.addHook('onClose', () => port.close())
    await app.ready()
  }
  return { app, endpoint, serve }
}

function serverOf(nodeid: number, log: Log | null): FastifyInstance {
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

/**
 * Lets pages of other nodes read the responses. Call it before all checks, so that pages can read rejections,
 * too.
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

/**
 * Returns 405 if a path has no route for the method. Call this before adding the routes, and the returned
 * function after adding them.
 */
function rejectOtherMethods(app: FastifyInstance): () => void {
  const known = new Map<string, string[]>()
  app.addHook('onRoute', ({ url, method }) => void known.set(url, [...(known.get(url) ?? []), method].flat()))
  return () => {
    for (const [url, methods] of [...known]) {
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
}

/**
 * How long idle connections stay open when the application closes, in milliseconds. A request may still be in
 * flight on such a connection. Without a response, its client could not know whether the request was applied.
 */
const lingerMs = 100

/**
 * Waits in steps, so that one long turn of the event loop cannot use up the time while requests wait to be
 * read.
 */
async function linger(): Promise<void> {
  const steps = 10
  for (let step = 0; step < steps; step++) await sleep(lingerMs / steps)
}

/**
 * When the application closes, completes its open requests for up to `deadlineMs`, and closes each connection
 * once it is idle. Node.js alone would wait for clients that keep their connection open, or that do not read.
 */
function closeConnectionsAtEnd(
  app: FastifyInstance,
  node: ServiceNode,
  port: Port,
  { openCalls }: AppOptions,
): void {
  const { server } = app
  let isEnding = false
  let hasLingered = false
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
    openCalls.end()
    // The timer runs even if the server has closed, because connections of the operator's socket can still be
    // open.
    setTimeout(() => server.closeAllConnections(), node.limits.deadlineMs).unref()
    await Promise.race([port.close(), linger()])
    // If this process was paused, requests have arrived meanwhile. Let Node.js read them.
    await turn()
    hasLingered = true
    closeIdle()
  })
  app.addHook('onSend', (_, reply, payload, done) => {
    if (isEnding) reply.header('connection', 'close')
    done(null, payload)
  })
  // Event streams sent their headers before the shutdown started, so the hook above did not close their
  // connections.
  app.addHook('onResponse', (_request, _reply, done) => {
    if (hasLingered) setImmediate(closeIdle)
    done()
  })
}
