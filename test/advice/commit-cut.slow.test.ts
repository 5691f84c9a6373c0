// Follows the advice of a replica that stops with `commit-cut` (R5.17). A correct coordinator does not choose
// a log below a participant's commit index (R6.2), so these tests falsify the INSTALL on its way to node 1.

import type { Transport } from '@quorate/core'
import type { TransportEvent } from '@quorate/core/ports'
import { test } from 'uvu'
import { match } from 'uvu/assert'
// biome-ignore lint/style/noRestrictedImports: the package does not export its wire format
import { decodeMessage, encodeMessage } from '../../packages/core/src/wire/message-bytes.ts'
import { waitUntil } from '../support/wait-until.ts'
import { Hosts } from './hosts.test-support.ts'

/** Rewrites an INSTALL so that its chosen log ends at index 1. Other events pass unchanged. */
function cutChosenLog(event: TransportEvent): TransportEvent {
  if (event.type !== 'message') return event

  const decoded = decodeMessage(event.bytes)
  if (!decoded.ok || decoded.message.type !== 'install') return event

  return { ...event, bytes: encodeMessage(decoded, { ...decoded.message, base: 1 }) }
}

/** Node 1 stops with the row `old`, while the other nodes also have the row `new`. */
async function provokeCommitCut(hosts: Hosts): Promise<void> {
  await hosts.start()
  await hosts.add('old')
  await hosts.stop([1])
  await hosts.add('new')

  const honest = hosts.network.node(1)
  const transport: Transport = {
    ...honest,
    join: (group, listener, direct) => honest.join(group, (event) => listener(cutChosenLog(event)), direct),
  }
  await hosts.start([1], { transport })

  const error = await waitUntil(() => hosts.replica(1).status.ended ?? undefined)
  match(error.message, /ends at index 1, but this replica has committed.*directory away.*restore that backup/)
}

test('the stopped replica is reset to keep the data of the group', async () => {
  await using hosts = new Hosts()
  await provokeCommitCut(hosts)

  await hosts.reset([1])

  await hosts.assertRows(['old', 'new'])
})

test('a restore keeps the data of the stopped replica', async () => {
  await using hosts = new Hosts()
  await provokeCommitCut(hosts)

  await hosts.stop()
  const file = await hosts.backUp(hosts.directory(1))
  hosts.moveAway()
  await hosts.restore(file)
  await hosts.start()

  await hosts.assertRows(['old'])
})

test.run()
