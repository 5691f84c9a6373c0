// The service manager's end of sd_notify(3). It uses libc, because Node has no local datagram sockets. The
// kernel keeps the messages until `received()` reads them.

import { bindSocket, libc } from './libc-sockets.ts'

/** MSG_DONTWAIT, which makes recv(2) fail instead of blocking when no datagram is queued. */
const doNotWait = 0x40

const datagramBytesMax = 4096

export class NotifySocket {
  readonly #fd: number

  /** @param path a file, or an abstract name that starts with NUL */
  constructor(path: string) {
    this.#fd = bindSocket('datagram', path)
  }

  /** Consumes the datagrams that arrived since the last call, and returns the lines of each. */
  received(): string[][] {
    const buffer = Buffer.alloc(datagramBytesMax)
    const datagrams: string[][] = []

    for (;;) {
      const length = libc.native('recv')(this.#fd, buffer, buffer.length, doNotWait)
      if (length < 0) return datagrams

      datagrams.push(buffer.toString('utf8', 0, length).split('\n'))
    }
  }

  close(): void {
    libc.native('close')(this.#fd)
  }
}
