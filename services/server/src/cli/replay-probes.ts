// A node opens its port only after replaying its log. During a long replay, a temporary server listens on the
// port instead and tells health probes and clients why the node is not ready.

import { subscribe, unsubscribe } from 'node:diagnostics_channel'
import { createServer, type Server } from 'node:http'
import type { ReplayProgress } from '@quorate/core'
import type { Logger } from 'pino'
import { listen } from '../adapters/http/listen.ts'

/** A replica publishes its progress on this channel once its replay has taken a second. */
const replayChannel = 'quorate:replay'

/** Stands in for the node's id, which is not known yet. Corosync never assigns id 0. */
const unknownNodeid = 0

const connectionsMax = 100

interface ListenOptions {
  readonly port: number
  readonly host: string | undefined
  readonly log: Logger
}

/**
 * Runs `open`. From the first progress report until `open` settles, every plain HTTP request gets a 503
 * response that describes the progress.
 */
export async function respondDuringReplay<T>(
  { port, host, log }: ListenOptions,
  open: () => Promise<T>,
): Promise<T> {
  let message = ''
  let listening: Promise<unknown> | undefined
  const server = createNotReadyServer(() => message)

  function onProgress(progress: unknown): void {
    const { index, commit } = progress as ReplayProgress
    message = `This node is replaying its log, at entry ${index} of ${commit}`

    if (listening === undefined) {
      log.info(message)
      listening = listen(server, port, host).catch((error: Error) => log.warn(error.message))
    }
  }

  subscribe(replayChannel, onProgress)
  try {
    return await open()
  } finally {
    unsubscribe(replayChannel, onProgress)
    await listening
    server.close().closeAllConnections()
  }
}

function createNotReadyServer(getMessage: () => string): Server {
  const server = createServer((_, response) => {
    response.writeHead(503, {
      'content-type': 'application/json',
      'quorate-node': unknownNodeid,
      'retry-after': '1',
      connection: 'close',
    })
    response.end(
      JSON.stringify({ error: { code: 'not-ready', message: getMessage(), outcome: 'unapplied' } }),
    )
  })
  server.maxConnections = connectionsMax

  // Hang up on TLS clients so that they try another node. A plaintext response would make them conclude that
  // their URL is wrong.
  server.on('clientError', (_, socket) => socket.destroy())
  return server
}
