// Attacks every route in the OpenAPI document, and every method of etcd: without a token, many concurrently,
// without reading, and slowly. It also floods the node with frames of HTTP/2 and WebSocket. A well-behaved
// client must get its responses meanwhile. `npm run bench -- overload` shows how long it waits.

import { callMemoryMb, type Front, OverloadTest } from '@quorate/test-support/overload/overload'
import { waitUntil } from '@quorate/test-support/wait-until'
import { suite } from 'uvu'
import { equal, ok } from 'uvu/assert'

/** Heap of the idle node after a full garbage collection, as measured. */
const liveHeapMb = 90

/** `limitGarbage` lets the heap grow to 1.5 times its live data, which includes the calls. */
const heapGrowthMb = 1.5 * (liveHeapMb + callMemoryMb) - liveHeapMb

/** V8 collects dead buffers only after the memory outside the heap has grown by 64 MB. */
const bufferGrowthMb = callMemoryMb + 64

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
const roundsMin = { routes: 280, websocket: 280, gateway: 100, http2: 100, uploads: 3 }

export function sweepAttacks(front: Front): void {
  const test = suite(`sweep of attacks on ${front}`)

  test(`${front}: a node grows by less than ${growthMbMax[front]} MB, and keeps nothing once the attackers have gone`, async () => {
    await using overload = await OverloadTest.open()
    const rejectedReads: string[] = []
    let rounds = 0

    for await (const { title, name, attack } of overload.listRounds(front)) {
      rounds += 1
      const { growthMb, statuses } = await overload.run(attack).catch((error: Error) => {
        throw new Error(`${title}, ${name}: ${error.message}`, { cause: error })
      })

      ok(growthMb < growthMbMax[front], `${title}, ${name}: the node has grown by ${Math.round(growthMb)} MB`)

      if (name === 'unread' && /^(GET |POST \/(queries|watches))\//.test(title) && !statuses.has(200)) {
        rejectedReads.push(title)
      }
    }

    ok(rounds > roundsMin[front], `There were only ${rounds} attacks`)

    // The group has no CA at that time, and `quorate cluster` does not manage it.
    const expected =
      front === 'routes'
        ? [
            'GET /queries/cluster/tokens',
            'GET /tls/ca',
            'POST /queries/cluster/roster',
            'POST /queries/cluster/tokens',
          ]
        : []

    equal(
      rejectedReads.sort(),
      expected,
      'These reads have not reached the state. Add values for them to `adjustments`',
    )

    await waitUntil(async () => {
      const metrics = await overload.ask('GET', '/metrics')
      return ['call_memory_bytes', 'polls'].every((name) => metrics.includes(`\nquorate_${name} 0\n`))
    })
  })

  test.run()
}
