// etcd's JSON gateway below /v3: each method of gRPC as a POST.
// https://etcd.io/docs/v3.5/dev-guide/api_grpc_gateway/

import { Readable } from 'node:stream'
import { RequestError } from '@quorate/server'
import { allow, type Routes } from '@quorate/server/http'
import { allowRpc, beginHttpCall, measureJson, RpcError } from '@quorate/server/internal'
import type { FastifyError, FastifyReply, FastifyRequest } from 'fastify'
import { z } from 'zod'
import { requestBytesLimit } from '../machine/settings.ts'
import type { StoreHost } from '../server/key-value-store.ts'
import { checkLeader, etcdError, explain } from './errors.ts'
import { fromJson, parseObjects, toJson } from './json.ts'
import { countOperationsMax } from './kv.ts'
import type { EtcdMethod } from './service.ts'

/** Older clients use the other two. `/v3alpha` is the default of OpenStack's etcd3gw 2.0. */
const prefixes = ['/v3', '/v3beta', '/v3alpha']

/** Returns the paths of a method, such as `/v3/lease/grant` for `Lease/LeaseGrant`. */
export function findPaths(service: string, method: string): string[] {
  const path = `${service}/${method.replace(/^Lease/, '')}`.toLowerCase()
  const irregular: Readonly<Record<string, string[]>> = {
    'kv/compact': ['kv/compaction'],
    'health/check': [],
    'watch/watch': ['watch'],
    'cluster/memberlist': ['cluster/member/list'],
  }
  const isAlsoBelowKv = /^lease\/(revoke|timetolive|leases)$/.test(path)
  const paths = irregular[path] ?? (isAlsoBelowKv ? [path, `kv/${path}`] : [path])
  return prefixes.flatMap((prefix) => paths.map((each) => `${prefix}/${each}`))
}

/**
 * etcd's API reference describes these routes, so the OpenAPI document leaves them out. etcd ignores their
 * queries.
 */
const schema = { hide: true, querystring: z.object({}) }

/** A stream keeps all its requests. Each is one or two objects. */
const streamObjectsMax = 256

export function gatewayRoutes(
  app: Routes,
  host: StoreHost,
  methods: Iterable<EtcdMethod>,
  rejectUnknown: (path: string) => never,
): void {
  app.removeAllContentTypeParsers()
  app.addContentTypeParser('*', { parseAs: 'string' }, async (_: unknown, body: string) => body)
  app.setErrorHandler<FastifyError>((error, request, reply) => {
    const { status, code, message } = describe(error, request)
    return reply.code(status).send({ error: message, code, message })
  })
  for (const method of methods) {
    for (const path of findPaths(method.service, method.name)) {
      // Base64 takes four characters for three bytes.
      const bodyLimit = Math.ceil((method.requestBytesMax ?? requestBytesLimit) * 1.5)
      app.post(path, { schema, bodyLimit, ...allowRpc(method) }, (request, reply) =>
        respond(host, method, request, reply),
      )
    }
  }
  for (const prefix of prefixes) {
    app.post(`${prefix}/*`, { schema, ...allow('reader', 'nameless') }, ({ url }) => rejectUnknown(url))
  }
}

function describe(error: unknown, request: FastifyRequest): RpcError {
  const { statusCode = 500, code, message } = error as FastifyError
  if (code === 'ERR_STREAM_PREMATURE_CLOSE') return new RpcError('cancelled', 'The client has disconnected')
  const known = explain(
    statusCode < 500 ? new RequestError(400, 'bad-request', message) : error,
    request.headers,
  )
  if (known === null) request.log.error(error)
  return known ?? new RpcError('internal', 'Internal error. The log of this node has the details')
}

async function respond(
  { node, rpc }: StoreHost,
  method: EtcdMethod,
  request: FastifyRequest,
  reply: FastifyReply,
) {
  checkLeader(node, request.headers)
  const body = `${request.body ?? ''}`
  const { settings } = node.state
  if (body.length > 1.5 * settings.requestBytesMax) throw etcdError('requestTooLarge')
  // Each operation of a transaction is two objects.
  const objectsMax = 'stream' in method ? streamObjectsMax : 1 + 2 * countOperationsMax(settings)
  const requests = parseObjects(body, objectsMax).map((json) => fromJson(method.input, json) as never)
  const size = measureJson(body)
  const call = beginHttpCall(rpc, method, reply)
  if ('stream' in method) {
    const lines = new Lines()
    const send = (response: object) => lines.add({ result: toJson(method.output, response) })
    // The status is sent before the first message. So an error is the last line.
    call
      .stream(method, Readable.from(requests) as AsyncIterable<never>, size, send)
      .catch((error) => {
        const { status, code, message } = describe(error, request)
        void lines.add({ error: { grpc_code: code, http_code: status, code, message } })
      })
      .finally(() => lines.push(null))
    return reply.type('application/json').send(lines)
  }
  const response = await call.respond(method, requests[0] as never, size)
  // The conversion waits for the client's turn to encode. Otherwise, all reads that the group has confirmed
  // together would be in memory at the same time.
  const convert = (response: object) => ({ toJSON: () => toJson(method.output, response) })
  if (typeof response !== 'function') return convert(response)
  await reply.type('application/json').sendRepeatable(async () => convert(await response()))
  return reply
}

/** The lines of a stream. Unlike a generator, it keeps no line once that was read. */
class Lines extends Readable {
  #resume: (() => void) | null = null

  constructor() {
    super({ highWaterMark: 0 })
  }

  /** Resolves when the client can receive the next line, or has gone. */
  add(json: object): Promise<void> {
    if (this.destroyed) return Promise.resolve()
    const resumed = new Promise<void>((resolve) => {
      this.#resume = resolve
    })
    this.push(`${JSON.stringify(json)}\n`)
    return resumed
  }

  override _read(): void {
    this.#resume?.()
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    this.#resume?.()
    done(error)
  }
}
