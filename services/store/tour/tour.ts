// The tour: requests that show what a replicated store can do when nodes fail, and what it then refuses to do.

import { createHash } from 'node:crypto'
import type { Tell } from './narrator.ts'
import { asJson, type Change, Visitor } from './visitor.ts'

export const nodes: readonly number[] = [1, 2, 3]

/** Three nodes, and the faults that the tour causes. */
export interface Stage {
  /** Splits and restores the network: nodes reach each other only within their component. */
  readonly network: {
    partition(components: readonly (readonly number[])[]): void | Promise<void>
    heal(): void | Promise<void>
  }
  /** Returns the URL of a node, which stays the same after a restart. */
  url(node: number): string
  /** Writes a key into the configuration map of one node. */
  configure(node: number, key: string, value: number): Promise<void>
  /** Kills a node and its daemon. It loses what it had in memory. */
  crash(node: number): Promise<void>
  restart(node: number): Promise<void>
  close(): Promise<void>
}

/**
 * Takes the tour; `signal` ends it early.
 *
 * @throws {Error} a node does not behave as expected within a minute; the message says what it does instead
 */
export async function takeTour(stage: Stage, tell: Tell, signal: AbortSignal): Promise<void> {
  const visitor = new Visitor(stage, tell, signal)
  await visitor.untilHealthy(nodes)
  for (const chapter of [commands, race, lease, setting, crash, join, partition, end]) await chapter(visitor)
}

async function commands(visitor: Visitor): Promise<void> {
  visitor.chapter(
    'Every replica accepts writes. A read on any of them sees each write that was confirmed on another:',
  )
  await visitor.ask(1, 'PUT /keys/app/colour', { value: 'blue' })
  await visitor.ask(2, 'PUT /keys/app/size', { value: '10' })
  await visitor.ask(3, 'POST /queries/store/list', asJson({ prefix: 'app/' }))
}

async function race(visitor: Visitor): Promise<void> {
  visitor.chapter(
    'Two clients change a key at the same time, on condition that nobody else has changed it. One wins:',
  )
  const { body } = await visitor.askQuietly(1, 'GET /keys/app/colour')
  const headers = { 'If-Match': `"${body.version}"` }
  await Promise.all([
    visitor.ask(2, 'PUT /keys/app/colour', { value: 'green', headers }),
    visitor.ask(3, 'PUT /keys/app/colour', { value: 'red', headers }),
  ])
}

async function lease(visitor: Visitor): Promise<void> {
  visitor.chapter(
    'Only one client can create a key. This key has a lease, and expires on all replicas at the same moment:',
  )
  const watched = visitor.watch(3, 'locks/')
  await watched.next()
  const create = { 'If-None-Match': '*' }
  await visitor.ask(1, 'PUT /keys/locks/backup?ttlMs=1000', { value: 'ann', headers: create })
  await visitor.ask(2, 'PUT /keys/locks/backup?ttlMs=1000', { value: 'bob', headers: create })
  await tellUntilDeleted(visitor, watched)
  await visitor.ask(2, 'PUT /keys/locks/backup', { value: 'bob', headers: create })
}

async function tellUntilDeleted(visitor: Visitor, watched: AsyncIterable<Change>): Promise<void> {
  for await (const { change, data } of watched) {
    if (change !== 'current') visitor.tell({ event: 'change', node: 3, change, data })
    if (change === 'delete') return
  }
}

async function setting(visitor: Visitor): Promise<void> {
  visitor.chapter(
    "A setting changes in CMAP, Corosync's configuration map, of node 3 alone. It takes effect on all nodes:",
  )
  const [key, value] = ['quorate.store.requestBytesMax', 100]
  const earlier = await Promise.all(nodes.map((node) => visitor.readTimeline(node)))
  visitor.note(`node 3  corosync-cmapctl -s ${key} u32 ${value}`)
  await visitor.stage.configure(3, key, value)
  for (const [place, node] of nodes.entries())
    await visitor.tellEvents(node, earlier[place] ?? [], 'settings')
  const { status, body } = await visitor.askQuietly(1, 'PUT /keys/app/motd', { value: 'x'.repeat(2 * value) })
  visitor.note(
    `node 1  PUT /keys/app/motd (${2 * value} bytes)\n          ${status} ${body.error?.code}: ${body.error?.message}`,
  )
  const changed = await visitor.readTimeline(3)
  await visitor.stage.configure(3, key, 1_572_864)
  await visitor.tellEvents(3, changed, 'settings')
}

/** Number of keys that are written while node 3 is down. */
const missedKeys = 200

async function crash(visitor: Visitor): Promise<void> {
  visitor.chapter('The host of node 3 crashes, and loses its state. The other two are a majority and go on:')
  await visitor.stage.crash(3)
  await visitor.untilHealthy([1, 2])
  for (let i = 1; i <= missedKeys; i++)
    await visitor.askQuietly(1 + (i % 2), `PUT /keys/jobs/${i}`, { value: `by node ${1 + (i % 2)}` })
  visitor.note(`nodes 1 and 2 have written ${missedKeys} keys meanwhile`)
}

async function join(visitor: Visitor): Promise<void> {
  visitor.chapter(
    'Node 3 returns with nothing. Corosync reports a new ring (a totem confchg), the nodes run a round, and a donor sends the state:',
  )
  const earlier = await visitor.readTimeline(1)
  await visitor.stage.restart(3)
  await visitor.untilHealthy([3])
  await visitor.tellEvents(1, earlier, 'ring', 'round', 'transfer')
  visitor.note('node 3 now answers from its own state:')
  await visitor.ask(3, `GET /keys/jobs/${missedKeys}?stale=true`)
}

async function partition(visitor: Visitor): Promise<void> {
  visitor.chapter(
    'The network splits. Node 1 is alone, and refuses requests rather than answer from an old state:',
  )
  await visitor.stage.network.partition([[1], [2, 3]])
  await visitor.untilUnhealthy(1)
  await visitor.untilHealthy([2, 3])
  await visitor.ask(2, 'PUT /keys/app/size', { value: '20' })
  await visitor.ask(1, 'PUT /keys/app/size', { value: '30' })
  await visitor.ask(1, 'GET /keys/app/size')
  visitor.note('a client can ask for the old state with stale=true:')
  await visitor.ask(1, 'GET /keys/app/size?stale=true')
  await visitor.stage.network.heal()
  await visitor.untilHealthy(nodes)
  visitor.note('the network is restored, and node 1 has caught up:')
  await visitor.ask(1, 'GET /keys/app/size')
}

/** Compares the contents of all nodes. Each read is linearizable, so the node first catches up. */
async function end(visitor: Visitor): Promise<void> {
  const answers = await Promise.all(
    nodes.map((node) => visitor.askQuietly(node, 'POST /queries/store/list', asJson({ limit: 1_000 }))),
  )
  const digests = answers.map(({ body }) =>
    createHash('sha256').update(JSON.stringify(body)).digest('hex').slice(0, 12),
  )
  visitor.tell({ event: 'end', revision: answers[0]?.body.result?.revision ?? 0, digests })
  if (new Set(digests).size > 1) process.exitCode = 1
}
