// A client for etcd's gRPC API, which works with both etcd and Quorate. Methods are named as in `KV/Range`.

import { Client, type ClientDuplexStream, credentials, Metadata } from '@grpc/grpc-js'
import { readEtcdProtocol } from '@quorate/store/internal'
import type { Json } from './api.ts'
import { readItems } from './streams.ts'

const packages: Readonly<Record<string, string>> = { Lock: 'v3lockpb', Election: 'v3electionpb' }

/** The default limit of both servers for the operations in a transaction. */
const putsPerTransaction = 128

/** Returns a method's path and codecs, as the first three arguments of a request. */
function describeMethod(method: string): [string, (request: object) => Buffer, (bytes: Buffer) => Json] {
  const [service = '', name = ''] = method.split('/')
  const fullName = `${packages[service] ?? 'etcdserverpb'}.${service}`
  const { resolvedRequestType, resolvedResponseType }: Json =
    readEtcdProtocol().lookupService(fullName).methods[name]

  return [
    `/${fullName}/${name}`,
    (request) => resolvedRequestType.encode(request).finish(),
    (bytes) => resolvedResponseType.decode(bytes),
  ]
}

/** Returns the fields of a request that select all keys with a prefix, which must end with a slash. */
export function prefixRange(prefix: string): { key: Buffer; range_end: Buffer } {
  return { key: Buffer.from(prefix), range_end: Buffer.from(`${prefix.slice(0, -1)}0`) }
}

export interface KeyAndValue {
  readonly key: string
  readonly value: string
}

export function toPut({ key, value }: KeyAndValue): object {
  return { key: Buffer.from(key), value: Buffer.from(value) }
}

export function toTransaction(entries: readonly KeyAndValue[]): object {
  return { success: entries.map((entry) => ({ request_put: toPut(entry) })) }
}

interface WatchStream {
  readonly stream: ClientDuplexStream<object, Json>
  readonly responses: AsyncIterator<Json>
}

export class GrpcClient {
  readonly #client: Client
  readonly #metadata = new Metadata()
  #compactedRevision = 0

  /** Open streams of `Watch` that have no watcher. */
  readonly #idleWatchStreams: WatchStream[] = []

  constructor(port: number, token?: string) {
    const options = { 'grpc.max_receive_message_length': -1 }
    this.#client = new Client(`127.0.0.1:${port}`, credentials.createInsecure(), options)
    if (token !== undefined) this.#metadata.set('token', token)
  }

  call(method: string, request: object): Promise<Json> {
    return new Promise((resolve, reject) => {
      this.#client.makeUnaryRequest(...describeMethod(method), request, this.#metadata, (error, response) =>
        error ? reject(error) : resolve(response),
      )
    })
  }

  open(method: string): ClientDuplexStream<object, Json> {
    return this.#client.makeBidiStreamRequest(...describeMethod(method), this.#metadata)
  }

  /** Sends the requests on a new stream, and yields the responses. Leaving the loop cancels the stream. */
  async *watch(method: string, ...requests: readonly object[]): AsyncGenerator<Json> {
    const stream = this.open(method)
    for (const request of requests) stream.write(request)
    if (method !== 'Watch/Watch') stream.end()

    try {
      yield* stream
    } finally {
      cancel(stream)
    }
  }

  /**
   * Creates a watcher, reads `count` events, and cancels it. Like etcd's own clients, it reuses its stream.
   * Node.js closes a connection that resets over a thousand streams in a burst.
   */
  async readEvents(createRequest: object, count: number): Promise<void> {
    const { stream, responses } = this.#idleWatchStreams.pop() ?? this.#openWatchStream()

    stream.write({ create_request: createRequest })
    const { value: created } = await responses.next()
    await readItems(responses, count, ({ events }) => events.length)

    stream.write({ cancel_request: { watch_id: created.watch_id } })
    await readItems(responses, 1, ({ canceled }) => (canceled ? 1 : 0))
    this.#idleWatchStreams.push({ stream, responses })
  }

  #openWatchStream(): WatchStream {
    const stream = this.open('Watch/Watch')
    return { stream, responses: stream[Symbol.asyncIterator]() }
  }

  /** Returns the revision of the last key. */
  async putAll(entries: readonly KeyAndValue[]): Promise<number> {
    let revision = 0
    for (let first = 0; first < entries.length; first += putsPerTransaction) {
      const { header } = await this.call(
        'KV/Txn',
        toTransaction(entries.slice(first, first + putsPerTransaction)),
      )
      revision = Number(header.revision)
    }
    return revision
  }

  /** Compacts the store, if it has changed since the last time. */
  async dropHistory(): Promise<void> {
    const { header } = await this.call('KV/Range', { key: Buffer.from('none') })
    if (Number(header.revision) === this.#compactedRevision) return

    // The cell may have compacted up to the current revision, and doing so twice is an error.
    this.#compactedRevision = await this.putAll([{ key: 'compacted', value: '' }])
    await this.call('KV/Compact', { revision: this.#compactedRevision, physical: true })
  }
}

/** Cancels a stream, and ignores the error with which it reports that. */
export function cancel(stream: ClientDuplexStream<object, Json>): void {
  stream.on('error', () => {}).cancel()
}
