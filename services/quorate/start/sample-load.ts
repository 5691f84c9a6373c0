// Puts a light load on the playground, so that there is something to watch: some keys, a few jobs, and two
// workers that compete for a lock. The load comes from ordinary clients, which fail over when a node crashes.

import { randomInt } from 'node:crypto'
import { once } from 'node:events'
import { JobClient, LockClient, ServiceError, StoreClient } from '@quorate/client'
import { pause } from '@quorate/client/base'
import { findFirstError } from '@quorate/server/internal/command-line'

const hostCount = 200
const rackCount = 4
const rooms = ['kitchen', 'lab', 'office', 'cellar']
const temperatureRange = { from: 18, below: 25 }

const sampleJobs = {
  heartbeat: { every: '30s', command: 'date' },
  'disk-usage': { every: '5m', command: 'df -h .' },
  'nightly-report': { cron: '0 2 * * *', command: 'echo "All is well"' },
}

const repeatDelayMs = 2_000
const sessionTtlMs = 30_000
const lockHoldMs = 4_000

/** Runs the load until the signal fires. */
export async function runSampleLoad(
  urls: readonly string[],
  token: string,
  signal: AbortSignal,
): Promise<void> {
  // A client tries its URLs in order, so rotating them spreads the clients across the nodes.
  const store = new StoreClient({ urls: [...urls], token })
  const scheduler = new JobClient({ urls: [...urls], token })
  const workers = [1, 2].map(
    (offset) => new LockClient({ urls: rotate(urls, offset), token, warn: () => {} }),
  )

  async function closeOnAbort(): Promise<void> {
    if (!signal.aborted) await once(signal, 'abort')
    await Promise.all([store, scheduler, ...workers].map((client) => client.close({ signal })))
  }

  await Promise.all([
    runWriter(store, scheduler, signal),
    ...workers.map((client, index) => runWorker(client, `worker-${index + 1}`, signal)),
    closeOnAbort(),
  ])
}

function rotate(urls: readonly string[], offset: number): string[] {
  return [...urls.slice(offset), ...urls.slice(0, offset)]
}

/** Creates the sample keys and jobs, and then keeps writing sensor readings. */
function runWriter(store: StoreClient, scheduler: JobClient, signal: AbortSignal): Promise<void> {
  const hosts = Array.from({ length: hostCount }, (_, index) => createHostEntry(index))
  let isSeeded = false

  return repeatUntilAborted(signal, async () => {
    // Seeding happens inside the loop, so that it is retried like any other write.
    if (!isSeeded) {
      await store.putAll(hosts)
      for (const [name, spec] of Object.entries(sampleJobs)) await scheduler.put(name, spec)
      isSeeded = true
    }

    const room = rooms[randomInt(rooms.length)]
    const temperature = randomInt(temperatureRange.from, temperatureRange.below)
    await store.put(`sensors/${room}`, `${temperature} °C`)
  })
}

function createHostEntry(index: number): { key: string; value: string } {
  const rackIndex = index % rackCount
  const hostNumber = index + 1
  const host = { address: `10.0.${rackIndex}.${hostNumber}`, port: 8080, weight: 10, zone: 'eu-1' }

  return { key: `hosts/rack-${rackIndex + 1}/web-${hostNumber}`, value: JSON.stringify(host) }
}

/** Takes turns with the other worker at holding the lock `printer`. */
function runWorker(client: LockClient, name: string, signal: AbortSignal): Promise<void> {
  return repeatUntilAborted(signal, async () => {
    await using session = await client.openSession({ application: name, ttlMs: sessionTtlMs })

    while (!signal.aborted) {
      await using lock = await session.acquire('printer', { signal })
      await pause(lockHoldMs, { signal: AbortSignal.any([signal, lock.signal]) })
    }
  })
}

async function repeatUntilAborted(signal: AbortSignal, work: () => Promise<void>): Promise<void> {
  while (!signal.aborted) {
    await work().catch((error) => {
      // Service errors are expected, since the visitor may take away the majority, close a session or set a
      // limit.
      const isExpected = findFirstError(error) instanceof ServiceError || signal.aborted
      if (!isExpected) throw error
    })

    await pause(repeatDelayMs, { signal })
  }
}
