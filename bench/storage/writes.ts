// Measures the storage backend on its own, by making the writes that a replica would make. The command
// `writes IN_FLIGHT DURATION_MS` on stdin starts a measurement.
//
// Usage: writes.ts DATA_DIRECTORY

import type { Position, StorageRecord, StorageWrite } from '@quorate/core/ports'
import { beginning, chainAfter } from '@quorate/core/ports'
import { openStorage } from '@quorate/storage'
import { measureCalls } from '../support/callers.ts'
import { serveCommands } from '../support/line-program.ts'
import { sampleBytes } from '../support/sample-text.ts'

const storage = await openStorage({ path: process.argv[2] ?? '' })

const ballot = { number: 1, nodeid: 1, incarnation: 0 } as const

/** The metadata that a replica stores next to its log. Only `certain` and `commit` change between writes. */
const record: StorageRecord = {
  storeId: 1 as StorageRecord['storeId'],
  source: 1 as StorageRecord['source'],
  group: null,
  replacedAtMs: null,
  voters: { nodeids: [1, 2, 3], policy: 'majority' },
  promised: ballot,
  epoch: { ballot, participants: [] },
  blank: false,
  wallAheadMs: null,
  digest: null,
  certain: 0,
  commit: 0,
}

const payload = sampleBytes(100)
const retainedEntries = 10_000
let logEnd: Position = beginning

/** Appends one entry and updates the record. Every `retainedEntries` entries, it also trims the log. */
function appendEntry(): Promise<void> {
  logEnd = { index: logEnd.index + 1, chain: chainAfter(logEnd.chain, payload) }
  const { index, chain } = logEnd

  const request: StorageWrite = {
    owner: { group: 'bench', nodeid: 1, machine: 'bench' },
    record: { ...record, certain: index, commit: index },
    append: [{ body: { type: 'tick', timeMs: 0 }, payload, chain }],
    ...(index % retainedEntries === 0 && { forget: index - retainedEntries }),
  }

  return new Promise((resolve, reject) => {
    storage.write(request, (error) => (error === undefined ? resolve() : reject(error)))
  })
}

await serveCommands({
  writes: (inFlight = 1, durationMs = 1000) => measureCalls(appendEntry, inFlight, durationMs),
})
await storage.close()
