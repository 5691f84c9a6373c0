// Sends the model's requests to one node. Most use etcd's gRPC API through a third-party client. Puts of new
// keys go through our own `StoreClient` instead, whose connections we break at random to test its retries.

import { Client, type ClientDuplexStream, credentials, status } from '@grpc/grpc-js'
import { StoreClient } from '@quorate/client'
import { readEtcdProtocol } from '@quorate/store/internal'
import { breakConnections } from '../broken-connections.ts'
import type { Event, KeyValue, SentRequest, StoreResponse, WatchResponse } from './model.ts'

// biome-ignore lint/suspicious/noExplicitAny: messages have many shapes.
type Message = any

interface Codec {
  readonly encode: (request: Message) => Buffer
  readonly decode: (response: Buffer) => Message
}

/** The field names are etcd's. */
export interface LeaseRequest {
  readonly ID: string

  /** The TTL of a new lease, in seconds. Absent for a renewal. */
  readonly TTL?: number
}

const deadlineMs = 1500
const reconnectBackoffMs = 100

/** The value of etcd's `EventType.DELETE`. */
const deleteEventType = 1

/** The error codes that a fault can cause, in gRPC and in our own client. */
const outageCodes: readonly unknown[] = [
  status.CANCELLED,
  status.DEADLINE_EXCEEDED,
  status.INTERNAL, // The stream was reset.
  status.UNAVAILABLE,
  'unavailable',
  'command-expired',
]

export function isOutage(error: unknown): boolean {
  return outageCodes.includes((error as { code: unknown }).code)
}

export function isNotFound(error: unknown): boolean {
  return (error as { code: unknown }).code === status.NOT_FOUND
}

export class Connection {
  readonly #grpcClient: Client
  readonly #storeClient: StoreClient

  /**
   * @param socket path of the node's operator socket. Partitions do not affect it, so requests also reach
   * nodes in a minority
   */
  constructor(socket: string, storeClientUrl = `unix:${socket}`) {
    breakConnections()

    this.#storeClient = new StoreClient({ urls: [storeClientUrl], deadlineMs })
    this.#grpcClient = new Client(`unix:${socket}`, credentials.createInsecure(), {
      'grpc.enable_retries': 0,
      'grpc.initial_reconnect_backoff_ms': reconnectBackoffMs,
      'grpc.max_reconnect_backoff_ms': reconnectBackoffMs,
    })
  }

  /** @throws {ServiceError} if there is no response, in which case a write may still take effect */
  async send(request: SentRequest): Promise<StoreResponse> {
    if ('isNew' in request) {
      const revision = await this.#storeClient.put(request.key, `${request.id}`)
      return { revision, hasChanged: true, keys: [] }
    }

    const { method, message } = formatRequest(request)
    const response = await this.#call('KV', method, message)

    return {
      revision: response.header.revision,
      hasChanged: method === 'Put' || response.succeeded === true,
      keys: collectKeyValues(response).map(parseKeyValue),
    }
  }

  /** Returns the lease with its TTL in seconds, which is 0 if the lease has expired. */
  async grantOrRenewLease(request: LeaseRequest): Promise<{ ID: string; TTL: number }> {
    const method = 'TTL' in request ? 'LeaseGrant' : 'LeaseKeepAlive'
    const { ID, TTL = 0 } = await this.#call('Lease', method, request)

    return { ID: `${ID}`, TTL }
  }

  /** Opens a watch whose events include the previous values. */
  watch(prefix: string, fromRevision: number): WatchCall {
    const { encode, decode } = createCodec('Watch')
    const stream = this.#grpcClient.makeBidiStreamRequest('/etcdserverpb.Watch/Watch', encode, decode)

    stream.write({
      create_request: {
        ...formatPrefix(prefix),
        start_revision: fromRevision,
        prev_kv: true,
        progress_notify: true,
      },
    })
    return new WatchCall(stream)
  }

  close(): void {
    this.#grpcClient.close()
    void this.#storeClient.close()
  }

  #call(service: string, method: string, message: Message): Promise<Message> {
    const { encode, decode } = createCodec(method)

    return new Promise((resolve, reject) =>
      this.#grpcClient.makeUnaryRequest(
        `/etcdserverpb.${service}/${method}`,
        encode,
        decode,
        message,
        { deadline: Date.now() + deadlineMs },
        (error, response) => (error === null ? resolve(response) : reject(error)),
      ),
    )
  }
}

