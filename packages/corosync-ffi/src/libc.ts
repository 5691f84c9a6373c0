// The libc functions that Node.js does not expose, and helpers for exchanging memory with C code. A C pointer
// is represented as a bigint.

import { Library, loadKoffi } from './library.ts'

export const libc: Library = new Library({
  soname: 'libc.so.6',
  debianPackage: 'libc6',
  prototypes: [
    // The result is declared as `void`, so that koffi does not convert the pointer to a bigint.
    'void memcpy (void *dest, const void *src, size_t n)',
    'int poll (struct pollfd *fds, unsigned long nfds, int timeout)',
    'int shutdown (int sockfd, int how)',
    'int getpeername (int sockfd, struct sockaddr *addr, socklen_t *addrlen)',
    'int socket (int domain, int type, int protocol)',
    'ssize_t sendto (int sockfd, const void *buf, size_t len, int flags, const struct sockaddr *dest_addr, socklen_t addrlen)',
    'int connect (int sockfd, const struct sockaddr *addr, socklen_t addrlen)',
    'int getsockopt (int sockfd, int level, int optname, void *optval, socklen_t *optlen)',
    'int close (int fd)',
  ],
})

/** Copies `length` bytes of native memory into a new buffer. */
export function copyMemory(pointer: bigint, length: number): Buffer {
  return copyInto(Buffer.allocUnsafe(length), pointer)
}

/** Copies a native array of `count` uint32 values. */
export function copyUint32s(pointer: bigint, count: number): Uint32Array {
  return copyInto(new Uint32Array(count), pointer)
}

/** Returns the C address of `bytes`, which is valid only for as long as you keep a reference to `bytes`. */
export function addressOf(bytes: ArrayBufferView): bigint {
  return loadKoffi().address(bytes)
}

function copyInto<T extends ArrayBufferView>(target: T, source: bigint): T {
  if (target.byteLength > 0) libc.native('memcpy')(target, source, target.byteLength)
  return target
}
