// The loads by which stores and lock services are compared.

import { setTimeout as sleep } from 'node:timers/promises'
import { inParallel, type Measured, measureCalls } from '../callers.ts'
import { eventually, timeoutMs } from '../eventually.ts'
import { quantile } from '../figures.ts'
import type { LockClient, StoreClient } from './client.ts'

/** Loads write and read one key. compare/go-client/etcd.go has the same constants. */
export const loadedKey = 'key'
export const loadedValue: string = 'x'.repeat(100)
/** The first keys of `putKeys` have this prefix. */
export const rangePrefix = 'small000'
export const rangeKeys = 1000
/** Value size for `fill`. Our store's limit is slightly higher. */
const filledBytes = 62_500
const fillsInFlight = 8
const probeIntervalMs = 5
/** Later probes follow at this share of the time so far. Otherwise, unanswered ones would swamp a slow system. */
const probeIntervalRatio = 0.005

/** Puts this many keys with small values, 64 at a time. */
export async function putKeys(client: StoreClient, count: number): Promise<void> {
  let left = count
  await inParallel(64, async () => {
    if (left <= 0) return false
    await client.put(`small${String(--left).padStart(6, '0')}`, loadedValue)
    return true
  })
}

const last = 'filled'

/** Writes this many megabytes, and then the key for which `untilUpToDate` looks. */
export async function fill(client: StoreClient, megabytes: number): Promise<void> {
  let left = (megabytes * 1e6) / filledBytes
  const value = 'x'.repeat(filledBytes)
  await inParallel(fillsInFlight, async () => {
    if (left-- <= 0) return false
    await client.put(`fill${Math.ceil(left)}`, value)
    return true
  })
  await client.put(last, String(megabytes))
}

/** Resolves when a node returns the last value that `fill` has written. */
export async function untilUpToDate(connect: () => StoreClient, megabytes: number): Promise<void> {
  await eventually('a node to be up to date', async () => {
    const client = connect()
    try {
      return (await client.get(last)) === String(megabytes) || undefined
    } finally {
      client.close()
    }
  })
}

/** Writes through each client in turn, and resolves when a write succeeds. The writes do not wait for each other. */
export async function untilRecovered(clients: readonly StoreClient[]): Promise<void> {
  const beginMs = performance.now()
  let isOver = false
  let cause: unknown
  for (let count = 0; !isOver; count++) {
    const elapsedMs = performance.now() - beginMs
    if (elapsedMs > timeoutMs) throw new Error(`No write succeeded within ${timeoutMs} ms`, { cause })
    const client = clients[count % clients.length] as StoreClient
    client.put('probe', String(count)).then(
      () => {
        isOver = true
      },
      (error) => {
        cause = error
      },
    )
    await sleep(Math.max(probeIntervalMs, probeIntervalRatio * elapsedMs))
  }
}

/** One caller acquires and releases a lock that nobody else wants. */
export function uncontended(client: LockClient, milliseconds: number): Promise<Measured> {
  return measureCalls(async () => (await client.acquire('alone'))(), 1, milliseconds)
}

/** Time after which a request has certainly reached the lock's queue. */
const queuedMs = 30

/** Returns the median time in µs from the call that releases a lock until the next client in the queue has it. */
export async function handOver(
  clients: readonly [LockClient, LockClient],
  milliseconds: number,
): Promise<number> {
  const eachUs: number[] = []
  const endMs = performance.now() + milliseconds
  let release = await clients[0].acquire('wanted')
  for (let turn = 1; turn === 1 || performance.now() < endMs; turn++) {
    const next = (clients[turn % 2] as LockClient)
      .acquire('wanted')
      .then((it) => [it, performance.now()] as const)
    await sleep(queuedMs)
    const beginMs = performance.now()
    const released = release()
    const [taken, takenMs] = await next
    await released
    eachUs.push((takenMs - beginMs) * 1000)
    release = taken
  }
  await release()
  return quantile(eachUs, 0.5)
}
