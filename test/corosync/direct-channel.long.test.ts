// The direct channel of the CPG transport on real daemons. Link 0 has IPv4 addresses, and link 1 has host
// names that resolve to IPv6. packages/cpg-transport/src/direct has the tests of authentication and framing.

import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import type { Member } from '@quorate/core'
import type { DirectEvent, TransportEvent } from '@quorate/core/ports'
import { CorosyncCluster } from '@quorate/testkit'
import * as assert from 'uvu/assert'
import { clusterTest, longTokenMs } from '../support/cluster-test.ts'
import { Remote } from '../support/remote.ts'

type Event = TransportEvent | DirectEvent

const test = clusterTest('direct channel on corosync')
const ids = [1, 2, 3]
const directPort = 5405

let cluster: CorosyncCluster
let started: Remote<Event>[] = []

async function shell(nodeid: number, script: string): Promise<string> {
  const { code, stdout, stderr } = await cluster.node(nodeid).exec('sh', ['-ec', script])
  assert.is(code, 0, stderr)
  return stdout.trim()
}

const listeningAddresses = async (nodeid: number): Promise<string[]> =>
  (await shell(nodeid, "ss -Hltn | awk '{ print $4 }' | sort")).split('\n').filter(Boolean)

async function join(nodeid: number, port = 0, hasDirectListener = true): Promise<Remote<Event>> {
  const remote = await Remote.start<Event>(cluster.node(nodeid), 'transport')
  started.push(remote)
  await remote.call('join', 'direct', { directPort: port }, hasDirectListener)
  return remote
}

const ofType = <Type extends Event['type']>({ events }: Remote<Event>, type: Type) =>
  events.filter((event): event is Extract<Event, { type: Type }> => event.type === type)
const peersOf = (remote: Remote<Event>): readonly Member[] =>
  ofType(remote, 'connections').at(-1)?.members ?? []

function waitForPeers(remote: Remote<Event>, count: number): Promise<void> {
  return remote.waitFor(`${count} connections`, () => peersOf(remote).length === count)
}

/** Sends until a message arrives, because a connection that has just broken loses messages. */
async function deliver(from: Remote<Event>, to: Remote<Event>, length = 100): Promise<void> {
  const bytes = randomBytes(length)
  const arrived = () => ofType(to, 'direct').find((event) => bytes.equals(event.bytes))
  const calls: Promise<unknown>[] = []
  const send = (): void => {
    const peer = peersOf(from).find(({ pid }) => pid === to.pid)
    if (peer !== undefined) calls.push(from.call('sendTo', peer, bytes))
  }

  const timer = setInterval(send, 500)
  send()
  await to.waitFor('a direct message', () => arrived() !== undefined).finally(() => clearInterval(timer))
  await Promise.all(calls)

  assert.is(arrived()?.from.pid, from.pid)
}

async function joinPair(port = 0): Promise<[Remote<Event>, Remote<Event>]> {
  const pair = await Promise.all([join(1, port), join(2, port)])
  for (const remote of pair) await waitForPeers(remote, 1)
  return pair
}

test.before(async () => {
  cluster = await CorosyncCluster.start({
    nodes: 3,
    daemons: [],
    tokenMs: longTokenMs,
    realtime: false,
    configure: (conf) => {
      for (const id of ids) conf.set(`nodelist.node.${id - 1}.ring1_addr`, `second${id}`)
    },
  })

  for (const node of cluster.nodes) {
    writeFileSync(node.path('/run/hosts'), ids.map((id) => `fd00::${id} second${id}\n`).join(''))

    await shell(
      node.id,
      `mount --bind /run/hosts /etc/hosts
      echo 0 >/proc/sys/net/ipv6/conf/eth0/disable_ipv6
      ip address add fd00::${node.id}/64 dev eth0 nodad`,
    )

    await node.daemon.start()
  }

  await cluster.waitForRing(ids)
})

test.after.each(async () => {
  await Promise.all(started.map((remote) => remote.kill()))
  started = []
})

test.after(() => cluster.close())

test('members listen only on their links, and exchange messages over one connection', async () => {
  const [a, b] = await joinPair(directPort)

  await deliver(a, b, 3_000_000)
  await deliver(b, a)
  assert.equal((await listeningAddresses(2)).sort(), ['10.0.0.2:5405', '[fd00::2]:5405'])
  assert.is(await shell(2, 'ss -Htn state established | wc -l'), '1')
  assert.equal([ofType(a, 'message'), a.stderr], [[], ''])

  await b.call('close')
  assert.equal(await listeningAddresses(2), [])

  await waitForPeers(a, 0)
})

test('a member without a listener opens no port, and does not see announcements', async () => {
  const plain = await join(3, directPort, false)
  const [a] = await joinPair()

  await a.call('send', [Buffer.from('after the announcements')])
  await plain.waitFor('the message', () => ofType(plain, 'message').length > 0)

  // It received only that message, printed no warning, and listens on no address.
  assert.equal([ofType(plain, 'message').length, plain.stderr, await listeningAddresses(3)], [1, '', []])
})