class WatchCall {
  readonly #stream: ClientDuplexStream<Message, Message>

  constructor(stream: ClientDuplexStream<Message, Message>) {
    this.#stream = stream

    // Errors surface through `responses`. Once its caller has stopped reading, they no longer matter.
    stream.on('error', () => {})
  }

  /**
   * @throws {ServiceError} if the call fails, or after `cancel`
   * @throws {Error} if the store cancels the watch
   */
  async *responses(): AsyncIterable<WatchResponse> {
    for await (const response of this.#stream) {
      if (response.canceled) throw new Error(`The store has canceled a watch: ${JSON.stringify(response)}`)
      if (response.created) continue

      const isProgress = response.events.length === 0
      yield isProgress ? response.header.revision : response.events.map(parseEvent)
    }
  }

  requestProgress(): void {
    this.#stream.write({ progress_request: {} })
  }

  cancel(): void {
    this.#stream.cancel()
  }
}

function createCodec(method: string): Codec {
  const protocol = readEtcdProtocol()
  const requestType = protocol.lookupType(`${method}Request`)
  const responseType = protocol.lookupType(`${method}Response`)

  return {
    encode: (request) => Buffer.from(requestType.encode(requestType.fromObject(request)).finish()),
    decode: (response) =>
      responseType.toObject(responseType.decode(response), { longs: Number, arrays: true }),
  }
}

function formatRequest(request: SentRequest): { method: string; message: Message } {
  switch (request.type) {
    case 'range':
      return { method: 'Range', message: { ...formatPrefix(request.prefix), revision: request.revision } }
    case 'put':
      return { method: 'Put', message: { ...formatPut(request.key, request.id), lease: request.lease } }
    case 'transaction':
      return { method: 'Txn', message: formatTransaction(request) }
  }
}

function formatTransaction(request: Extract<SentRequest, { type: 'transaction' }>): Message {
  const comparedKey = Buffer.from(request.key)
  const deletion = { request_delete_range: { ...formatPrefix(request.deletedPrefix), prev_kv: true } }
  const puts = request.puts.map((key) => ({ request_put: formatPut(key, request.id) }))

  return {
    compare: [{ key: comparedKey, target: 'MOD', mod_revision: request.modRevision }],
    success: [deletion, ...puts],
    failure: [{ request_range: { key: comparedKey } }],
  }
}

function formatPut(key: string, value: number): Message {
  return { key: Buffer.from(key), value: Buffer.from(`${value}`), prev_kv: true }
}

function formatPrefix(prefix: string): Message {
  // The tilde sorts after every character that our keys contain.
  return { key: Buffer.from(prefix), range_end: Buffer.from(`${prefix}~`) }
}

/** Returns the key-value pairs in a response, including those in a transaction's nested responses. */
function collectKeyValues({ kvs, prev_kvs, prev_kv, responses = [] }: Message): Message[] {
  if (kvs) return kvs
  if (prev_kvs) return prev_kvs
  if (prev_kv) return [prev_kv]

  return responses.flatMap(Object.values).flatMap(collectKeyValues)
}

function parseKeyValue(kv: Message): KeyValue {
  return {
    key: `${kv.key}`,
    value: Number(`${kv.value}`),
    createRevision: kv.create_revision,
    modRevision: kv.mod_revision,
    version: kv.version,
  }
}

function parseEvent({ type, kv, prev_kv }: Message): Event {
  return {
    revision: kv.mod_revision,
    key: `${kv.key}`,
    after: type === deleteEventType ? null : parseKeyValue(kv),
    before: prev_kv ? parseKeyValue(prev_kv) : null,
  }
}
