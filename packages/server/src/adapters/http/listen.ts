// Lets servers listen at ports and at private socket files.
//
// Each listener is `exclusive`. Otherwise, the primary process of node:cluster, as under pm2, would listen
// for its workers. It would pass the connections to one port on to different nodes.

import { once } from 'node:events'
import { chmodSync, linkSync, mkdtempSync, rmdirSync, statSync, unlinkSync } from 'node:fs'
import { type AddressInfo, connect, isIP, isIPv6, type Server } from 'node:net'
import { dirname, join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { phrase } from '../../service/cli-name.ts'

/**
 * Listens at a port, and returns it. Port 0 stands for any free one.
 *
 * @param host `null` stands for all addresses of IPv4, and of IPv6 if this host has it
 * @throws {Error} the port is in use, or `host` is not a local address
 */
export async function listen(
  server: Server,
  port: number,
  host: string | null = '127.0.0.1',
): Promise<number> {
  await once(server.listen({ port, host: host ?? undefined, exclusive: true }), 'listening').catch(
    (error) => {
      throw explain(error, port)
    },
  )
  return (server.address() as AddressInfo).port
}

/** Returns a server's URL, without a path. */
export const urlOf = (scheme: 'http' | 'https', host: string, port: number): string =>
  `${scheme}://${isIPv6(host) ? `[${host}]` : host}:${port}`

/** Returns the URL with which a client reaches a socket file. */
export const socketUrl = (path: string): string => `unix:${pathToFileURL(path).pathname}`

/** Whether a server with this `host` accepts connections to all local addresses. */
export const isWildcard = (host: string): boolean => ['0.0.0.0', '::'].includes(host)

/**
 * Whether only this host can use a name or an address. A port for IPv6 reports IPv4 addresses as
 * `::ffff:127.0.0.1`.
 */
export const isLoopback = (host: string): boolean =>
  host === 'localhost' || host === '::1' || (isIP(host) !== 0 && /^(::ffff:)?127\./.test(host))

/**
 * Listens at a socket file that only its owner and root can use. Replaces the socket of a process that was
 * killed. Returns the function that stops the server, and deletes the file.
 *
 * @throws {Error} the folder does not exist or belongs to another user, another kind of file has this name,
 *   or another process listens there or may do so
 */
export async function listenPrivately(server: Server, path: string): Promise<() => void> {
  if (statSync(path, { bigint: true, throwIfNoEntry: false })?.isSocket()) {
    // Two services on this host may have the same path by mistake. If the second replaced the socket of the
    // first, `quorate force` could reach the wrong group.
    if (await isListening(path)) throw new Error(`Another process listens at ${path}. Choose another path`)
    removeSocket(path)
  }
  // `listen` creates the file with the process's umask, and other users could connect before a chmod(2). The
  // socket therefore starts in a folder that they cannot enter. Unlike a rename, the link never replaces
  // another file.
  const folder = mkdtempSync(`${dirname(path)}/.`)
  const hidden = join(folder, 's')
  try {
    if ([path, hidden].some((each) => Buffer.byteLength(each) > pathBytesMax)) {
      throw new Error(
        `The path of the socket ${path} is too long. Choose one of at most ${pathBytesMax - 8} bytes`,
      )
    }
    await once(server.listen({ path: hidden, exclusive: true }), 'listening')
    chmodSync(hidden, 0o600)
    linkSync(hidden, path)
  } catch (error) {
    server.close()
    throw error
  } finally {
    removeSocket(hidden)
    rmdirSync(folder)
  }
  return () => {
    if (server.listening) removeSocket(path)
    server.close()
  }
}

/**
 * Deletes a socket file, if it exists. `rmSync` would stat it first, and after a stat of a socket, Node.js 20
 * fails to follow symbolic links in its next import.
 */
function removeSocket(path: string): void {
  try {
    unlinkSync(path)
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error
  }
}

/**
 * The size of `sun_path` in unix(7), without its last zero. Node.js 20 would silently shorten a longer path.
 */
const pathBytesMax = process.platform === 'linux' ? 107 : 103

/**
 * @throws {Error} it is unknown whether a process listens, for example because the socket belongs to another
 * user
 */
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

function explain(error: NodeJS.ErrnoException, port: number): Error {
  if (error.code !== 'EADDRINUSE') return error
  const advice = phrase({
    cli: 'Choose another one with --port',
    code: "If a hot reload started the node again, keep the first node on globalThis and reuse it. Otherwise, change the option 'port'",
  })
  return new Error(`Port ${port} is already in use. ${advice}`, { cause: error })
}
