// The direct channel over loopback, with a simulated group. test/corosync/direct-channel.long.test.ts uses
// real daemons.

import { execFileSync } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { type AddressInfo, connect, Socket } from 'node:net'
import { PassThrough } from 'node:stream'
import { createServer } from 'node:tls'
import type { Member } from '@quorate/core'
import { waitUntil } from '@quorate/test-support/wait-until'
import { test } from 'uvu'
import { equal, is, ok } from 'uvu/assert'
import { type Announcement, decodeFrame, type Endpoint, encodeAnnouncement } from '../frames.ts'
import { Connection } from './connection.ts'
import { DirectChannel } from './direct-channel.ts'
import { dial, KeyPair } from './tls.ts'

const messageBytesMax = 1024 * 1024
// In a handshake, a member identifies itself as NODEID:PID, such as '1:7'.
const members = [1, 2, 3].map((nodeid) => ({ nodeid, pid: 7 }))
let opened: { close(): void }[] = []

test.after.each(() => {
  for (const resource of opened) resource.close()
  opened = []
})

function waitForClose(socket: Socket): Promise<void> {
  socket.on('error', () => {}).resume()
  return new Promise((resolve) => socket.on('close', () => resolve()))
}

/** A member whose announcements the test delivers by hand. */
class Node {
  readonly self: Member
  readonly channel: DirectChannel
  readonly announcements: Announcement[] = []
  readonly received: [number, Buffer][] = []
  connected: number[] = []

  constructor(nodeid: number) {
    this.self = members[nodeid - 1] as Member

    this.channel = new DirectChannel({
      self: this.self,
      messageBytesMax,
      announce: (announcement) => this.announcements.push(announcement) > 0,
      listener: (event) => {
        if (event.type === 'direct') this.received.push([event.from.nodeid, Buffer.from(event.bytes)])
        else this.connected = event.members.map((member) => member.nodeid)
      },
    })

    opened.push(this.channel)
  }

  static async open(nodeid: number, hosts = ['127.0.0.1']): Promise<Node> {
    const node = new Node(nodeid)
    await node.channel.listen(Promise.resolve(hosts), 0)
    node.channel.handleView(members)
    return node
  }

  get announcement(): Announcement {
    return this.announcements[0] as Announcement
  }

  get endpoint(): Endpoint {
    return this.announcement.endpoints[0] as Endpoint
  }
}

async function introduce(a: Node, b: Node): Promise<void> {
  a.channel.handleAnnouncement(b.self, b.announcement)
  b.channel.handleAnnouncement(a.self, a.announcement)
  await waitUntil(() => a.connected.includes(b.self.nodeid) && b.connected.includes(a.self.nodeid))
}

/** Returns whether a client's handshake succeeds. */
function authenticates(socket: Socket): Promise<boolean> {
  opened.push({ close: () => socket.destroy() })
  // Only 'secureConnect' resolves with a truthy value. A close or an error yields `undefined`.
  return Promise.race([waitForClose(socket), once(socket, 'secureConnect').catch(() => {})]).then(Boolean)
}

test('messages of any allowed size arrive in both directions, even if one member cannot listen', async () => {
  for (const hosts of [['127.0.0.1'], []]) {
    const a = await Node.open(1, hosts)
    const b = await Node.open(2)
    await introduce(a, b)
    const messages = [0, 1, 16_380, messageBytesMax, 0, 30].map((length) => randomBytes(length))

    for (const [from, to] of [
      [a, b],
      [b, a],
    ] as const) {
      for (const bytes of messages) from.channel.sendTo(to.self, bytes)
      await waitUntil(() => to.received.length === messages.length)
      ok(to.received.every(([id, bytes], i) => id === from.self.nodeid && messages[i]?.equals(bytes)))
    }
  }
})

test('a connection closes when the peer leaves the view, and late announcements are ignored', async () => {
  const a = await Node.open(1)
  const b = await Node.open(2)

  await introduce(a, b)
  a.channel.handleView(members)
  equal(a.connected, [2])

  b.channel.handleView([b.self])
  equal(b.connected, [])
  await waitUntil(() => a.connected.length === 0)

  const keys = new KeyPair()
  b.channel.handleAnnouncement(a.self, { publicKey: keys.publicKey, endpoints: [a.endpoint] })
  const psk = keys.derivePsk(b.announcement.publicKey, '1:7', '2:7') as Buffer
  is(await authenticates(dial(b.endpoint, '1:7', psk)), false)
})

test('a client needs the private key of the member that it claims to be', async () => {
  const server = await Node.open(3)
  const first = new KeyPair()
  const second = new KeyPair()
  const announce = (index: number, { publicKey }: KeyPair): void =>
    server.channel.handleAnnouncement(members[index] as Member, { publicKey, endpoints: [server.endpoint] })
  const tryAs = (identity: string, keys: KeyPair, client = identity): Promise<boolean> =>
    authenticates(
      dial(server.endpoint, identity, keys.derivePsk(server.announcement.publicKey, client, '3:7') as Buffer),
    )

  announce(0, first)
  announce(1, second)

  // Member 2 poses as member 1 with a PSK for either identity, and member 1 poses as an unknown member.
  equal(
    [await tryAs('1:7', second), await tryAs('1:7', second, '2:7'), await tryAs('9:7', first)],
    [false, false, false],
  )
  equal(server.connected, [])
  is(await tryAs('1:7', first), true)
})

