// Writes to a storage without a replica. The argument is the storage's path. Each line
// `writes IN_FLIGHT MILLISECONDS` on standard input starts a measurement.

import type { Position, StorageRecord, StorageWrite } from '@quorate/core/ports'
import { beginning, chainAfter } from '@quorate/core/ports'
import { openStorage } from '@quorate/storage'
import { measureCalls } from '../support/callers.ts'
import { serveCommands } from '../support/line-program.ts'

const storage = await openStorage({ path: process.argv[2] ?? '' })
const ballot = { number: 1, nodeid: 1, incarnation: 0 } as const
const record: StorageRecord = {
  storeId: 1 as StorageRecord['storeId'],
  source: 1 as StorageRecord['source'],
  group: null,
  voters: { nodeids: [1, 2, 3], policy: 'majority' },
  promised: ballot,
  epoch: { ballot, participants: [] },
  blank: false,
  wallAheadMs: null,
  digest: null,
  certain: 0,
  commit: 0,
}
const payload = Buffer.alloc(100, 1)
const retained = 10_000
let end: Position = beginning

/** Writes an entry of 100 bytes together with the record, as a replica does. */
function write(): Promise<void> {
  end = { index: end.index + 1, chain: chainAfter(end.chain, payload) }
  const { index, chain } = end
  const each: StorageWrite = {
    owner: { group: 'bench', nodeid: 1, machine: 'bench' },
    record: { ...record, certain: index, commit: index },
    append: [{ body: { type: 'tick', timeMs: 0 }, payload, chain }],
    ...(index % retained === 0 && { forget: index - retained }),
  }
  return new Promise((resolve, reject) => {
    storage.write(each, (error) => (error === undefined ? resolve() : reject(error)))
  })
}

await serveCommands({
  writes: (inFlight = 1, milliseconds = 1000) => measureCalls(write, inFlight, milliseconds),
})
await storage.close()
