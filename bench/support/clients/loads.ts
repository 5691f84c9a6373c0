// The data that the compared stores are loaded with, and the probes that detect when a store has recovered.
// Keep the keys and values in sync with compare/go-client/etcd.go and raft/peer/machine.go.

import { setTimeout as sleep } from 'node:timers/promises'
import { repeatConcurrently } from '../callers.ts'
import { eventuallyTrue, timeoutMs } from '../eventually.ts'
import { sampleText } from '../sample-text.ts'
import type { StoreClient } from './client.ts'

/** The single key that most loads write and read. */
export const hotKey = 'key'

export const smallValue: string = sampleText(100)

/** Matches the first `rangeKeys` of the keys that `putKeys` writes. */
export const rangePrefix = 'small000'
export const rangeKeys = 1000

/** `randomKey` chooses among this many of the keys that `putKeys` writes. */
const spreadKeys = 20_000

const smallPutsInFlight = 64
const largePutsInFlight = 8

/** Slightly below the maximum size of a value in Quorate's store. */
const largeValueBytes = 62_500

/** `fill` writes this key last, so a node that has it also has all the others. */
const fillMarkerKey = 'filled'

const probeIntervalMsMin = 5

/** The probe interval grows over time, because pending probes would otherwise swamp a slow system. */
const probeIntervalRatio = 0.005

function smallKey(index: number): string {
  return `small${String(index).padStart(6, '0')}`
}

export function randomKey(): string {
  return smallKey(Math.floor(Math.random() * spreadKeys))
}

/** Writes `count` keys with small values, in descending order. */
export async function putKeys(client: StoreClient, count: number): Promise<void> {
  await repeatConcurrently(count, smallPutsInFlight, async (index) => {
    await client.put(smallKey(count - 1 - index), smallValue)
  })
}

/** Writes `megabytes` of large values, followed by the marker that `untilUpToDate` waits for. */
export async function fill(client: StoreClient, megabytes: number): Promise<void> {
  const count = Math.ceil((megabytes * 1e6) / largeValueBytes)
  const value = sampleText(largeValueBytes)

  await repeatConcurrently(count, largePutsInFlight, async (index) => {
    await client.put(`fill${count - 1 - index}`, value)
  })
  await client.put(fillMarkerKey, String(megabytes))
}

/** Waits until a node returns the marker from a `fill` of this size. Each attempt uses a new connection. */
export async function untilUpToDate(connect: () => StoreClient, megabytes: number): Promise<void> {
  await eventuallyTrue('a node to be up to date', async () => {
    const client = connect()
    try {
      const marker = await client.get(fillMarkerKey)
      return marker === String(megabytes)
    } finally {
      client.close()
    }
  })
}

/** Sends a write through each client in turn, until one of the writes succeeds. */
export async function untilRecovered(clients: readonly StoreClient[]): Promise<void> {
  const startMs = performance.now()
  let hasRecovered = false
  let lastError: unknown

  for (let attempt = 0; !hasRecovered; attempt++) {
    const elapsedMs = performance.now() - startMs
    if (elapsedMs > timeoutMs) {
      throw new Error(`No write succeeded within ${timeoutMs} ms`, { cause: lastError })
    }

    // Not awaited, so that a write that hangs does not delay the next one.
    const client = clients[attempt % clients.length] as StoreClient
    client.put('probe', String(attempt)).then(
      () => {
        hasRecovered = true
      },
      (error) => {
        lastError = error
      },
    )

    await sleep(Math.max(probeIntervalMsMin, probeIntervalRatio * elapsedMs))
  }
}
