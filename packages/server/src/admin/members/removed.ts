// The nodes that an operator has removed from the voters. No automatic change gives them a vote.

import type { Replica } from '@quorate/core'

const recordKey = 'voters/removed'

type Host = Pick<Replica, 'metadata'>

const readRecord = (record: unknown): readonly number[] => (record ?? []) as number[]

export const listRemoved = ({ metadata }: Host): readonly number[] =>
  readRecord(metadata.records.get(recordKey))

/** @throws {QuorateError} as `replica.metadata.update` */
export async function updateRemoved(
  { metadata }: Host,
  change: (removed: readonly number[]) => readonly number[],
  deadlineMs: number,
): Promise<void> {
  const changeRecord = (record: unknown): number[] | undefined => {
    const removed = [...new Set(change(readRecord(record)))]
    return removed.length === 0 ? undefined : removed
  }
  await metadata.update(recordKey, changeRecord, { deadlineMs })
}
