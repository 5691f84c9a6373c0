import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { isRingOf } from './cluster.ts'
import { createCorosyncConf, hardwareAddressOf, isQuorateAfterColdStart } from './corosync-files.ts'
import { completeChecksum, readTargetId } from './frame.ts'
import { completeImpairment } from './impairment.ts'
import { parseRingStatus } from './node.ts'
import { waitFor, within } from './wait.ts'

// Configuration and quorum

test('corosync.conf names every node, and votes that differ from 1', () => {
  const conf = createCorosyncConf([1, 2], { tokenMs: 500, quorum: { votes: { 2: 3 } } })

  assert.is(conf.get('nodelist.node.1.nodeid'), '2')
  assert.is(conf.get('nodelist.node.1.ring0_addr'), '10.0.0.2')
  assert.is(conf.get('nodelist.node.0.quorum_votes'), undefined)
  assert.is(conf.get('nodelist.node.1.quorum_votes'), '3')
})

test('the token timeout does not depend on the number of nodes', () => {
  const conf = createCorosyncConf([1, 2, 3], { tokenMs: 500 })
  assert.is(conf.get('totem.token'), '500')
  assert.is(conf.get('totem.token_coefficient'), '0')
})

test('corosync.conf has the given options of votequorum, and no others', () => {
  const conf = createCorosyncConf([1, 2], { tokenMs: 500, quorum: { twoNode: true, waitForAll: false } })

  assert.is(conf.get('quorum.two_node'), '1')
  assert.is(conf.get('quorum.wait_for_all'), '0')
  assert.is(conf.get('quorum.last_man_standing'), undefined)
})

test('after a cold start, nodes with a majority of the votes are quorate, and nodes with half are not', () => {
  assert.ok(isQuorateAfterColdStart([1, 2], [1, 2, 3]))
  assert.not(isQuorateAfterColdStart([1, 2], [1, 2, 3, 4]))
  assert.ok(isQuorateAfterColdStart([1], [1, 2, 3], { votes: { 1: 3 } }))
  assert.not(isQuorateAfterColdStart([1, 2, 3], [1, 2, 3], { expectedVotes: 7 }))
})

test('with two_node and without wait_for_all, one of two nodes is quorate', () => {
  assert.ok(isQuorateAfterColdStart([1], [1, 2], { twoNode: true, waitForAll: false }))

  // `two_node` turns on `wait_for_all` by default.
  assert.not(isQuorateAfterColdStart([1], [1, 2], { twoNode: true }))
})

// Relayed packets

const icmpProtocol = 1
const tcpProtocol = 6
const udpProtocol = 17
const moreFragmentsFlag = 0x2000

/** Builds a packet as the relay gets it, by default to node 2. `transport` is the inner UDP or TCP packet. */
function buildPacket(
  protocol: number,
  transport: Buffer,
  { to = hardwareAddressOf(2), fragment = 0 } = {},
): Buffer {
  const vxlan = Buffer.from('0800000000000500', 'hex')
  const ethernet = Buffer.from(`${to.replaceAll(':', '')}0200000000010800`, 'hex')

  // An IPv4 header from 10.0.0.1 to 10.0.0.2. Its length, fragment field and protocol are filled in below.
  const ip = Buffer.from('450000000000000040000000' + '0a0000010a000002', 'hex')

  ip.writeUInt16BE(20 + transport.length, 2)
  ip.writeUInt16BE(fragment, 6)
  ip[9] = protocol
  return Buffer.concat([vxlan, ethernet, ip, transport])
}

/** Verifies a checksum as a receiver does: the words of pseudo header and packet must add up to 0xffff. */
function receiverSum(protocol: number, transport: Buffer): number {
  const padded = Buffer.concat([transport, Buffer.alloc(transport.length % 2)])
  const pseudo = Buffer.from(`0a0000010a000002${protocol.toString(16).padStart(4, '0')}`, 'hex')
  const bytes = Buffer.concat([pseudo, padded])

  let total = transport.length
  for (let offset = 0; offset < bytes.length; offset += 2) total += bytes.readUInt16BE(offset)
  return total % 0xffff || 0xffff
}

/** The combined length of the VXLAN, Ethernet and IP headers. */
const transportOffset = 8 + 14 + 20

for (const payload of ['', 'x', 'even', 'Grüße']) {
  test(`a UDP packet gets a valid checksum: "${payload}"`, () => {
    const body = Buffer.from(payload)

    // The header has the two ports, the length, and a checksum that is not valid yet.
    const udp = Buffer.concat([
      Buffer.from('1f901b58', 'hex'),
      Buffer.from([0, 8 + body.length]),
      Buffer.from('1480', 'hex'),
      body,
    ])

    const frame = buildPacket(udpProtocol, udp)
    completeChecksum(frame)

    assert.is(receiverSum(udpProtocol, frame.subarray(transportOffset)), 0xffff)
  })
}

