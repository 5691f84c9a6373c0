// Serves the store using nothing but node:http. The path of a request is the key:
//
//   GET    /key                  returns the value and its revision
//   GET    /key?watch            streams the entry whenever it changes
//   PUT    /key[?ifRevision=N]   stores the request body
//   DELETE /key[?ifRevision=N]   removes the key

import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http'
import { text } from 'node:stream/consumers'
import { isRejection, QuorateError, type Replica } from '@quorate/core'
import { type Entry, machine, valueBytesCeiling } from './machine.ts'

type Store = Replica<typeof machine>

interface Reply {
  readonly status: number
  readonly body?: unknown
}

const deadlineMs = 30_000

/** A watcher that falls further behind than this is disconnected, so that it cannot exhaust our memory. */
const unsentBytesMax = 1_000_000

export function createStoreServer(store: Store): Server {
  return createServer(async (request, response) => {
    response.setHeader('content-type', 'text/plain; charset=utf-8')
    try {
      const url = new URL(request.url ?? '/', 'http://localhost')
      if (url.search === '?watch') return await watch(store, url.pathname, response)

      const { status, body } = await handle(store, url, request)
      response.writeHead(status).end(JSON.stringify(body))
    } catch (error) {
      response.writeHead(chooseStatus(error)).end((error as Error).message)
    }
  })
}

async function handle(store: Store, url: URL, request: IncomingMessage): Promise<Reply> {
  const group = store.with({ deadlineMs })
  const key = url.pathname
  const condition = url.searchParams.get('ifRevision')
  const ifRevision = condition === null ? undefined : Number(condition)

  switch (request.method) {
    case 'GET': {
      const entry = await group.read(({ entries }) => entries.get(key))
      return entry === undefined ? { status: 404 } : { status: 200, body: entry }
    }
    case 'PUT': {
      const length = request.headers['content-length']
      if (length === undefined) return { status: 411 }
      if (Number(length) > valueBytesCeiling) return { status: 413 }

      const revision = await group.submit.put({ key, value: await text(request), ifRevision })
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

  send(store.state.entries.get(key))
  const unsubscribe = store.subscribe(({ entries }) => entries.get(key), send)
  response.on('close', unsubscribe)
}

function chooseStatus(error: unknown): number {
  if (isRejection(error, machine, 'conflict')) return 409
  if (isRejection(error, machine, 'too-large')) return 413
  if (error instanceof QuorateError) return error.code === 'InvalidInput' ? 400 : 503
  return 500
}