test("a member cannot hijack another member's connection by announcing its key and port", async () => {
  const client = new KeyPair()
  const server = await Node.open(3)

  server.channel.handleAnnouncement(members[0] as Member, {
    publicKey: client.publicKey,
    endpoints: [server.endpoint],
  })

  const pskForImpostor = client.derivePsk(server.announcement.publicKey, '1:7', '2:7') as Buffer
  is(await authenticates(dial(server.endpoint, '1:7', pskForImpostor)), false)
})

test('a server that presents a certificate instead of the PSK is rejected', async () => {
  const request = 'req -x509 -newkey ed25519 -nodes -subj /CN=localhost -keyout -'
  const pem = execFileSync('openssl', request.split(' '), { stdio: 'pipe' })
  const server = createServer({ key: pem, cert: pem })

  opened.push(server)
  await once(server.listen(0, '127.0.0.1'), 'listening')

  const { port } = server.address() as AddressInfo
  is(await authenticates(dial({ host: '127.0.0.1', port }, '1:7', randomBytes(32))), false)
})

test("a flood of silent connections is bounded, and does not evict another host's handshake", async () => {
  const a = await Node.open(1)
  const b = await Node.open(2)
  const bystander = connect(b.endpoint)
  await once(bystander, 'connect')

  const closeOrder: Socket[] = []
  const flood = Array.from({ length: 100 }, () => connect({ ...b.endpoint, localAddress: '127.0.0.2' }))
  for (const socket of [bystander, ...flood]) void waitForClose(socket).then(() => closeOrder.push(socket))
  // At most 64 handshakes may be pending, so 37 of the 101 connections must be closed.
  await waitUntil(() => closeOrder.length >= 37)

  // The bystander is the oldest connection. It would be the first to close if the server evicted by age
  // alone, or merely waited for the timeout.
  ok(closeOrder[0] !== bystander)

  await introduce(a, b)
})

test('invalid keys and announcements are ignored', async () => {
  const node = await Node.open(1)

  const lowOrder = Buffer.alloc(32).toString('base64url')
  for (const publicKey of ['', '?', lowOrder]) is(new KeyPair().derivePsk(publicKey, '1:7', '2:7'), undefined)

  const decode = (...endpoints: Endpoint[]) =>
    decodeFrame(encodeAnnouncement({ ...node.announcement, endpoints }))
  const endpoints = Array(8).fill({ host: 'fd00:1111:2222:3333:4444:5555:6666:7777', port: 65_535 })
  equal(decode(...endpoints), { ...node.announcement, type: 'announcement', endpoints })

  for (const endpoint of [
    { host: 'example.org', port: 1 },
    { host: '::1', port: 0 },
    { host: '::1', port: 65_536 },
  ]) {
    is(decode(endpoint), undefined)
  }
  // Sixteen endpoints exceed the 512 bytes that an announcement may have.
  is(decode(...endpoints, ...endpoints), undefined)
})

test('an announcement is repeated while a member has no connection', async () => {
  const node = await Node.open(1)
  await waitUntil(() => node.announcements.length === 2)
})

/** A socket whose peer reads nothing. */
function stuckSocket(): Socket {
  return Object.assign(new PassThrough({ transform() {} }), { setNoDelay() {} }) as unknown as Socket
}

test('the send queue is bounded in bytes and in messages', () => {
  // Each frame has a 4-byte header. The queue holds 16,384 messages, or about 5 MiB, which is just too little
  // for five of the largest frames.
  for (const [length, count] of [
    [messageBytesMax, 4],
    [1, 16_384],
  ] as const) {
    const connection = new Connection(stuckSocket(), messageBytesMax, () => {})
    const bytes = new Uint8Array(length)

    for (let i = 0; i < 2 * count; i++) connection.send(bytes)

    is(connection.socket.writableLength, count * (4 + length))
  }
})

test('frames may be split anywhere, and one that is too long closes the connection', () => {
  const received: string[] = []
  const { socket } = new Connection(new Socket(), 2, (bytes) => received.push(`${bytes}`))

  // Each frame starts with its length, a little-endian uint32. These are 'ab', a heartbeat (ffffffff), an
  // empty message and 'c'.
  for (const byte of Buffer.from('020000006162ffffffff000000000100000063', 'hex')) {
    socket.emit('data', Buffer.of(byte))
  }

  equal([received, socket.destroyed], [['ab', '', 'c'], false])

  // The message 'abc' exceeds this connection's limit of 2 bytes.
  socket.emit('data', Buffer.from('03000000616263', 'hex'))
  equal([received.length, socket.destroyed], [3, true])
})

test('a member retries the first link if the peer rejects it because of a late announcement', async () => {
  const dialed: number[] = []
  const endpoints: Endpoint[] = []

  for (const link of [0, 1]) {
    const server = createServer({}).on('connection', () => dialed.push(link))
    opened.push(server)
    await once(server.listen(0, '127.0.0.1'), 'listening')
    endpoints.push({ host: '127.0.0.1', port: (server.address() as AddressInfo).port })
  }

  const { channel } = await Node.open(1)
  channel.handleAnnouncement(members[1] as Member, { publicKey: new KeyPair().publicKey, endpoints })

  // A link that keeps failing is eventually abandoned.
  await waitUntil(() => dialed.includes(1))

  equal(dialed.slice(0, 4), [0, 0, 0, 0])
})

test.run()
