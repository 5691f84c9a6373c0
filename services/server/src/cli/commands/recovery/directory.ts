// The changes that `recover` and `reset` make to a data directory. This file is loaded on demand, because it
// pulls in all of `@quorate/core`.
//
// Without `isConfirmed`, each function checks everything that it can, and changes nothing.

import { resolve } from 'node:path'
import { type RecoverOptions, type Recovery, recover } from '@quorate/core'
import { planRecovery } from '@quorate/core/internal/tools'
import { openStorage, readStorage } from '@quorate/storage'
import { checkDirectoryForRoot, checkResettable, resetStorage } from '@quorate/storage/internal'

export async function recoverStorageAt(
  directory: string,
  options: RecoverOptions,
  isConfirmed: boolean,
): Promise<Recovery> {
  const path = resolveAsOwner(directory)

  // Read the directory first in any case, because opening a mistyped path would create it.
  const plan = await readPlan(path, options)
  if (!isConfirmed) return plan

  return recover(await openStorage({ path }), options)
}

async function readPlan(path: string, options: RecoverOptions): Promise<Recovery> {
  await using reader = await readStorage(path)
  return planRecovery(await reader.load(), options)
}

/** @returns the directory that now has the old data, or `null` if nothing was moved */
export async function resetStorageAt(directory: string, isConfirmed: boolean): Promise<string | null> {
  const path = resolveAsOwner(directory)

  checkResettable(path)
  return isConfirmed ? resetStorage(path) : null
}

/** @throws {QuorateError} `BadOption` if root would work in another user's directory */
function resolveAsOwner(directory: string): string {
  const path = resolve(directory)

  checkDirectoryForRoot(
    path,
    'Run this command as that user, for example with "runuser -u USER --". For an installed service, leave out --storage',
  )
  return path
}
