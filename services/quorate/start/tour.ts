// The playground's guided tour, which `npm start -- --once` prints. Each step acts on the nodes, waits for
// the effect, and returns its outcome: a short explanation for the visitor.
//
// Visitors may cause faults between steps, so each step first restores the state it needs. An outcome stays
// on the page while the sample load runs, so it must not mention a current index or digest.

import { addAbortListener } from 'node:events'
import { ServiceError, StoreClient } from '@quorate/client'
import { formatBytes } from '@quorate/client/internal'
import type { Playground, TourStep } from '@quorate/server/internal/playground'

export const tour: readonly TourStep[] = [
  { title: 'Write a key', run: writeKey },
  { title: 'Isolate node 3', run: isolateNode },
  { title: 'Crash and wipe it', run: wipeNode },
  { title: 'Bring it back', run: restartNode },
  { title: 'Change a CMAP key', run: changeSetting },
]

const writeDeadlineMs = 60_000

/** The last step alternates between two values, so that repeating it always changes the setting. */
const sampleSetting = { key: 'quorate.locks.ttlMsMax', value: 500_000, otherValue: 1_000_000 }

async function writeKey(playground: Playground): Promise<string> {
  const appliedBefore = await playground.recover()
  await put(playground, 'greeting', 'Hello')

  const entries = await playground.until('node 1 reports', ([node1]) => node1?.entries)
  const written = entries.find(
    ({ index, input }) => index > appliedBefore && JSON.stringify(input).includes('greeting'),
  )

  // The write may share its log entry with another command, which the entry then shows. If so, try again.
  if (written === undefined) return writeKey(playground)

  await playground.until('all nodes have committed the write', (reports) =>
    reports.every((report) =>
      report?.entries.some(({ isCommitted, chain }) => isCommitted && chain === written.chain),
    ),
  )

  return (
    `Node 1 received "put greeting = Hello". It was delivered to all three nodes as entry ${written.index}, ` +
    'and committed once a majority had it on disk.'
  )
}

async function isolateNode(playground: Playground): Promise<string> {
  await playground.recover()
  await playground.act('isolate', 3)
  await playground.until('node 3 has lost its majority', ([, , node3]) => !node3?.isPrimary)

  for (const value of ['1', '2', '3']) await put(playground, 'missed', value)
  await playground.until(
    'node 3 is behind',
    ([node1, , node3]) => (node1?.applied ?? 0) > (node3?.applied ?? 0),
  )

  if (!(await isRejectedByNode3(playground))) {
    return 'Node 3 was reconnected or crashed before it could reject a write. Isolate it, and try a write there.'
  }

  return (
    'Nodes 1 and 2 are a majority and keep committing. ' +
    'Node 3 is alone, so it falls behind, and has just rejected "put greeting = Goodbye".'
  )
}

/** Sends a write to node 3 only, and returns whether the node rejected it for lack of a majority. */
async function isRejectedByNode3({ stage, signal }: Playground): Promise<boolean> {
  const urls = [stage.url(3)]
  await using client = new StoreClient({ urls, deadlineMs: 0, responseTimeoutMs: writeDeadlineMs })
  using _abortListener = addAbortListener(signal, () => void client.close())

  try {
    await client.put('greeting', 'Goodbye')
    return false
  } catch (error) {
    if (!(error instanceof ServiceError) || signal.aborted) throw error
    return error.cause instanceof ServiceError && error.cause.code === 'no-quorum'
  }
}

async function wipeNode(playground: Playground): Promise<string> {
  await playground.act('crash', 3)

  // Repair the other two nodes first, because they are about to hold the only copies of the data.
  for (const node of [1, 2]) await playground.act('reconnect', node)
  for (const node of [1, 2]) await playground.act('restart', node)
  await playground.until(
    'nodes 1 and 2 are a majority',
    ([node1, node2]) => node1?.isPrimary && node2?.isPrimary,
  )

  await playground.act('wipe', 3)
  await put(playground, 'missed', 'everything')

  return 'Node 3 has lost its process and its disk, but nodes 1 and 2 still have all data and keep committing.'
}

async function restartNode(playground: Playground): Promise<string> {
  const [, , node3State] = await playground.until('the nodes report', (_reports, { nodes }) => nodes)
  if (node3State?.process !== 'wiped') await wipeNode(playground)

  await playground.recover()
  const { donor, bytes } = await waitForTransfer(playground)

  return (
    'Corosync announced node 3 (confchg), the nodes chose one log (round), ' +
    `and node ${donor} sent ${formatBytes(bytes)} (transfer). All three digests are equal again.`
  )
}

/** Waits until the nodes agree again, and node 1 has also recorded the state transfer to node 3. */
function waitForTransfer(playground: Playground): Promise<{ donor: unknown; bytes: number }> {
  return playground.until('node 3 has received the state', ([node1, , node3], { agreement }) => {
    const transfer = node3?.events.findLast(({ kind }) => kind === 'transfer')
    const isKnownToNode1 = node1?.events.some(({ message }) => message === transfer?.message)

    const { donor, bytes } = transfer?.facts ?? {}
    if (!agreement || !isKnownToNode1 || bytes === undefined) return null
    return { donor, bytes: Number(bytes) }
  })
}

async function changeSetting(playground: Playground): Promise<string> {
  await playground.recover()

  const { key, value, otherValue } = sampleSetting
  const oldValue = await playground.until('node 2 reports', ([, node2]) => node2?.settings[key])
  const newValue = oldValue === value ? otherValue : value

  await playground.setKey(2, key, newValue)
  await playground.until('all nodes use the new value', (reports) =>
    reports.every((report) => report?.settings[key] === newValue),
  )

  return (
    `CMAP is Corosync's configuration on each host. ${key} changed on node 2 only, ` +
    `passed through the log, and is now ${newValue} on all three nodes.`
  )
}

/** Writes a key through node 1. */
async function put({ stage, signal }: Playground, key: string, value: string): Promise<void> {
  await using client = new StoreClient({ urls: [stage.url(1)], deadlineMs: writeDeadlineMs })
  using _abortListener = addAbortListener(signal, () => void client.close())

  await client.put(key, value)
}
