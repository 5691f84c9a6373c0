// Takes a backup, and reads the keys in it. The store's checker judges them as it judges a client's read.

import { rmSync } from 'node:fs'
import { downloadBackup } from '@quorate/client'
import type { StateOf } from '@quorate/core'
import { stateAtEnd } from '@quorate/core/internal/tools'
import { writeBackup } from '@quorate/storage'
import { openBackup } from '@quorate/storage/internal'
import { readKey } from '@quorate/store/internal'
import type { Services } from 'quorate'
import type { KeyValue, StoreResponse } from '../store/model.ts'

/** @throws {ServiceError} the node does not deliver the whole backup */
export async function takeBackup(url: string, file: string): Promise<void> {
  rmSync(file, { force: true })
  await writeBackup(file, downloadBackup({ urls: [url] }))
}

/**
 * Returns the answer that a group would give to a read of all keys, if it was restored from this backup.
 *
 * @throws {QuorateError} the backup is damaged
 */
export async function readBackup(file: string): Promise<StoreResponse> {
  // The other workloads do not need the whole server.
  const { service } = await import('quorate')
  const backup = await openBackup(file)
  const { state } = await stateAtEnd(service.machine, backup.stored).finally(() => backup.close())
  const { store } = state as StateOf<Services>
  const keys = [...store.keys].flatMap(([key]): KeyValue[] => {
    const found = readKey(store, key)
    if (found === undefined) return []
    const { value, createRevision, modRevision, version } = found
    return [{ key, value: Number(`${Buffer.from(value)}`), createRevision, modRevision, version }]
  })
  return { revision: store.revision, hasChanged: false, keys }
}
