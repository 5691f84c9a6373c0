// etcd's JSON gateway, which exposes each gRPC method as a POST route under /v3. A streaming method receives
// all its requests in one body, and responds with one line of JSON per message.
//
// https://etcd.io/docs/v3.5/dev-guide/api_grpc_gateway/

import { Readable } from 'node:stream'
import { RequestError } from '@quorate/server'
import { allow, type Routes } from '@quorate/server/http'
import { allowRpc, measureJson, RpcError, startHttpCall } from '@quorate/server/internal'
import type { FastifyError, FastifyReply, FastifyRequest } from 'fastify'
import { z } from 'zod'
import { requestBytesLimit, type Settings } from '../machine/settings.ts'
import type { StoreHost } from '../server/key-value-store.ts'
import { checkLeader, etcdError, toRpcError } from './errors.ts'
import { fromJson, parseObjects, toJson } from './json.ts'
import { totalOperationsMax } from './kv-requests.ts'
import type { EtcdMethod } from './service.ts'

/** Older clients use the last two prefixes. For example, OpenStack's etcd3gw 2.0 defaults to `/v3alpha`. */
const versionPrefixes = ['/v3', '/v3beta', '/v3alpha']

/** The methods that are not served at just `service/method`. */
const irregularPaths: Readonly<Record<string, string[]>> = {
  'cluster/memberlist': ['cluster/member/list'],
  'health/check': [],
  'kv/compact': ['kv/compaction'],
  'lease/leases': ['lease/leases', 'kv/lease/leases'],
  'lease/revoke': ['lease/revoke', 'kv/lease/revoke'],
  'lease/timetolive': ['lease/timetolive', 'kv/lease/timetolive'],
  'watch/watch': ['watch'],
}

/** Hides routes from our OpenAPI document, as etcd documents them, and ignores query strings like etcd. */
const schema = { hide: true, querystring: z.object({}) }

/** Leaves room for base64, which needs four characters for every three bytes. */
const jsonExpansion = 1.5

/** Limits the requests of a stream, which all stay in memory. Each consists of one or two JSON objects. */
const streamObjectsMax = 256

const objectsPerOperation = 2

/** Returns the paths of a method, such as `/v3/lease/grant` for `Lease/LeaseGrant`. */
export function findPaths(service: string, method: string): string[] {
  const regularPath = `${service}/${method.replace(/^Lease/, '')}`.toLowerCase()
  const paths = irregularPaths[regularPath] ?? [regularPath]
  return versionPrefixes.flatMap((prefix) => paths.map((path) => `${prefix}/${path}`))
}

/** @param app a scope without other routes, because its body parsers and its error handler are replaced */
export function addGatewayRoutes(
  app: Routes,
  host: StoreHost,
  methods: Iterable<EtcdMethod>,
  rejectUnknown: (path: string) => never,
): void {
  app.removeAllContentTypeParsers()
  app.addContentTypeParser('*', { parseAs: 'string' }, async (_: unknown, body: string) => body)

  app.setErrorHandler<FastifyError>((error, request, reply) => {
    const { status, code, message } = translateOrLog(error, request)
    // The message appears twice, because Patroni 3.0 looks for it in `error`.
    return reply.code(status).send({ error: message, code, message })
  })

  for (const method of methods) {
    const bodyLimit = Math.ceil((method.requestBytesMax ?? requestBytesLimit) * jsonExpansion)
    for (const path of findPaths(method.service, method.name)) {
      app.post(path, { schema, bodyLimit, ...allowRpc(method) }, (request, reply) =>
        respond(host, method, request, reply),
      )
    }
  }

  for (const prefix of versionPrefixes) {
    app.post(`${prefix}/*`, { schema, ...allow('reader', 'nameless') }, ({ url }) => rejectUnknown(url))
  }
}

/** Translates an error for the client. An unexpected error is logged, and its details are withheld. */
function translateOrLog(error: unknown, request: FastifyRequest): RpcError {
  const { statusCode = 500, code, message } = error as FastifyError
  if (code === 'ERR_STREAM_PREMATURE_CLOSE') return new RpcError('cancelled', 'The client has disconnected')
  if (code === 'FST_ERR_CTP_BODY_TOO_LARGE') return etcdError('requestTooLarge')

  const isRejectedByFastify = statusCode < 500
  const cause = isRejectedByFastify ? new RequestError(400, 'bad-request', message) : error
  const rpcError = toRpcError(cause, request.headers)
  if (rpcError !== null) return rpcError

  request.log.error(error)
  return new RpcError('internal', 'Internal error. The log of this node has the details')
}

async function respond(
  { node, rpc }: StoreHost,
  method: EtcdMethod,
  request: FastifyRequest,
  reply: FastifyReply,
) {
  checkLeader(node, request.headers)

  const body = `${request.body ?? ''}`
  const messages = parseBody(body, method, node.state.settings)
  const size = measureJson(body)
  const call = startHttpCall(rpc, method, reply)

  if ('stream' in method) {
    const lines = new JsonLines()
    const send = (response: object) => lines.add({ result: toJson(method.output, response) })

    // The HTTP status goes out before the first message, so an error has to be reported as the last line.
    call
      .stream(method, Readable.from(messages) as AsyncIterable<never>, size, send)
      .catch((error) => lines.addError(translateOrLog(error, request)))
      .finally(() => lines.push(null))
    return reply.type('application/json').send(lines)
  }

  // The conversion is deferred until the server is ready to encode this client's response. Otherwise, the
  // JSON of all reads that the group confirmed together would be in memory at the same time.
  const toLazyJson = (response: object) => ({ toJSON: () => toJson(method.output, response) })

  // A method whose response may be long returns a function that builds it.
  const result = await call.respond(method, messages[0] as never, size)
  if (typeof result !== 'function') return toLazyJson(result)

  await reply.type('application/json').sendRepeatable(async () => toLazyJson(await result()))
  return reply
}

/** Returns the request messages in a body. There is always at least one. */
function parseBody(body: string, method: EtcdMethod, settings: Settings): unknown[] {
  if (body.length > jsonExpansion * settings.requestBytesMax) throw etcdError('requestTooLarge')

  const transactionObjectsMax = 1 + objectsPerOperation * totalOperationsMax(settings)
  const objectsMax = 'stream' in method ? streamObjectsMax : transactionObjectsMax
  return parseObjects(body, objectsMax).map((json) => fromJson(method.input, json))
}

/** The body of a streaming response. Unlike a generator, it does not hold on to a line that has been read. */
class JsonLines extends Readable {
  /** Resolves the promise that the last call of `add` returned. */
  #resume: (() => void) | null = null

  constructor() {
    super({ highWaterMark: 0 })
  }

  /** Appends a line. Resolves when the client is ready for the next one, or has disconnected. */
  add(json: object): Promise<void> {
    if (this.destroyed) return Promise.resolve()

    const resumed = new Promise<void>((resolve) => {
      this.#resume = resolve
    })
    this.push(`${JSON.stringify(json)}\n`)
    return resumed
  }

  addError({ status, code, message }: RpcError): void {
    void this.add({ error: { grpc_code: code, http_code: status, code, message } })
  }

  override _read(): void {
    this.#resume?.()
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    this.#resume?.()
    done(error)
  }
}
