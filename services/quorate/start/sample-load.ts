// The light load of the playground: some keys, two workers that compete for a lock, and a few jobs. These are
// ordinary clients, which fail over when a node crashes.

import { randomInt } from 'node:crypto'
import { once } from 'node:events'
import { type ClientOptions, JobClient, LockClient, ServiceError, StoreClient } from '@quorate/client'
import { pause } from '@quorate/client/base'
import { findFirstError } from '@quorate/server/internal/command-line'

const rooms = ['kitchen', 'lab', 'office', 'cellar']

const jobs = {
  heartbeat: { every: '30s', command: 'date' },
  'disk-usage': { every: '5m', command: 'df -h .' },
  'nightly-report': { cron: '0 2 * * *', command: 'echo "All is well"' },
}

/** Runs until the signal fires. */
export async function runSampleLoad(
  urls: readonly string[],
  token: string,
  signal: AbortSignal,
): Promise<void> {
  const startingAt = (first: number): ClientOptions => ({
    urls: [...urls.slice(first), ...urls.slice(0, first)],
    token,
  })
  const store = new StoreClient(startingAt(0))
  const scheduler = new JobClient(startingAt(0))
  const workers = [1, 2].map((first) => new LockClient({ ...startingAt(first), warn: () => {} }))
  const closed = Promise.resolve(signal.aborted || once(signal, 'abort')).then(() =>
    Promise.all([store, scheduler, ...workers].map((client) => client.close({ signal }))),
  )
  const hosts = Array.from({ length: 200 }, (_, place) => ({
    key: `hosts/rack-${1 + (place % 4)}/web-${place + 1}`,
    value: JSON.stringify({
      address: `10.0.${place % 4}.${place + 1}`,
      port: 8080,
      weight: 10,
      zone: 'eu-1',
    }),
  }))
  let isFilled = false
  await Promise.all([
    closed,
    repeat(signal, async () => {
      if (!isFilled) {
        await store.putAll(hosts)
        for (const [name, spec] of Object.entries(jobs)) await scheduler.put(name, spec)
        isFilled = true
      }
      await store.put(`sensors/${rooms[randomInt(rooms.length)]}`, `${randomInt(18, 25)} °C`)
    }),
    ...workers.map((client, place) => repeat(signal, () => print(client, `worker-${place + 1}`, signal))),
  ])
}

async function print(client: LockClient, name: string, signal: AbortSignal): Promise<void> {
  await using session = await client.openSession({ application: name, ttlMs: 30_000 })
  while (!signal.aborted) {
    await using lock = await session.acquire('printer', { signal })
    await pause(4_000, { signal: AbortSignal.any([signal, lock.signal]) })
  }
}

/** The visitor may take the majority away, end a session, or set a limit. The load then tries again. */
async function repeat(signal: AbortSignal, work: () => Promise<void>): Promise<void> {
  for (; !signal.aborted; await pause(2_000, { signal })) {
    await work().catch((error) => {
      if (!(findFirstError(error) instanceof ServiceError) && !signal.aborted) throw error
    })
  }
}