test('a TCP packet gets a valid checksum', () => {
  const tcp = Buffer.concat([Buffer.alloc(20, 7), Buffer.from('payload')])
  const frame = buildPacket(tcpProtocol, tcp)

  completeChecksum(frame)

  assert.is(receiverSum(tcpProtocol, frame.subarray(transportOffset)), 0xffff)
})

test('fragments, other protocols and truncated packets are not changed', () => {
  const udp = Buffer.from('1f901b5800081480', 'hex')
  for (const frame of [
    buildPacket(udpProtocol, udp, { fragment: moreFragmentsFlag }),
    buildPacket(icmpProtocol, udp),
    buildPacket(udpProtocol, udp).subarray(0, 44),
  ]) {
    const before = Buffer.from(frame)
    completeChecksum(frame)
    assert.equal(frame, before)
  }
})

test('the target of a frame is the node that has the destination address', () => {
  assert.is(readTargetId(buildPacket(udpProtocol, Buffer.alloc(8))), 2)
})

test('multicast frames, and frames to an address that nobody has, have no target', () => {
  assert.is(
    readTargetId(buildPacket(udpProtocol, Buffer.alloc(8), { to: hardwareAddressOf(255) })),
    undefined,
  )
  assert.is(readTargetId(buildPacket(udpProtocol, Buffer.alloc(8), { to: '33:33:00:00:00:02' })), undefined)
  assert.is(readTargetId(Buffer.alloc(10)), undefined)
})

test('fields that an impairment omits are 0', () => {
  assert.equal(completeImpairment({ delayMs: 5 }), { delayMs: 5, jitterMs: 0, lossRatio: 0 })
})

test('negative times and ratios above 1 are rejected', () => {
  assert.throws(() => completeImpairment({ delayMs: -1 }), /delayMs is -1/)
  assert.throws(() => completeImpairment({ jitterMs: Number.NaN }), /jitterMs is NaN/)
  assert.throws(() => completeImpairment({ lossRatio: 20 }), /lossRatio is 20/)
})

// Ring status

/** Output of corosync-quorumtool 3.1.7. */
const quorumtoolOutput = `Quorum information
------------------
Date:             Sat Nov 21 11:11:01 2026
Quorum provider:  corosync_votequorum
Nodes:            2
Node ID:          2
Ring ID:          1.2c
Quorate:          No

Votequorum information
----------------------
Expected votes:   5
Highest expected: 5
Total votes:      2
Quorum:           3 Activity blocked
Flags:            

Membership information
----------------------
    Nodeid      Votes Name
        10          1 10.0.0.10
         2          1 10.0.0.2 (local)
`

test('the ring status has the ring, its members in ascending order, and the quorum', () => {
  assert.equal(parseRingStatus(quorumtoolOutput), { ringId: '1.2c', members: [2, 10], quorate: false })
})

test('parseRingStatus returns undefined for an error message of corosync-quorumtool', () => {
  assert.is(parseRingStatus('Cannot initialize QUORUM service\n'), undefined)
})

const ring = { ringId: '1.2c', members: [1, 2], quorate: true }

test('nodes agree if they name the same ring with exactly the wanted members', () => {
  assert.ok(isRingOf([ring, ring], [2, 1]))
})

test('nodes do not agree if a ring id or a member differs, or a response is missing', () => {
  assert.not(isRingOf([ring, { ...ring, ringId: '1.30' }], [1, 2]))
  assert.not(isRingOf([ring, { ...ring, members: [1, 2, 3] }], [1, 2]))
  assert.not(isRingOf([ring, undefined], [1, 2]))
  assert.not(isRingOf([undefined, undefined], [1, 2]))
})

// Waiting

async function catchMessage(promise: Promise<unknown>): Promise<string> {
  return promise.then(
    () => 'no error',
    (error: Error) => error.message,
  )
}

test('`waitFor` returns the first value that is not undefined, even 0', async () => {
  const found = [undefined, undefined, 0]
  const look = (): number | undefined => found.shift()

  assert.is(await waitFor({ what: 'it', timeoutMs: 60_000, intervalMs: 1, look, seen: () => '' }), 0)
})

test('the error of `waitFor` says what was awaited, how long, and what was seen', async () => {
  const wait = { what: 'the moon', timeoutMs: 20, intervalMs: 5, look: () => undefined, seen: () => 'clouds' }
  assert.is(await catchMessage(waitFor(wait)), 'Waited 20 ms for the moon.\nclouds')
})

test('`waitFor` rejects if its `look` callback throws', async () => {
  const look = (): never => {
    throw new Error('blind')
  }
  assert.is(await catchMessage(waitFor({ what: 'it', timeoutMs: 60_000, look, seen: () => '' })), 'blind')
})

test('`within` rejects if the promise takes too long, and otherwise passes on its result or error', async () => {
  assert.is(await catchMessage(within(new Promise(() => {}), 'ever', 10)), 'Waited 10 ms for ever.')
  assert.is(await catchMessage(within(Promise.reject(new Error('own')), 'it')), 'own')
  assert.is(await within(Promise.resolve(1), 'it'), 1)
})

test.run()
