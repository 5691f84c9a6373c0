// Operations on Unix sockets that Node.js does not offer, such as sending a datagram or identifying the
// process at the other end. A socket's `name` is either a path or, with a leading `@`, a name in Linux's
// abstract namespace. See unix(7).

import { getSystemErrorName } from 'node:util'
import { libc } from './libc.ts'
import { type Argument, loadKoffi } from './library.ts'

// Constants from Linux's sys/socket.h.
const AF_UNIX = 1
const SOCK_STREAM = 1
const SOCK_DGRAM = 2
const SOCK_NONBLOCK = 0o4000
const SOCK_CLOEXEC = 0o2000000
const SHUT_RDWR = 2
const SOL_SOCKET = 1
const SO_PEERCRED = process.arch === 'ppc64' ? 21 : 17

const defaultProtocol = 0
const noFlags = 0

// struct sockaddr_un { sa_family_t sun_family; char sun_path[108]; }
const familyBytes = 2
const pathBytes = 108

/** One byte of `sun_path` is needed for the NUL that ends a path or starts an abstract name. */
export const socketNameBytesMax: number = pathBytes - 1

/** The process at the other end of a Unix socket. */
export interface UnixPeer {
  /** Process id, or 0 if the process is not visible in this container. */
  readonly pid: number

  /** Effective user id. */
  readonly uid: number
}

/**
 * Sends a datagram to the socket `name`. Like sd_notify(3), this blocks while the receiver's queue is full.
 *
 * @throws {Error} if `name` is too long or a system call fails. A system error has a `code`, such as
 * `ECONNREFUSED` if nothing is listening.
 */
export function sendUnixDatagram(name: string, bytes: Uint8Array): void {
  const address = encodeUnixAddress(name)
  const fd = callLibc('socket', name, AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, defaultProtocol)

  try {
    callLibc('sendto', name, fd, bytes, bytes.length, noFlags, address, address.length)
  } finally {
    libc.native('close')(fd)
  }
}

/**
 * Returns the process that listens on the stream socket `name`, or `null` if there is none. The information
 * comes from the kernel, so this never waits for that process.
 *
 * @throws {Error} with a system error `code`, such as `EACCES`, or `EAGAIN` if the listener's backlog is full
 */
export function unixListener(name: string): UnixPeer | null {
  const fd = callLibc('socket', name, AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, defaultProtocol)

  try {
    const address = encodeUnixAddress(name)
    callLibc('connect', name, fd, address, address.length)
    return unixPeer(fd)
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException
    if (code === 'ECONNREFUSED' || code === 'ENOENT') return null
    throw error
  } finally {
    libc.native('close')(fd)
  }
}

/** Returns the process that was listening when `fd` connected. If there was none, the uid is 2^32 - 1. */
export function unixPeer(fd: number): UnixPeer {
  // struct ucred { pid_t pid; uid_t uid; gid_t gid; }
  const credentials = new Uint32Array(3)
  const length = Uint32Array.of(credentials.byteLength)
  callLibc('getsockopt', `${fd}`, fd, SOL_SOCKET, SO_PEERCRED, credentials, length)

  return { pid: credentials[0] as number, uid: credentials[1] as number }
}

/** Returns the raw `sun_path` of a socket's peer without trailing NULs, or '' if `fd` has no peer. */
export function readPeerName(fd: number): string {
  const address = Buffer.alloc(familyBytes + pathBytes)
  libc.native('getpeername')(fd, address, Uint32Array.of(address.length))

  return address.toString('latin1', familyBytes).replace(/\0+$/, '')
}

/** Shuts a socket down in both directions, which wakes any thread that is blocked on it. */
export function shutDownSocket(fd: number): void {
  libc.native('shutdown')(fd, SHUT_RDWR)
}

/** Returns a `struct sockaddr_un`. An abstract name is not NUL-terminated, so the exact length matters. */
export function encodeUnixAddress(name: string): Uint8Array {
  const isAbstract = name.startsWith('@')
  const path = Buffer.from(isAbstract ? `\0${name.slice(1)}` : `${name}\0`)

  const nameBytes = path.length - 1
  if (nameBytes > socketNameBytesMax) {
    throw new Error(
      `The socket name has ${nameBytes} bytes, and at most ${socketNameBytesMax} are allowed: ${name}`,
    )
  }

  const family = new Uint8Array(Uint16Array.of(AF_UNIX).buffer)
  return Buffer.concat([family, path])
}

/**
 * Calls a libc function with `args`. If it fails, throws an error whose `code` is the name of `errno`.
 *
 * @param socketName identifies the socket in the error message
 */
function callLibc(functionName: string, socketName: string, ...args: Argument[]): number {
  const result = libc.native(functionName)(...args)
  if (result >= 0) return result

  const code = getSystemErrorName(-loadKoffi().errno())
  const error = new Error(`${functionName} failed for the socket ${socketName}: ${code}`)
  throw Object.assign(error, { code })
}
