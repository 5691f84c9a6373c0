// Attacks every route in the OpenAPI document and every etcd method with unauthenticated, concurrent, unread
// and slow requests, and floods the node with HTTP/2 and WebSocket frames. The attacks are grouped into
// *fronts*, by the interface that they target.
//
// The node's memory must stay bounded, and a well-behaved client must keep getting responses.
// `npm run bench -- overload` shows how long that client waits.

import { callMemoryMb, type Front, OverloadTest } from '@quorate/test-support/overload/overload'
import { waitUntil } from '@quorate/test-support/wait-until'
import { suite } from 'uvu'
import { equal, ok } from 'uvu/assert'

/** Heap of the idle node after a full garbage collection, as measured. */
const liveHeapMb = 90

/** `limitGarbage` lets a heap of this size grow to 1.5 times its live data, which includes the calls. */
const heapGrowthMb = 1.5 * (liveHeapMb + callMemoryMb) - liveHeapMb

/** Dead buffers wait for a minor collection, which V8 runs for every 64 MB of new ones. */
const bufferGrowthMb = callMemoryMb + 64

/** How much the node's memory may grow during a single attack. */
const growthMbMax = {
  routes: 200,
  websocket: 200,
  gateway: 200,
  // Unread watches fill the memory for calls with buffers, and floods of calls later fill it with objects.
  // These peaks add up, because malloc keeps the freed buffers' memory, and the heap cannot use it.
  http2: bufferGrowthMb + heapGrowthMb,
  // Node.js copies each byte that passes through HTTP/2, so uploads leave more garbage.
  uploads: 250,
}

/** Guards against a sweep that passes only because it found too little to attack. */
const roundsMin = { routes: 280, websocket: 280, gateway: 100, http2: 100, uploads: 3 }

/**
 * These reads always fail, because the group has no CA yet and is not managed by `quorate cluster`, and
 * because only the operator's socket checks a recovery.
 */
const unavailableReads = [
  'GET /queries/cluster/tokens',
  'GET /tls/ca',
  'POST /queries/admin/checkRecovery',
  'POST /queries/cluster/roster',
  'POST /queries/cluster/tokens',
]

const isReadRoute = (title: string): boolean => /^(GET |POST \/(queries|watches))\//.test(title)

interface SweepCoverage {
  /** Number of attacks that ran. */
  readonly rounds: number

  /**
   * Read routes that never succeeded in the `unread` attack, which therefore had no real response to leave
   * unread.
   */
  readonly rejectedReads: readonly string[]
}

/** Defines and runs the test for one front. */
export function sweepAttacks(front: Front): void {
  const test = suite(`sweep of attacks on ${front}`)

  test(`${front}: a node grows by less than ${growthMbMax[front]} MB, and keeps nothing once the attackers have gone`, async () => {
    await using overload = await OverloadTest.open()

    const { rounds, rejectedReads } = await assertSurvivesAttacks(overload, front)

    ok(rounds > roundsMin[front], `There were only ${rounds} attacks`)
    equal(
      rejectedReads,
      front === 'routes' ? unavailableReads : [],
      'These reads have not reached the state. Add values for them to `adjustments`',
    )
    await waitUntil(() => hasReleasedAllCalls(overload))
  })

  test.run()
}

/** Runs a front's attacks in turn, and fails at the first one that makes the node grow too much. */
async function assertSurvivesAttacks(overload: OverloadTest, front: Front): Promise<SweepCoverage> {
  const rejectedReads: string[] = []
  let rounds = 0

  for await (const { title, name, attack } of overload.listRounds(front)) {
    const label = `${title}, ${name}`
    const { growthMb, statuses } = await overload.run(attack).catch((error: Error) => {
      throw new Error(`${label}: ${error.message}`, { cause: error })
    })
    ok(growthMb < growthMbMax[front], `${label}: the node has grown by ${Math.round(growthMb)} MB`)

    rounds += 1
    if (name === 'unread' && isReadRoute(title) && !statuses.has(200)) rejectedReads.push(title)
  }

  return { rounds, rejectedReads: rejectedReads.sort() }
}

async function hasReleasedAllCalls(overload: OverloadTest): Promise<boolean> {
  const metrics = await overload.ask('GET', '/metrics')
  return ['call_memory_bytes', 'polls'].every((name) => metrics.includes(`\nquorate_${name} 0\n`))
}
