// Remembers which nodes an operator has removed from the voters, so that the autopilot does not add them
// back. The list is stored in the group's replicated metadata.

import type { Replica } from '@quorate/core'

const recordKey = 'voters/removed'

/** Returns the ids of the removed nodes, as this replica currently knows them. */
export function listRemoved({ metadata }: Pick<Replica, 'metadata'>): readonly number[] {
  return fromRecord(metadata.records.get(recordKey))
}

/**
 * Atomically replaces the list with the result of `update`, ignoring duplicates.
 *
 * @throws {QuorateError} if `replica.metadata.update` fails
 */
export async function updateRemoved(
  { metadata }: Pick<Replica, 'metadata'>,
  update: (removed: readonly number[]) => readonly number[],
  deadlineMs: number,
): Promise<void> {
  await metadata.update(recordKey, (record) => toRecord(update(fromRecord(record))), { deadlineMs })
}

function fromRecord(record: unknown): readonly number[] {
  return (record ?? []) as number[]
}

/** An empty list becomes `undefined`, which deletes the record. */
function toRecord(nodeids: readonly number[]): number[] | undefined {
  return nodeids.length === 0 ? undefined : [...new Set(nodeids)]
}
