// Sends the model's requests to one node, through etcd's gRPC interface and a client that is not ours. Puts
// of new keys go through our own client, whose connections break.

import { Client, type ClientDuplexStream, credentials } from '@grpc/grpc-js'
import { StoreClient } from '@quorate/client'
import { readEtcdProtocol } from '@quorate/store/internal'
import { breakConnections } from '../broken-connections.ts'
import type { Event, KeyValue, SentRequest, StoreResponse } from './model.ts'

// biome-ignore lint/suspicious/noExplicitAny: messages have many shapes.
type Message = any

const deadlineMs = 1500
const reconnectMs = 100
const deletion = 1

export class Connection {
  readonly #client: Client
  readonly #own: StoreClient

  /**
   * @param socket path of the operator's socket. Partitions do not cut it, so clients also reach a minority
   * @param ownUrl URL for our own client
   */
  constructor(socket: string, ownUrl = `unix:${socket}`) {
    breakConnections()
    this.#own = new StoreClient({ urls: [ownUrl], deadlineMs })
    this.#client = new Client(`unix:${socket}`, credentials.createInsecure(), {
      'grpc.enable_retries': 0,
      'grpc.initial_reconnect_backoff_ms': reconnectMs,
      'grpc.max_reconnect_backoff_ms': reconnectMs,
    })
  }

  /** @throws {ServiceError} there is no answer. A change may take effect anyway */
  async send(request: SentRequest): Promise<StoreResponse> {
    if ('isNew' in request) {
      return { revision: await this.#own.put(request.key, `${request.id}`), hasChanged: true, keys: [] }
    }
    const [method, message] = formatRequest(request)
    const response = await this.#call('KV', method, message)
    const hasChanged = method === 'Put' || response.succeeded === true
    return { revision: response.header.revision, hasChanged, keys: listKeys(response).map(readKey) }
  }

  /**
   * Grants a lease, or renews it if no TTL is given. Returns its TTL in seconds, which is 0 if it has
   * expired.
   */
  async lease(request: { readonly ID: string; readonly TTL?: number }): Promise<{ ID: string; TTL: number }> {
    const { ID, TTL = 0 } = await this.#call(
      'Lease',
      'TTL' in request ? 'LeaseGrant' : 'LeaseKeepAlive',
      request,
    )
    return { ID: `${ID}`, TTL }
  }

  #call(service: string, method: string, message: Message): Promise<Message> {
    return new Promise((resolve, reject) =>
      this.#client.makeUnaryRequest(
        `/etcdserverpb.${service}/${method}`,
        ...codec(method),
        message,
        { deadline: Date.now() + deadlineMs },
        (error, response) => (error === null ? resolve(response) : reject(error)),
      ),
    )
  }

  /** Opens a watch with previous values. */
  watch(prefix: string, from: number): WatchCall {
    const call = this.#client.makeBidiStreamRequest('/etcdserverpb.Watch/Watch', ...codec('Watch'))
    call.write({
      create_request: { ...formatPrefix(prefix), start_revision: from, prev_kv: true, progress_notify: true },
    })
    return new WatchCall(call)
  }

  close(): void {
    this.#client.close()
    void this.#own.close()
  }
}

export class WatchCall {
  readonly #call: ClientDuplexStream<Message, Message>

  constructor(call: ClientDuplexStream<Message, Message>) {
    // `answers` throws the error, unless its caller has stopped reading.
    this.#call = call.on('error', () => {})
  }

  /**
   * Yields the events of each answer, or the revision of a notice of progress.
   *
   * @throws {ServiceError} the call has ended
   * @throws {Error} the store has canceled the watch
   */
  async *responses(): AsyncIterable<readonly Event[] | number> {
    for await (const response of this.#call) {
      if (response.canceled) throw new Error(`The store has canceled a watch: ${JSON.stringify(response)}`)
      if (!response.created) {
        yield response.events.length === 0 ? response.header.revision : response.events.map(readEvent)
      }
    }
  }

  requestProgress(): void {
    this.#call.write({ progress_request: {} })
  }

  cancel(): void {
    this.#call.cancel()
  }
}

function codec(method: string): [(message: Message) => Buffer, (bytes: Buffer) => Message] {
  const root = readEtcdProtocol()
  const [request, response] = [root.lookupType(`${method}Request`), root.lookupType(`${method}Response`)]
  return [
    (message) => Buffer.from(request.encode(request.fromObject(message)).finish()),
    (bytes) => response.toObject(response.decode(bytes), { longs: Number, arrays: true }),
  ]
}

const formatPrefix = (prefix: string) => ({ key: Buffer.from(prefix), range_end: Buffer.from(`${prefix}~`) })

function formatRequest(request: SentRequest): [method: string, message: Message] {
  if (request.type === 'range') {
    return ['Range', { ...formatPrefix(request.prefix), revision: request.revision }]
  }
  const put = (key: string) => ({ key: Buffer.from(key), value: Buffer.from(`${request.id}`), prev_kv: true })
  if (request.type === 'put') return ['Put', { ...put(request.key), lease: request.lease }]
  const key = Buffer.from(request.key)
  const removal = { request_delete_range: { ...formatPrefix(request.deletedPrefix), prev_kv: true } }
  const compare = [{ key, target: 'MOD', mod_revision: request.modRevision }]
  const success = [removal, ...request.puts.map((each) => ({ request_put: put(each) }))]
  return ['Txn', { compare, success, failure: [{ request_range: { key } }] }]
}

/** Returns the keys in an answer, and in the answers within it. */
const listKeys = ({ kvs, prev_kvs, prev_kv, responses = [] }: Message): Message[] =>
  kvs ?? prev_kvs ?? (prev_kv ? [prev_kv] : responses.flatMap(Object.values).flatMap(listKeys))

const readKey = (kv: Message): KeyValue => ({
  key: `${kv.key}`,
  value: Number(`${kv.value}`),
  createRevision: kv.create_revision,
  modRevision: kv.mod_revision,
  version: kv.version,
})

const readEvent = ({ type, kv, prev_kv }: Message): Event => ({
  revision: kv.mod_revision,
  key: `${kv.key}`,
  after: type === deletion ? null : readKey(kv),
  before: prev_kv ? readKey(prev_kv) : null,
})
