// Helpers for listening on TCP ports and private Unix sockets.
//
// Every listener is `exclusive`. Otherwise, under node:cluster (which pm2 uses), the primary process would
// listen on behalf of its workers and spread one port's connections across different nodes.

import { once } from 'node:events'
import { chmodSync, linkSync, mkdtempSync, rmSync, statSync } from 'node:fs'
import { type AddressInfo, connect, isIP, isIPv6, type Server } from 'node:net'
import { dirname, join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { phrase } from '../../service/cli-name.ts'

/** The size of `sun_path` in unix(7), without the final NUL. */
const pathBytesMax = process.platform === 'linux' ? 107 : 103

/** The temporary path in `listenPrivately` is at most this much longer than the final one. */
const temporaryPathExtraBytes = 8

/**
 * Listens on a port and returns its number. Port 0 picks any free one.
 *
 * @param host `null` for all IPv4 addresses and, where available, all IPv6 addresses
 * @throws {Error} if the port is in use, or `host` is not a local address
 */
export async function listen(
  server: Server,
  port: number,
  host: string | null = '127.0.0.1',
): Promise<number> {
  server.listen({ port, host: host ?? undefined, exclusive: true })
  await once(server, 'listening').catch((error) => {
    throw explainListenError(error, port)
  })

  return (server.address() as AddressInfo).port
}

/** Returns a server's URL, without a path. */
export const formatServerUrl = (scheme: 'http' | 'https', host: string, port: number): string =>
  `${scheme}://${isIPv6(host) ? `[${host}]` : host}:${port}`

/** Returns the URL with which a client reaches a socket file. */
export const socketUrl = (path: string): string => `unix:${pathToFileURL(path).pathname}`

/** Whether a server with this `host` accepts connections to all local addresses. */
export const isWildcard = (host: string): boolean => ['0.0.0.0', '::'].includes(host)

/**
 * Whether a name or address is reachable only from this host. An IPv6 socket reports IPv4 addresses in the
 * form `::ffff:127.0.0.1`.
 */
export const isLoopback = (host: string): boolean =>
  host === 'localhost' || host === '::1' || (isIP(host) !== 0 && /^(::ffff:)?127\./.test(host))

/**
 * Listens on a Unix socket that only its owner and root can use, replacing one that a killed process left
 * behind. Returns a function that stops the server and deletes the file.
 *
 * @throws {Error} if the folder is missing or belongs to another user, the path is taken by another kind of
 * file, or another process may be listening there
 */
export async function listenPrivately(server: Server, path: string): Promise<() => void> {
  if (statSync(path, { throwIfNoEntry: false })?.isSocket()) {
    // Two services on this host may have the same path by mistake. If the second replaced the socket of the
    // first, `quorate fenced` could reach the wrong group.
    if (await isListening(path)) throw new Error(`Another process listens at ${path}. Choose another path`)
    rmSync(path, { force: true })
  }

  // `listen` creates the file with the process's umask, and other users could connect before a chmod(2). The
  // socket therefore starts in a folder that they cannot enter. Unlike a rename, the link never replaces
  // another file.
  const folder = mkdtempSync(`${dirname(path)}/.`)
  const temporaryPath = join(folder, 's')

  try {
    checkPathLengths(path, temporaryPath)
    await once(server.listen({ path: temporaryPath, exclusive: true }), 'listening')
    chmodSync(temporaryPath, 0o600)
    linkSync(temporaryPath, path)
  } catch (error) {
    server.close()
    throw error
  } finally {
    rmSync(folder, { recursive: true })
  }

  return () => {
    if (server.listening) rmSync(path, { force: true })
    server.close()
  }
}

function checkPathLengths(path: string, temporaryPath: string): void {
  if (Buffer.byteLength(path) <= pathBytesMax && Buffer.byteLength(temporaryPath) <= pathBytesMax) return

  const safeBytes = pathBytesMax - temporaryPathExtraBytes
  throw new Error(`The path of the socket ${path} is too long. Choose one of at most ${safeBytes} bytes`)
}

/** @throws {Error} if there is no way to tell, for example because the socket belongs to another user */
function isListening(path: string): Promise<boolean> {
  return new Promise((resolve, reject) => {
    const socket = connect(path, () => {
      socket.destroy()
      resolve(true)
    })

    socket.once('error', (error: NodeJS.ErrnoException) => {
      if (error.code === 'ECONNREFUSED' || error.code === 'ENOENT') return resolve(false)

      const advice = 'Choose another path, or delete the file if no process uses it'
      reject(new Error(`Another process may listen at ${path} (${error.code}). ${advice}`, { cause: error }))
    })
  })
}

function explainListenError(error: NodeJS.ErrnoException, port: number): Error {
  if (error.code !== 'EADDRINUSE') return error

  const advice = phrase({
    cli: 'Choose another one with --port',
    code: "If a hot reload started the node again, keep the first node on globalThis and reuse it. Otherwise, change the option 'port'",
  })
  return new Error(`Port ${port} is already in use. ${advice}`, { cause: error })
}
