// Records and log entries with extreme values of every kind, to test whether a backend returns them
// unchanged.

import { noBallot } from '../model/ballot.ts'
import { chainAfter, type Entry, type EntryBody, type Position } from '../model/entry.ts'
import type { Incarnation, StoreId } from '../model/identity.ts'
import type { StorageOwner, StorageRecord } from '../ports/storage.ts'
import { encodeBody } from '../wire/entry-bytes.ts'

const incarnation = (2 ** 53 - 5) as Incarnation

/** An owner with the longest allowed group name and the highest node id. */
export const sampleOwner: StorageOwner = { group: 'g'.repeat(127), nodeid: 2 ** 32 - 1, machine: 'ä machine' }

/** The record of a new replica that has not met another one. */
export const emptyRecord: StorageRecord = {
  storeId: 1 as StoreId,
  group: null,
  voters: { nodeids: [1, 2, 3], policy: 'majority' },
  promised: noBallot,
  epoch: { ballot: noBallot, participants: [] },
  blank: true,
  certain: 0,
  commit: 0,
  wallAheadMs: null,
  source: 1 as StoreId,
  digest: null,
}

/** Returns a different record for each number. */
export function numberedRecord(number: number): StorageRecord {
  const ballot = { number, nodeid: 2 ** 32 - 1, incarnation }
  const process = { nodeid: 1, pid: 2 ** 32 - 1, incarnation }
  return {
    storeId: (2 ** 53 - 1) as StoreId,
    group: { random: 2 ** 53 - 2, generation: ballot, replaced: [] },
    voters: { nodeids: [1, 7, 2 ** 32 - 1], policy: 'votequorum' },
    promised: ballot,
    epoch: { ballot, participants: [{ ...process, role: 'voter', storeId: 3 as StoreId }] },
    blank: false,
    certain: 2 ** 50 + number,
    commit: 2 ** 40 + number,
    wallAheadMs: -number,
    source: 5 as StoreId,
    digest: { index: number, format: 1, digest: 2 ** 53 - 1, nodeVersion: 'v24.1.0' },
  }
}

/** Returns `count` log entries after `position`. Another `salt` gives other entries. */
export function entriesAfter(position: Position, count: number, salt = 0): Entry[] {
  const entries: Entry[] = []
  let { chain } = position
  for (let place = 1; place <= count; place++) {
    const body = bodyOf(position.index + place, salt)
    const payload = encodeBody(body)
    chain = chainAfter(chain, payload)
    entries.push({ body, payload, chain })
  }
  return entries
}

function bodyOf(index: number, salt: number): EntryBody {
  if (index % 2 === 1) return { type: 'tick', timeMs: 1000 + index + salt }
  const commands = Uint8Array.of(1, 2, 3, index, salt)
  return {
    type: 'commands',
    origin: incarnation,
    session: 1,
    first: index,
    count: 1,
    lowest: 1,
    timeMs: 5,
    commands,
  }
}
