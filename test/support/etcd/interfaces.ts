// Clients for etcd's two interfaces, gRPC and the HTTP gateway. Both accept and return messages in the
// gateway's JSON form.

import { EventEmitter, on } from 'node:events'
import { Agent, request } from 'node:http'
import { createInterface } from 'node:readline'
import { Client, credentials, type ServiceError } from '@grpc/grpc-js'
import type { Method, Root, Type } from 'protobufjs'
import { hangLimitMs } from '../wait-until.ts'
import type { Message } from './requests.ts'

/** An open call. `next` returns each response in turn. If the call fails, the error is its last message. */
export interface Call {
  send(request: Message): void
  next(): Promise<Message>
  close(): void
}

export interface Interface {
  /** Starts a call to a method such as `KV/Put`, and sends its first request. */
  open(method: string, request: Message): Call

  close(): void
}

/** Implements `Call.next` on top of `response` events. A timeout yields the message `{ hangs: true }`. */
function createResponseReader(emitter: EventEmitter): () => Promise<Message> {
  const responses = on(emitter, 'response')
  return async () => {
    const timer = setTimeout(() => emitter.emit('response', { hangs: true }), hangLimitMs)
    const { value } = await responses.next()
    clearTimeout(timer)
    return value?.[0]
  }
}

/** Protobuf package of each service that is not in `etcdserverpb`. */
const packages: Readonly<Record<string, string>> = {
  Lock: 'v3lockpb',
  Election: 'v3electionpb',
  Health: 'grpc.health.v1',
}

/** The JSON forms of protobuf's default values. `PUT` is the default event type. */
const defaultValues = ['', '0', 0, false, 'PUT']

/**
 * Decodes a response. If its encoding is not canonical (fields in order, default values omitted), the result
 * gets an extra `bytes` field, so that comparing two results also compares their encodings.
 */
function decode(type: Type, bytes: Buffer): Message {
  const fields = type.toObject(type.decode(bytes), { longs: String, enums: String, bytes: String })
  const json = JSON.stringify(fields)
  const message = JSON.parse(json, (_, value) => (defaultValues.includes(value) ? undefined : value))

  const isCanonical = bytes.equals(encode(type, message))
  return isCanonical ? message : { ...message, bytes: json }
}

function encode(type: Type, message: Message): Uint8Array {
  return type.encode(type.fromObject(message)).finish()
}

export function openGrpc(url: string, root: Root): Interface {
  const client = new Client(new URL(url).host, credentials.createInsecure())
  return {
    open: (method, firstRequest) => startGrpcCall(client, root, method, firstRequest),
    close: () => client.close(),
  }
}

function startGrpcCall(client: Client, root: Root, method: string, firstRequest: Message): Call {
  const [service = '', name = ''] = method.split('/')
  const qualifiedService = `${packages[service] ?? 'etcdserverpb'}.${service}`
  const definition = (root.lookupService(qualifiedService).methods[name] as Method).resolve() as Method

  const stream = client.makeBidiStreamRequest(
    `/${qualifiedService}/${name}`,
    (message: Message) => Buffer.from(encode(definition.resolvedRequestType as Type, message)),
    (bytes) => decode(definition.resolvedResponseType as Type, bytes),
  )
  const emitter = new EventEmitter()
  stream.on('data', (response) => emitter.emit('response', response))
  stream.on('error', ({ code, details }: ServiceError) => emitter.emit('response', { code, error: details }))

  stream.write(firstRequest)
  if (!definition.requestStream) stream.end()

  return {
    send: (message) => void stream.write(message),
    next: createResponseReader(emitter),
    close: () => stream.cancel(),
  }
}

/** Returns the gateway's path for a method such as `KV/Put`. */
export function findPath(method: string): string {
  const [service = '', name = ''] = method.toLowerCase().split('/')

  if (service === 'watch') return '/v3/watch'
  if (service === 'cluster') return '/v3/cluster/member/list'
  if (name === 'compact') return `/v3/${service}/compaction`
  return `/v3/${service}/${name.replace(/^lease/, '')}`
}

export function openGateway(url: string): Interface {
  const agent = new Agent({ keepAlive: true })
  return {
    open: (method, body) => startGatewayCall(agent, url, method, body),
    close: () => agent.destroy(),
  }
}

function startGatewayCall(agent: Agent, url: string, method: string, body: Message): Call {
  const emitter = new EventEmitter()

  const httpRequest = request(url + findPath(method), { method: 'POST', agent }, (response) => {
    const lines = createInterface(response).on('error', () => {})
    lines.on('line', (line) => emitter.emit('response', parseGatewayLine(line, response.statusCode)))
  })
  httpRequest.on('error', ({ message }) => emitter.emit('response', { failed: message }))
  httpRequest.end(JSON.stringify(body))

  return {
    send() {
      throw new Error('The gateway takes only one request')
    },
    next: createResponseReader(emitter),
    close() {
      if (method === 'Watch/Watch') httpRequest.destroy()
    },
  }
}

function parseGatewayLine(line: string, status: number | undefined): Message {
  const message = JSON.parse(line)
  if (status !== 200) return { status, ...message }

  // Streaming methods wrap each response in `result`.
  return message.result ?? message
}
