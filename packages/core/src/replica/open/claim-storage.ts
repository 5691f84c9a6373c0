// Makes sure that each `Storage` object has only one user, which is a replica or a call of `recover`.

import { badOption } from '../../errors.ts'
import type { Storage } from '../../ports/storage.ts'

/** Their users will close these objects, so they can never be used again. */
const claimed = new WeakSet<object>()

/**
 * @param caller the public function that received the storage
 * @throws {QuorateError} `BadOption` if the storage was claimed before
 */
export function claimStorage(storage: Storage | undefined, caller: string): void {
  if (typeof storage !== 'object' || storage === null) return

  if (claimed.has(storage)) {
    badOption(
      `${caller}: this storage was already given to a replica or to recover, which uses it or has closed it. ` +
        'Open a new storage for each call',
    )
  }
  claimed.add(storage)
}

/**
 * Closes a storage unless a replica has claimed it. A function that takes a storage for `openReplica` needs this
 * if it fails before that call.
 */
export async function closeUnclaimed(storage: Storage | undefined): Promise<void> {
  // Callers without TypeScript may pass something that is not a `Storage`.
  if (typeof storage?.close !== 'function' || claimed.has(storage)) return

  claimed.add(storage)
  await storage.close()
}
