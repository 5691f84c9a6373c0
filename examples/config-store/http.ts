// Serves the store using nothing but node:http. The path of a request is the key:
//
//   GET    /key                  returns the value and its revision
//   GET    /key?watch            streams the entry whenever it changes
//   PUT    /key[?ifRevision=N]   stores the request body
//   DELETE /key[?ifRevision=N]   removes the key
//
// Any other request is rejected, because a guess could overwrite the wrong key, or ignore a condition.

import { isUtf8 } from 'node:buffer'
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http'
import { buffer } from 'node:stream/consumers'
import { isRejection, QuorateError, type Replica } from '@quorate/core'
import { type Entry, machine, valueBytesCeiling } from './machine.ts'

type Store = Replica<typeof machine>

interface Reply {
  readonly status: number
  readonly body?: unknown
}

interface Target {
  readonly key: string
  readonly ifRevision: number | undefined
  readonly isWatch: boolean
}

class BadRequest extends Error {}

const deadlineMs = 30_000

/** A watcher that falls further behind than this is disconnected, so that it cannot exhaust our memory. */
const unsentBytesMax = 1_000_000

export function createStoreServer(store: Store): Server {
  return createServer(async (request, response) => {
    response.setHeader('content-type', 'text/plain; charset=utf-8')
    try {
      const target = parseTarget(request)
      if (target.isWatch) return await watch(store, target.key, response)

      const { status, body } = await handle(store, target, request)
      response.writeHead(status).end(JSON.stringify(body))
    } catch (error) {
      response.writeHead(chooseStatus(error)).end((error as Error).message)
    }
  })
}

/** Does not use `new URL`, which turns different paths into the same one, such as `//a/db` and `//b/db`. */
function parseTarget({ method, url = '', headers }: IncomingMessage): Target {
  const [, key, query] = /^((?:\/\w[\w.-]*)+)(?:\?(.*))?$/.exec(url) ?? []
  if (key === undefined) throw new BadRequest('A key looks like /prod/db-1.url')

  const unsupported = Object.keys(headers).find((name) => name.startsWith('if-') || name === 'content-range')
  if (method !== 'GET' && unsupported !== undefined) throw new BadRequest(`${unsupported} is not supported`)

  if (query === undefined) return { key, ifRevision: undefined, isWatch: false }
  if (method === 'GET' && query === 'watch') return { key, ifRevision: undefined, isWatch: true }

  const [, revision] = /^ifRevision=(\d+)$/.exec(query) ?? []
  if (method !== 'GET' && revision !== undefined) return { key, ifRevision: Number(revision), isWatch: false }

  throw new BadRequest('The only parameters are ?watch for GET, and ?ifRevision=N for PUT and DELETE')
}

async function handle(store: Store, { key, ifRevision }: Target, request: IncomingMessage): Promise<Reply> {
  const group = store.with({ deadlineMs })

  switch (request.method) {
    case 'GET': {
      const entry = await group.read(({ entries }) => entries.get(key))
      return entry === undefined ? { status: 404 } : { status: 200, body: entry }
    }
    case 'PUT': {
      const length = request.headers['content-length']
      if (length === undefined) return { status: 411 }
      if (Number(length) > valueBytesCeiling) return { status: 413 }

      const bytes = await buffer(request)
      if (!isUtf8(bytes)) throw new BadRequest('The value must be text in UTF-8')

      const revision = await group.submit.put({ key, value: bytes.toString(), ifRevision })
      return { status: 200, body: revision }
    }
    case 'DELETE': {
      const existed = await group.submit.remove({ key, ifRevision })
      return { status: existed ? 204 : 404 }
    }
    default:
      return { status: 405 }
  }
}

/** Sends the key's entry as a line of JSON, now and whenever it changes. */
async function watch(store: Store, key: string, response: ServerResponse): Promise<void> {
  function send(entry: Entry | undefined): void {
    if (response.writableLength > unsentBytesMax) response.destroy()
    else response.write(`${JSON.stringify(entry ?? null)}\n`)
  }

  // A node that just joined must catch up first, or it would report the key as missing.
  await store.with({ deadlineMs }).read(() => {})
  if (response.destroyed) return

  const unsubscribe = store.subscribe(({ entries }) => entries.get(key), send)
  response.on('close', unsubscribe)
}

function chooseStatus(error: unknown): number {
  if (error instanceof BadRequest) return 400
  if (isRejection(error, machine, 'conflict')) return 409
  if (isRejection(error, machine, 'too-large')) return 413
  if (error instanceof QuorateError) return error.code === 'InvalidInput' ? 400 : 503
  return 500
}
