// Uses libc to create the Unix sockets that Node.js cannot open: datagram sockets and, with libuv 1.49 and
// 1.50, names that contain NULs.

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

// AF_UNIX, SOCK_STREAM and SOCK_DGRAM from <sys/socket.h>.
const afUnix = 1
const socketTypes = { stream: 1, datagram: 2 }

/** Returns the descriptor of a socket bound to `path`: a file, or an abstract name that starts with NUL. */
export function bindSocket(type: keyof typeof socketTypes, path: string): number {
  const fd = libc.native('socket')(afUnix, socketTypes[type], 0)

  // A `sockaddr_un` is the address family, in native byte order, followed by the path.
  const family = new Uint8Array(Uint16Array.of(afUnix).buffer)
  const address = Buffer.concat([family, Buffer.from(path)])

  const result = libc.native('bind')(fd, address, address.length)
  if (result !== 0) throw new Error(`Cannot bind ${path}`)
  return fd
}
