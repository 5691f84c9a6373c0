import { getSystemErrorName } from 'node:util'
import { libc } from './libc.ts'
import { type Argument, loadKoffi } from './library.ts'

const afUnix = 1
const sockDgram = 2
const sockCloexec = 0o2000000
/** Size of sun_path in sockaddr_un, without the NUL that ends a path or starts an abstract name. */
const nameBytesMax = 107

/**
 * Sends a datagram to the Unix socket `name`: a path, or a name in the abstract namespace with a leading `@`.
 * Waits while the receiver's queue is full, as sd_notify(3) does.
 *
 * @throws {Error} `name` is too long, or a system call failed. The system's error has a `code`, such as
 * `ECONNREFUSED` if nobody listens
 */
export function sendUnixDatagram(name: string, bytes: Uint8Array): void {
  const address = unixAddress(name)
  const fd = call('socket', name, afUnix, sockDgram | sockCloexec, 0)
  try {
    call('sendto', name, fd, bytes, bytes.length, 0, address, address.length)
  } finally {
    libc.native('close')(fd)
  }
}

/** Returns a struct sockaddr_un. An abstract name has no final NUL: it ends where the returned bytes end. */
export function unixAddress(name: string): Uint8Array {
  const path = Buffer.from(name.startsWith('@') ? `\0${name.slice(1)}` : `${name}\0`)
  const nameBytes = path.length - 1
  if (nameBytes > nameBytesMax) {
    throw new Error(
      `The name of the socket has ${nameBytes} bytes, and at most ${nameBytesMax} are possible: ${name}`,
    )
  }
  return Buffer.concat([new Uint8Array(Uint16Array.of(afUnix).buffer), path])
}

/** Calls a function of libc. If it fails, throws an error with the system's code, such as `ECONNREFUSED`. */
function call(functionName: string, name: string, ...args: Argument[]): number {
  const result = libc.native(functionName)(...args)
  if (result >= 0) return result
  const code = getSystemErrorName(-loadKoffi().errno())
  throw Object.assign(new Error(`${functionName} failed for the socket ${name}: ${code}`), { code })
}

/** The process at the other end of a Unix socket. */
export interface UnixPeer {
  /** Process id; 0 if the process is not visible in this container. */
  readonly pid: number
  /** Effective user id. */
  readonly uid: number
}

const sockStream = 1
const sockNonblock = 0o4000
const solSocket = 1
/** SO_PEERCRED. POWER has another number for it. */
const peerCredentials = process.arch === 'ppc64' ? 21 : 17

/**
 * Returns the process that listens on the Unix stream socket `name`, or `null` if there is none. The kernel
 * responds (SO_PEERCRED in unix(7)), so this does not wait for that process.
 *
 * @throws {Error} with the system's `code`: `EAGAIN` (the queue of connections is full), `EACCES`, …
 */
export function unixListener(name: string): UnixPeer | null {
  const fd = call('socket', name, afUnix, sockStream | sockCloexec | sockNonblock, 0)
  try {
    const address = unixAddress(name)
    call('connect', name, fd, address, address.length)
    return unixPeer(fd)
  } catch (error) {
    if (['ECONNREFUSED', 'ENOENT'].includes(`${(error as NodeJS.ErrnoException).code}`)) return null
    throw error
  } finally {
    libc.native('close')(fd)
  }
}

/**
 * Returns the process that was listening when the socket `fd` connected. A socket without one has the uid
 * 2^32 - 1.
 */
export function unixPeer(fd: number): UnixPeer {
  // struct ucred: pid, uid, gid.
  const credentials = new Uint32Array(3)
  const length = Uint32Array.of(credentials.byteLength)
  call('getsockopt', `${fd}`, fd, solSocket, peerCredentials, credentials, length)
  return { pid: credentials[0] as number, uid: credentials[1] as number }
}