test('a member whose port is in use warns, joins, and dials the others', async () => {
  const [a, b] = await joinPair(directPort)
  const late = await join(2, directPort)

  await waitForPeers(late, 2)
  await deliver(a, late)
  await deliver(late, b)

  assert.match(late.stderr, /QUORATE_DIRECT_PORT.*EADDRINUSE/)
})

test('a connection survives a ring change, and works while the ring is stalled', async () => {
  const [a, b] = await joinPair()
  const portsBefore = await shell(2, "ss -Htn state established | awk '{ print $4 }'")

  await cluster.node(3).daemon.stop()
  await a.waitFor('a ring of two', () => ofType(a, 'view').at(-1)?.nodeids.length === 2)

  for (const id of [1, 2]) await cluster.node(id).daemon.kill('SIGSTOP')
  await deliver(a, b)
  await deliver(b, a)

  assert.is(await shell(2, "ss -Htn state established | awk '{ print $4 }'"), portsBefore)

  for (const id of [1, 2]) await cluster.node(id).daemon.kill('SIGCONT')
  await cluster.node(3).daemon.start()
  await cluster.waitForRing(ids)
})

test('connections close with the membership, and return after a restart of the daemon', async () => {
  const [a, b] = await joinPair(directPort)

  await cluster.node(2).daemon.kill()
  await b.waitFor('down', () => ofType(b, 'down').length > 0)
  assert.equal([peersOf(b), await listeningAddresses(2)], [[], []])

  await cluster.node(2).daemon.start()
  await deliver(a, b)
  await deliver(b, a)
  assert.is(b.stderr, '')

  await cluster.waitForRing(ids)
})

test('if link 0 becomes a black hole, the connection moves to link 1', async () => {
  const [a, b] = await joinPair()

  await cluster.impair({ traffic: 'direct', lossRatio: 1 })
  await deliver(a, b)

  assert.match(await shell(1, 'ss -Htn state established'), '[fd00::2]')

  await cluster.unimpair(ids, 'direct')
})

test('the channel can be blocked, delayed and cut while the ring works', async () => {
  // Injected faults affect only link 0.
  await shell(1, 'ip -6 rule add ipproto tcp prohibit')
  await cluster.impair({ traffic: 'direct', lossRatio: 1 })
  const [a, b] = await Promise.all([join(1, directPort), join(2, directPort)])

  const sendThroughRing = async (): Promise<void> => {
    const before = ofType(b, 'message').length
    await a.call('send', [Buffer.from('through the ring')])
    await b.waitFor('a message', () => ofType(b, 'message').length > before)
  }
  await sendThroughRing()
  assert.equal([peersOf(a), peersOf(b)], [[], []])

  await cluster.impair({ traffic: 'direct', delayMs: 200 })
  await deliver(a, b)
  const startMs = performance.now()
  await deliver(b, a)
  assert.ok(performance.now() - startMs > 190)

  await cluster.impair({ traffic: 'direct', lossRatio: 1, from: [1] })
  for (const remote of [a, b]) await waitForPeers(remote, 0)
  await sendThroughRing()

  await cluster.unimpair(ids, 'direct')
  await cluster.impair({ delayMs: 2, jitterMs: 2, lossRatio: 0.01 })
  await deliver(a, b, 300_000)

  await cluster.unimpair()
  await shell(1, 'ip -6 rule del ipproto tcp prohibit')
})

test('members connect again after a partition', async () => {
  const [a, b] = await joinPair()

  // A `prohibit` route would not partition the daemon, but hang it (docs/operate/incidents.md).
  await shell(1, 'ip -6 route add blackhole fd00::/120')
  await cluster.partition([[1], [2, 3]])
  for (const remote of [a, b]) {
    await remote.waitFor('a view alone', () => ofType(remote, 'view').at(-1)?.members.length === 1)
  }

  await shell(1, 'ip -6 route del blackhole fd00::/120')
  await cluster.heal()
  await deliver(a, b)
  await cluster.waitForRing(ids)
})

test('unknown peers that send garbage, nothing or a slow handshake get no data, and are disconnected', async () => {
  const [a, b] = await joinPair(directPort)
  // The hex bytes start a TLS ClientHello of 16 KiB, whose body then trickles in. The script exits once all
  // three connections are closed.
  const script = `
    const open = () => net.connect(${directPort}, '10.0.0.2').on('error', () => {}).on('data', (data) => {
      if (data[0] !== 21) process.exitCode = 1 // anything but a TLS alert
    })
    open().write('GET / HTTP/1.1\\r\\n\\r\\n')
    open()
    const slow = open()
    slow.write(Buffer.from('1603013fff01003ffb', 'hex'))
    setInterval(() => slow.write('x'), 500).unref()`

  const intruder = cluster.node(3).spawn(process.execPath, ['-e', script])
  assert.equal(await once(intruder, 'exit'), [0, null])

  await deliver(a, b)
  assert.is(b.stderr, '')
})

test('the connection uses the link with the highest priority', async () => {
  cluster.configure((conf) => conf.set('totem.interface.1.knet_link_priority', 5))
  await cluster.node(1).reload()
  await joinPair()

  assert.match(await shell(1, 'ss -Htn state established'), '[fd00::2]')
})

test.run()
