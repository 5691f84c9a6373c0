// The loads for a bench's replicas.

import type { Replica } from '@quorate/core'
import { inParallel, type Measured, measureCalls } from '../callers.ts'
import type { machineOf } from './machine.ts'

export type BenchReplica = Replica<ReturnType<typeof machineOf>>

/** A `write` with this text has 100 bytes in all. */
export const text: string = 'x'.repeat(87)

const fillsInFlight = 4
const kilobyte = 1024
const perMegabyte = 1024
const seatsInCommand = 1000

/** Keeps `inFlight` commands in flight. */
export function load({ submit }: BenchReplica, inFlight: number, milliseconds: number): Promise<Measured> {
  return measureCalls(() => submit.write(text), inFlight, milliseconds)
}

/**
 * Commits one command after the other. Returns the latencies in ms from a replica's join until it has caught
 * up.
 */
export async function loadDuringJoin(replica: BenchReplica): Promise<number[]> {
  const before = replica.status.members.length
  const latenciesMs: number[] = []
  do {
    const sentMs = performance.now()
    await replica.submit.write(text)
    if (replica.status.members.length > before) latenciesMs.push(performance.now() - sentMs)
  } while (replica.status.upToDate.length <= before)
  return latenciesMs
}

/** Adds ballast to the state, in commands of a megabyte each. */
export async function fill(replica: BenchReplica, megabytes: number): Promise<number> {
  let left = megabytes
  await inParallel(fillsInFlight, async () => {
    if (left-- <= 0) return false
    const strings = Array.from({ length: perMegabyte }, (_, place) =>
      `${left}.${place}.`.padEnd(kilobyte, 'x'),
    )
    await replica.submit.fill(strings)
    return true
  })
  return replica.state.ballast.length
}

/** Writes this many entries into the table of the state. Returns the size of the table. */
export async function seat({ submit }: BenchReplica, entries: number): Promise<number> {
  let from = 0
  let size = 0
  await inParallel(fillsInFlight, async () => {
    if (from >= entries) return false
    const count = Math.min(seatsInCommand, entries - from)
    from += count
    size = Math.max(size, await submit.seat({ from: from - count, count }))
    return true
  })
  return size
}
