// A node opens its port only after it has replayed its log. If that takes long, a stand-in tells probes and
// clients why.

import { subscribe, unsubscribe } from 'node:diagnostics_channel'
import { createServer } from 'node:http'
import type { ReplayProgress } from '@quorate/core'
import type { Logger } from 'pino'
import { listen } from '../adapters/http/listen.ts'

/** Runs `open`. Once its replay has taken a second, all requests in plain HTTP get 503 and the progress. */
export async function respondDuringReplay<T>(
  { port, host, log }: { readonly port: number; readonly host: string | undefined; readonly log: Logger },
  open: () => Promise<T>,
): Promise<T> {
  let message = ''
  let listening: Promise<unknown> | undefined
  const server = createServer((_, response) => {
    // The node's id is not known yet, and Corosync never gives one the id 0.
    const headers = {
      'content-type': 'application/json',
      'quorate-node': 0,
      'retry-after': '1',
      connection: 'close',
    }
    response.writeHead(503, headers)
    response.end(JSON.stringify({ error: { code: 'not-ready', message, outcome: 'unapplied' } }))
  })
  // A client with TLS must try another node. After a response in plain text, it would blame its own URL.
  server.on('clientError', (_, socket) => socket.destroy())
  server.maxConnections = 100
  const onProgress = (progress: unknown): void => {
    const { index, commit } = progress as ReplayProgress
    message = `This node is replaying its log, at entry ${index} of ${commit}`
    if (listening !== undefined) return
    log.info(message)
    listening = listen(server, port, host).catch((error: Error) => log.warn(error.message))
  }
  subscribe('quorate:replay', onProgress)
  try {
    return await open()
  } finally {
    unsubscribe('quorate:replay', onProgress)
    await listening
    server.close().closeAllConnections()
  }
}
