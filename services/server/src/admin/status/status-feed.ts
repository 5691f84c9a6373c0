// Streams the group's status to the clients that watch it.
//
// An identity's prefixes determine how much of the status it may see. The status is therefore built once for
// each distinct set of prefixes, and shared by all watches with that set.

import type { Identity, Status } from '@quorate/client'
import type { WatchCall } from '../../service/call.ts'
import type { Feed } from '../../service/operation.ts'

type BuildStatus = (identity: Pick<Identity, 'prefixes'>) => Status

export class StatusFeed {
  readonly #buildStatus: BuildStatus
  readonly #subscribers = new Set<() => void>()

  /** The statuses built since the last `publish`, keyed by the prefixes as JSON. */
  readonly #cache = new Map<string, Status>()

  constructor(buildStatus: BuildStatus) {
    this.#buildStatus = buildStatus
  }

  /**
   * Opens a watch that sends the status immediately, and again after each `publish`. A slow client skips to
   * the latest status.
   */
  follow(call: WatchCall): Feed<Status> {
    let hasUpdate = true
    const notify = (): void => {
      hasUpdate = true
      call.wake()
    }

    this.#subscribers.add(notify)
    call.defer(() => this.#subscribers.delete(notify))

    return () => {
      if (!hasUpdate) return []

      hasUpdate = false
      return [this.#getOrBuild(call.identity)]
    }
  }

  /** Makes every watch send a fresh status. */
  publish(): void {
    this.#cache.clear()
    for (const notify of this.#subscribers) notify()
  }

  #getOrBuild(identity: Pick<Identity, 'prefixes'>): Status {
    const key = JSON.stringify(identity.prefixes)
    const cached = this.#cache.get(key)
    if (cached !== undefined) return cached

    const status = Object.freeze(this.#buildStatus(identity))
    this.#cache.set(key, status)
    return status
  }
}
