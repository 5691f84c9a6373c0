// Unix sockets that Node.js cannot open: datagram sockets and, with libuv 1.49 and 1.50, names that contain
// NULs.

import { Library } from '@quorate/corosync-ffi'

export const libc: Library = new Library({
  soname: 'libc.so.6',
  debianPackage: 'libc6',
  prototypes: [
    'int socket (int domain, int type, int protocol)',
    'int bind (int sockfd, const struct sockaddr *addr, socklen_t addrlen)',
    'ssize_t recv (int sockfd, void *buf, size_t len, int flags)',
    'int close (int fd)',
  ],
})

const afUnix = 1
const types = { stream: 1, datagram: 2 }

/**
 * Returns the descriptor of a socket that is bound to `path`: a file, or an abstract name that starts with
 * NUL.
 */
export function bindSocket(type: keyof typeof types, path: string): number {
  const fd = libc.native('socket')(afUnix, types[type], 0)
  const address = Buffer.concat([new Uint8Array(new Uint16Array([afUnix]).buffer), Buffer.from(path)])
  if (libc.native('bind')(fd, address, address.length) !== 0) throw new Error(`Cannot bind ${path}`)
  return fd
}
