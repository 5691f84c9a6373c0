// Downloads a backup and reads the store's keys from it, so that the store's checker can verify the backup
// just as it verifies a client's read.

import { rmSync } from 'node:fs'
import { downloadBackup } from '@quorate/client'
import type { StateOf } from '@quorate/core'
import { stateAtEnd } from '@quorate/core/internal/tools'
import { openBackup, writeBackup } from '@quorate/storage'
import { readKey, unpackValue } from '@quorate/store/internal'
import type { Services } from 'quorate'
import type { KeyValue, StoreResponse } from '../store/model.ts'

/** @throws {ServiceError} if the node does not deliver the whole backup */
export async function saveBackup(url: string, file: string): Promise<void> {
  rmSync(file, { force: true })
  await writeBackup(file, downloadBackup({ urls: [url] }))
}

/**
 * Returns the response that a group restored from this backup would give to a read of all keys.
 *
 * @throws {QuorateError} if the backup is damaged
 */
export async function readBackup(file: string): Promise<StoreResponse> {
  // Imported lazily, because the other workloads do not need the whole server.
  const { service } = await import('quorate')

  const backup = await openBackup(file)
  const { state } = await stateAtEnd(service.machine, backup.stored).finally(() => backup.close())
  const { store } = state as StateOf<Services>

  const keys: KeyValue[] = []
  for (const [key] of store.keys) {
    const entry = readKey(store, key)
    if (entry === undefined) continue

    const { createRevision, modRevision, version } = entry
    const value = Number(Buffer.from(unpackValue(entry.value)).toString())
    keys.push({ key, value, createRevision, modRevision, version })
  }

  return { revision: store.revision, hasChanged: false, keys }
}
