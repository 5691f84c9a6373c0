// The service manager's end of sd_notify(3). It uses libc, because Node has no local datagram sockets. The
// kernel keeps the messages until `received()` reads them.

import { bindSocket, libc } from './libc-sockets.ts'

const doNotWait = 0x40

export class NotifySocket {
  readonly #fd: number

  /** @param path a file, or an abstract name that begins with NUL */
  constructor(path: string) {
    this.#fd = bindSocket('datagram', path)
  }

  /** Returns the datagrams since the last call, each as its lines. */
  received(): string[][] {
    const buffer = Buffer.alloc(4096)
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
