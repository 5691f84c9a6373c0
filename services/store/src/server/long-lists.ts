// Sends lists of any length. A long list is encoded while the client reads it. Until the client has read all of it, the
// node keeps the listed state in memory.

import { Readable } from 'node:stream'
import { RequestError } from '@quorate/server'
import type { FastifyReply } from 'fastify'

/** A list is encoded in parts. Each part ends once it has at least this many characters, or when the list ends. */
const partLength = 64 * 1024

/** A list with at least this many parts is long. */
const longListParts = 16

/** Long lists that a node may send at the same time. The server counts their unread bytes, but not their states. */
const longListsMax = 8

export class LongLists {
  /** The client of each list that is being sent. The oldest list comes first. */
  readonly #sending = new Map<FastifyReply, string>()

  /**
   * @param pieces the JSON of the list
   * @throws {RequestError} `too-many-lists`
   */
  send(reply: FastifyReply, pieces: Iterable<string>): FastifyReply {
    const parts = partsOf(pieces)
    const first: string[] = []
    while (first.length < longListParts) {
      const { value, done } = parts.next()
      if (done) break
      first.push(value)
    }
    reply.type('application/json')
    if (first.length < longListParts) return reply.send(first.join(''))
    // GET sends a long list without `content-length`, because the length is not known before the whole list is encoded.
    // HEAD sends none either: it answers with an empty stream.
    if (reply.request.method === 'HEAD') return reply.send(Readable.from([]))
    const client = reply.request.identity.name
    if (this.#sending.size >= longListsMax && !this.#makeRoom(client))
      throw new RequestError(
        429,
        'too-many-lists',
        `This node sends at most ${longListsMax} long lists at a time: ask again later, or ask another node`,
      )
    this.#sending.set(reply, client)
    const list = Readable.from(complete(first.join(''), parts), { objectMode: false })
    // `close` is emitted even if the client has already disconnected: Fastify then closes the stream at once.
    list.once('close', () => this.#sending.delete(reply))
    return reply.send(list)
  }

  /** Ends the oldest list of the client with the most lists, if it has at least two more than `client`. */
  #makeRoom(client: string): boolean {
    const clients = [...this.#sending.values()]
    const count = (name: string): number => clients.filter((each) => each === name).length
    const [reply, greediest] = [...this.#sending].reduce((a, b) => (count(b[1]) > count(a[1]) ? b : a))
    if (count(greediest) < count(client) + 2) return false
    this.#sending.delete(reply)
    reply.raw.destroy()
    return true
  }
}

/** Yields all parts, and then a line feed, because the server adds none to a stream. */
function* complete(first: string, parts: Iterable<string>): Iterable<string> {
  yield first
  yield* parts
  yield '\n'
}

/** Joins pieces into parts of at least `partLength` characters. */
function* partsOf(pieces: Iterable<string>): Generator<string, undefined> {
  let part = ''
  for (const piece of pieces) {
    part += piece
    if (part.length < partLength) continue
    yield part
    part = ''
  }
  if (part !== '') yield part
}
