// Tracks how long Corosync takes to exclude a failed node from the ring. This is the sum of two timeouts:
// Corosync first waits for the lost token, and then for consensus on the new membership.

import { Cmap } from '@quorate/cmap-config'
import { checkListener, type FailureDetection } from '@quorate/core/ports'

const totemPrefix = 'runtime.config.totem.'
const timeoutKeys = [`${totemPrefix}token`, `${totemPrefix}consensus`]

/**
 * Reads the timeouts, and keeps them up to date across reloads of corosync.conf and restarts of the daemon.
 *
 * @param onChange called whenever the timeouts may have changed
 */
export async function trackFailureDetection(onChange: () => void): Promise<FailureDetection> {
  checkListener('The listener of trackFailureDetection', onChange)

  const timeoutsMs = new Map<string, number>()
  const recordTimeout = (key: string, value: unknown): void => {
    if (timeoutKeys.includes(key) && typeof value === 'number') timeoutsMs.set(key, value)
  }

  const cmap = await Cmap.open()
  try {
    // Track the common prefix rather than each key, so that a reload is reported only once.
    const { entries } = await cmap.track({ prefix: totemPrefix }, ({ differences }) => {
      for (const { key, value } of differences) recordTimeout(key, value?.value)
      onChange()
    })

    // An initial value must not overwrite an update that has already arrived.
    for (const { key, value } of entries) {
      if (!timeoutsMs.has(key)) recordTimeout(key, value)
    }
  } catch (error) {
    await cmap.close()
    throw error
  }

  return {
    get ms() {
      return timeoutKeys.reduce((sum, key) => sum + (timeoutsMs.get(key) ?? 0), 0)
    },
    close: () => cmap.close(),
  }
}
