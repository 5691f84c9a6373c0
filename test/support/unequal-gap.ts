// Makes Corosync lose a message on only one of two nodes that stay together. A *gap* is a message that a node
// skips when its ring breaks (docs/internals/corosync.md).
//
// The token travels from node 1 to 2 to 3. A node normally frees a message after two tokens in a row have
// said that everybody has it, but `message_handler_orf_token` also counts a retransmitted token. Node 2
// therefore frees a message of node 1 before node 3 can ask for it. If node 1 then dies, nobody can supply
// that message.

import { CorosyncCluster } from '@quorate/testkit'
import { ok } from 'uvu/assert'
import { waitUntil } from './wait-until.ts'

/** Starts three nodes whose ring survives while a test holds back the token or a message. */
export function startGapCluster(): Promise<CorosyncCluster> {
  return CorosyncCluster.start({
    nodes: 3,
    tokenMs: 10_000,
    consensusMs: 3000,
    realtime: false,
    configure(conf) {
      conf
        .set('totem.token_retransmit', 100)
        .set('totem.hold', 50)
        .set('totem.fail_recv_const', 10_000_000)
        .set('totem.interface.0.linknumber', 0)
        .set('totem.interface.0.knet_ping_interval', 200)
        .set('totem.interface.0.knet_ping_timeout', 60_000)
    },
  })
}

interface LostMessage {
  /** Hands the message to the daemon of node 1. */
  send(): Promise<unknown>
  /** Resolves when node 2 has delivered the message. */
  waitForDelivery(): Promise<unknown>
}

/**
 * Lets nodes 1 and 2 deliver a message that node 3 never receives. Afterwards, all nodes can still send, but
 * node 3 delivers nothing until the caller kills the daemon of node 1.
 */
export async function loseAtNode3(cluster: CorosyncCluster, message: LostMessage): Promise<void> {
  // Stop the token just before node 1, so that the message waits for it.
  await cluster.block(3, 1)
  await waitForDuplicateToken(cluster, 3)
  await message.send()

  // Let the token advance to node 2, and no further.
  await cluster.block(1, 3)
  await cluster.block(2, 3)
  await cluster.unblock(3, 1)
  await message.waitForDelivery()
  await waitForDuplicateToken(cluster, 2)

  await cluster.unblock(2, 3)
}

/** A blocked ring can still bring a node one old token and one new token, so the third is a duplicate. */
const tokensUntilDuplicate = 3

async function waitForDuplicateToken(cluster: CorosyncCluster, nodeid: number): Promise<void> {
  const expected = (await countTokens(cluster, nodeid)) + tokensUntilDuplicate
  await waitUntil(async () => (await countTokens(cluster, nodeid)) >= expected)
}

async function countTokens(cluster: CorosyncCluster, nodeid: number): Promise<number> {
  const args = ['-m', 'stats', '-g', 'stats.srp.orf_token_rx']
  const { stdout, stderr } = await cluster.node(nodeid).exec('corosync-cmapctl', args)

  const count = /= (\d+)/.exec(stdout)?.[1]
  ok(count, stderr)
  return Number(count)
}
