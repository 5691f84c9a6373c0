// Clients of etcd's two interfaces. Both take and return messages in the JSON form of the gateway.

import { EventEmitter, on } from 'node:events'
import { Agent, request } from 'node:http'
import { createInterface } from 'node:readline'
import { Client, credentials, type ServiceError } from '@grpc/grpc-js'
import type { Method, Root, Type } from 'protobufjs'
import { hangLimitMs } from '../wait-until.ts'
import type { Message } from './requests.ts'

/** A call. It yields each answer, and a failure as a last message. */
export interface Call {
  send(request: Message): void
  next(): Promise<Message>
  close(): void
}

export interface Interface {
  /** @param method such as `KV/Put` */
  open(method: string, request: Message): Call
  close(): void
}

function readResponses(emitter: EventEmitter): () => Promise<Message> {
  const responses = on(emitter, 'response')
  return async () => {
    const timer = setTimeout(() => emitter.emit('response', { hangs: true }), hangLimitMs)
    const { value } = await responses.next()
    clearTimeout(timer)
    return value[0]
  }
}

const packages: Readonly<Record<string, string>> = {
  Lock: 'v3lockpb',
  Election: 'v3electionpb',
  Health: 'grpc.health.v1',
}

/**
 * Adds the field `bytes` unless the message has the usual encoding: fields in their order, and no default
 * values. So two equal results had equal bytes.
 */
function decode(type: Type, bytes: Buffer): Message {
  const json = JSON.stringify(
    type.toObject(type.decode(bytes), { longs: String, enums: String, bytes: String }),
  )
  const message = JSON.parse(json, (_, value) =>
    ['', '0', 0, false, 'PUT'].includes(value) ? undefined : value,
  )
  return bytes.equals(type.encode(type.fromObject(message)).finish()) ? message : { ...message, bytes: json }
}

export function openGrpc(url: string, root: Root): Interface {
  const client = new Client(new URL(url).host, credentials.createInsecure())
  return {
    open(method, first) {
      const [service = '', name = ''] = method.split('/')
      const full = `${packages[service] ?? 'etcdserverpb'}.${service}`
      const definition = (root.lookupService(full).methods[name] as Method).resolve() as Method
      const [input, output] = [definition.resolvedRequestType, definition.resolvedResponseType] as [
        Type,
        Type,
      ]
      const call = client.makeBidiStreamRequest(
        `/${full}/${name}`,
        (message: Message) => Buffer.from(input.encode(input.fromObject(message)).finish()),
        (bytes) => decode(output, bytes),
      )
      const emitter = new EventEmitter()
      call.on('data', (response) => emitter.emit('response', response))
      call.on('error', ({ code, details }: ServiceError) =>
        emitter.emit('response', { code, error: details }),
      )
      call.write(first)
      if (!definition.requestStream) call.end()
      return {
        send: (message) => void call.write(message),
        next: readResponses(emitter),
        close: () => call.cancel(),
      }
    },
    close: () => client.close(),
  }
}

/** Returns the gateway's path for a method such as `KV/Put`. */
export function findPath(method: string): string {
  const [service = '', name = ''] = method.toLowerCase().split('/')
  if (service === 'watch') return '/v3/watch'
  if (service === 'cluster') return '/v3/cluster/member/list'
  return `/v3/${service}/${name === 'compact' ? 'compaction' : name.replace(/^lease/, '')}`
}

export function openGateway(url: string): Interface {
  const agent = new Agent({ keepAlive: true })
  return {
    open(method, first) {
      const emitter = new EventEmitter()
      const sent = request(url + findPath(method), { method: 'POST', agent }, (response) => {
        const { statusCode: status } = response
        const lines = createInterface(response).on('error', () => {})
        lines.on('line', (line) => {
          const result = JSON.parse(line)
          emitter.emit('response', status === 200 ? (result.result ?? result) : { status, ...result })
        })
      })
      sent.on('error', ({ message }) => emitter.emit('response', { failed: message }))
      sent.end(JSON.stringify(first))
      return {
        send() {
          throw new Error('The gateway takes only one request')
        },
        next: readResponses(emitter),
        close: () => void (method === 'Watch/Watch' && sent.destroy()),
      }
    },
    close: () => agent.destroy(),
  }
}
