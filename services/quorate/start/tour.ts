// The guided tour of the playground, which `npm start -- --once` prints. Visitors may cause faults between
// the steps, so each step first restores what it needs. An outcome stays on the page while the sample load
// continues, so it must not name a current index or digest.

import { addAbortListener } from 'node:events'
import { StoreClient } from '@quorate/client'
import { formatBytes } from '@quorate/client/internal'
import type { Playground, TourStep } from '@quorate/server/internal/playground'

async function put({ stage, signal }: Playground, key: string, value: string): Promise<void> {
  await using client = new StoreClient({ urls: [stage.url(1)], deadlineMs: 60_000 })
  using _ = addAbortListener(signal, () => void client.close())
  await client.put(key, value)
}

async function write(playground: Playground): Promise<string> {
  const applied = await playground.recover()
  const isWrite = ({ index, input }: { readonly index: number; readonly input: unknown }): boolean =>
    index > applied && JSON.stringify(input).includes('greeting')
  await put(playground, 'greeting', 'Hello')
  const entries = await playground.until('node 1 reports', ([first]) => first?.entries)
  const { index, chain } = entries.find(isWrite) ?? {}
  // The write can share its entry with another command, which the entry then shows instead.
  if (index === undefined) return write(playground)
  await playground.until('all nodes have committed the write', (reports) =>
    reports.every((each) => each?.entries.some((entry) => entry.isCommitted && entry.chain === chain)),
  )
  return `Node 1 received "put greeting = Hello". It was delivered to all three nodes as entry ${index}, and committed once a majority had it on disk.`
}

async function isolate(playground: Playground): Promise<string> {
  await playground.recover()
  await playground.act('isolate', 3)
  await playground.until('node 3 has lost its majority', ([, , third]) => !third?.isPrimary)
  for (const count of [1, 2, 3]) await put(playground, 'missed', `${count}`)
  await playground.until(
    'node 3 is behind',
    ([first, , third]) => (first?.applied ?? 0) > (third?.applied ?? 0),
  )
  return 'Nodes 1 and 2 are a majority and keep committing. Node 3 is alone, so it rejects writes and falls behind.'
}

async function wipe(playground: Playground): Promise<string> {
  await playground.act('crash', 3)
  for (const action of ['reconnect', 'restart'] as const) {
    for (const node of [1, 2]) await playground.act(action, node)
  }
  await playground.until(
    'nodes 1 and 2 are a majority',
    ([first, second]) => first?.isPrimary && second?.isPrimary,
  )
  await playground.act('wipe', 3)
  await put(playground, 'missed', 'everything')
  return 'Node 3 has lost its process and its disk, but nodes 1 and 2 still have all data and keep committing.'
}

async function restart(playground: Playground): Promise<string> {
  const isWiped = await playground.until('the nodes report', (_, { nodes }) => [
    nodes[2]?.process === 'wiped',
  ])
  if (!isWiped[0]) await wipe(playground)
  await playground.recover()
  return playground.until('node 3 has received the state', ([first, , third], { agreement }) => {
    const transfer = third?.events.findLast(({ kind }) => kind === 'transfer')
    const { donor, bytes } = transfer?.facts ?? {}
    return (
      agreement &&
      first?.events.some(({ message }) => message === transfer?.message) &&
      bytes !== undefined &&
      `Corosync announced node 3 (confchg), the nodes chose one log (round), and node ${donor} sent ${formatBytes(Number(bytes))} (transfer). All three digests are equal again.`
    )
  })
}

async function configure(playground: Playground): Promise<string> {
  await playground.recover()
  const key = 'quorate.locks.ttlMsMax'
  const before = await playground.until('node 2 reports', ([, second]) => second?.settings[key])
  const value = before === 500_000 ? 1_000_000 : 500_000
  await playground.setKey(2, key, value)
  await playground.until('all nodes use the new value', (reports) =>
    reports.every((each) => each?.settings[key] === value),
  )
  return `CMAP is Corosync's configuration on each host. ${key} changed on node 2 only, passed through the log, and is now ${value} on all three nodes.`
}

export const tour: readonly TourStep[] = [
  { title: 'Write a key', run: write },
  { title: 'Isolate node 3', run: isolate },
  { title: 'Crash and wipe it', run: wipe },
  { title: 'Bring it back', run: restart },
  { title: 'Change a CMAP key', run: configure },
]
