// The loads that a benchmark submits directly to a replica of the machine in machine.ts.

import type { Replica } from '@quorate/core'
import { type CallStats, measureCalls, repeatConcurrently } from '../callers.ts'
import { sampleText } from '../sample-text.ts'
import type { createMachine } from './machine.ts'

export type BenchmarkReplica = Replica<ReturnType<typeof createMachine>>

/** Brings an encoded `write` command to exactly 100 bytes. */
export const payload: string = sampleText(87)

const fillsInFlight = 4
const ballastStringLength = 1024
const ballastText = sampleText(ballastStringLength)
const stringsPerMegabyte = 1024
const seatsPerCommand = 1000

export function measureWrites(
  { submit }: BenchmarkReplica,
  callers: number,
  durationMs: number,
): Promise<CallStats> {
  return measureCalls(() => submit.write(payload), callers, durationMs)
}

/**
 * Commits one command at a time until another replica has joined and caught up. Returns the latencies, in
 * milliseconds, of the commands that completed after the join.
 */
export async function measureWritesDuringJoin(replica: BenchmarkReplica): Promise<number[]> {
  const initialMemberCount = replica.status.members.length
  const latenciesMs: number[] = []

  do {
    const sentMs = performance.now()
    await replica.submit.write(payload)

    const hasJoiner = replica.status.members.length > initialMemberCount
    if (hasJoiner) latenciesMs.push(performance.now() - sentMs)
  } while (replica.status.upToDate.length <= initialMemberCount)

  return latenciesMs
}

/** Grows the state by one megabyte per command, and returns the total megabytes of ballast. */
export async function addBallast(replica: BenchmarkReplica, megabytes: number): Promise<number> {
  await repeatConcurrently(megabytes, fillsInFlight, async (batch) => {
    const remaining = megabytes - 1 - batch
    const strings = Array.from({ length: stringsPerMegabyte }, (_, index) =>
      `${remaining}.${index}.`.padEnd(ballastStringLength, ballastText),
    )
    await replica.submit.fill(strings)
  })

  return replica.state.ballast.length
}

/** Writes `seats` entries into the state's table, and returns the size of the table. */
export async function addSeats({ submit }: BenchmarkReplica, seats: number): Promise<number> {
  const batches = Math.ceil(seats / seatsPerCommand)
  let tableSize = 0

  await repeatConcurrently(batches, fillsInFlight, async (batch) => {
    const from = batch * seatsPerCommand
    const count = Math.min(seatsPerCommand, seats - from)
    tableSize = Math.max(tableSize, await submit.seat({ from, count }))
  })

  return tableSize
}
