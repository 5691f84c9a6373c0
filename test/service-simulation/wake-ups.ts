// Detects lost wake-ups. A node re-evaluates a watch when a command changes data that the watch has read, so
// a gap in that tracking leaves the client with a stale result.

import { strict as assert } from 'node:assert'
import { isDeepStrictEqual } from 'node:util'
import { connect, type Live } from '@quorate/client'
import type { ServiceCluster } from '@quorate/testkit/internal/simulation'
import {
  type BoardState,
  createToken,
  evaluate,
  pickEdits,
  pickOrg,
  pickWatch,
  toComparable,
  type WatchCall,
  watchNames,
} from './board.ts'
import { describeResult, formatValue } from './board-reader.ts'
import type { Simulated, SimulatedReplica } from './service.ts'

/**
 * A node must send a change within this time. It is shorter than the interval of heartbeats, which could hide
 * a lost wake-up.
 */
const wakeUpTimeoutMs = 250

const commandsPerSync = 10

interface Subscription {
  readonly watch: WatchCall
  readonly live: Live<unknown>
  readonly unsubscribe: () => void
}

/** Opens the board's watches on a healthy cluster, and checks that they reflect each command immediately. */
export async function checkWakeUps(cluster: ServiceCluster, commandCount: number): Promise<void> {
  const { random } = cluster
  const nodeid = random.pick(cluster.nodes)
  const org = pickOrg(random)
  await using user = connect<Simulated>(cluster.urls('direct', nodeid), { token: createToken(org) })

  const subscriptions = watchNames.map((name): Subscription => {
    const watch = pickWatch(random, name)
    const live = user.part('board').live[name](watch.input)
    return { watch, live, unsubscribe: live.subscribe(() => {}) }
  })

  const isStale = ({ watch, live }: Subscription): boolean => {
    const { board } = cluster.service(nodeid).replica.state as { board: BoardState }
    return !isDeepStrictEqual(toComparable(live.getSnapshot().value), evaluate(watch, board, org))
  }

  for (let submitted = 0; submitted < commandCount; submitted++) {
    // `sync` reopens the streams, which tests that a resumed stream also tracks its reads.
    if (submitted % commandsPerSync === 0) await user.sync()

    const edits = pickEdits(random)
    await cluster.callNode(nodeid, ({ replica }) =>
      (replica as SimulatedReplica).part('board').submit.edit(edits),
    )

    await cluster
      .until('all watches wake up', () => !subscriptions.some(isStale), wakeUpTimeoutMs)
      .catch(() => {
        const staleResults = subscriptions.filter(isStale).map(describeSubscription)
        assert.fail(`${staleResults.join('. ')}, although its node has applied ${formatValue(edits)}`)
      })
  }

  for (const { unsubscribe } of subscriptions) unsubscribe()
}

function describeSubscription({ watch, live }: Subscription): string {
  return describeResult(watch, live.getSnapshot().value)
}
