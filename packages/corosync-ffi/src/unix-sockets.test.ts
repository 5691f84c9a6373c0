// Tests addresses, errors and `unixListener`. test/deploy/notify-systemd.long.test.ts shows that datagrams
// arrive.

import { once } from 'node:events'
import { createServer, type Server } from 'node:net'
import { tmpdir } from 'node:os'
import { test } from 'uvu'
import { equal, is, throws } from 'uvu/assert'
import { encodeUnixAddress, sendUnixDatagram, unixListener } from './unix-sockets.ts'

test('a path address ends with a NUL, and an abstract address starts with one', () => {
  // The first two bytes are the address family. 47 is '/', and 120 is 'x'.
  equal([...encodeUnixAddress('/x')].slice(2), [47, 120, 0])
  equal([...encodeUnixAddress('@x')].slice(2), [0, 120])
})

test('a name that is too long is rejected', () => {
  throws(() => encodeUnixAddress(`/${'x'.repeat(107)}`), /has 108 bytes, and at most 107/)
  // The longest name fills `struct sockaddr_un`: 2 bytes for the family, and 108 for the path.
  is(encodeUnixAddress(`@${'x'.repeat(107)}`).length, 110)
})

test('if nobody listens, sendUnixDatagram throws an error that names the socket and the error code', () => {
  const path = `${tmpdir()}/quorate-nobody-listens-here`
  throws(
    () => sendUnixDatagram(path, Buffer.from('x')),
    ({ message }: Error) => message.includes(`sendto failed for the socket ${path}: ENOENT`),
  )
  throws(() => sendUnixDatagram('@quorate-nobody', Buffer.from('x')), /ECONNREFUSED/)
})

/** An abstract name of maximum length. */
const name = `quorate-listener-test-${process.pid}`.padEnd(107, '-')

async function listen(backlog: number): Promise<Server> {
  const server = createServer().listen({ path: `\0${name}`, backlog })
  await once(server, 'listening')
  return server
}

test('unixListener identifies the listening process before that process has accepted the connection', async () => {
  const server = await listen(511)

  equal(unixListener(`@${name}`), { pid: process.pid, uid: process.geteuid?.() })

  server.close()
  await once(server, 'close')
  is(unixListener(`@${name}`), null)
})

test('unixListener throws instead of waiting if the listen backlog is full', async () => {
  const server = await listen(1)

  throws(() => {
    for (;;) unixListener(`@${name}`)
  }, /EAGAIN/)

  server.close()
})

test.run()
