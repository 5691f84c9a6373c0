// The loads by which stores are compared.

import { setTimeout as sleep } from 'node:timers/promises'
import { inParallel } from '../callers.ts'
import { eventually, timeoutMs } from '../eventually.ts'
import type { StoreClient } from './client.ts'

/** Loads write and read one key. compare/go-client/etcd.go has the same constants. */
export const loadedKey = 'key'
export const loadedValue: string = 'x'.repeat(100)
/** The first keys of `putKeys` have this prefix. */
export const rangePrefix = 'small000'
export const rangeKeys = 1000
/** Puts over many keys choose among this many of the keys of `putKeys`. */
const spreadKeys = 20_000
/** Value size for `fill`. Our store's limit is slightly higher. */
const filledBytes = 62_500
const fillsInFlight = 8
const probeIntervalMs = 5
/**
 * Later probes follow at this share of the time so far. Otherwise, unanswered ones would swamp a slow system.
 */
const probeIntervalRatio = 0.005

const smallKey = (number: number): string => `small${String(number).padStart(6, '0')}`

export const randomKey = (): string => smallKey(Math.floor(Math.random() * spreadKeys))

/** Puts this many keys with small values, 64 at a time. */
export async function putKeys(client: StoreClient, count: number): Promise<void> {
  let left = count
  await inParallel(64, async () => {
    if (left <= 0) return false
    await client.put(smallKey(--left), loadedValue)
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

/**
 * Writes through each client in turn, and resolves when a write succeeds. The writes do not wait for each
 * other.
 */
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
