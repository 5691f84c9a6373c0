// Turns libcmap's per-key notifications (handle.ts) into the updates that `Cmap.track` reports. Ordinarily
// each change is reported as soon as it arrives. A reload of corosync.conf, however, changes many keys one by
// one, so `Reloads` detects when a reload is running, and `Tracked` holds back the reload's changes and
// reports them as a single update at the end. Likewise, after the daemon restarts, `Tracked` reads the keys
// again and reports all differences together. The comparison of old and new values is in ../changes.ts, and
// cmap.ts handles the reconnecting.

import { callHandler } from '@quorate/corosync-ffi'
import { covers, KnownEntries } from '../changes.ts'
import type { CmapChanges, CmapEntry, CmapKeys } from '../config-map.ts'
import type { CmapChange, CmapChangeHandler } from './handle.ts'
import type { CmapSession } from './session.ts'
import { splitKeys } from './unsafe-prefixes.ts'

/**
 * Tracks a set of keys across restarts of the daemon. In each session, which is one connection to the daemon,
 * it starts tracking before it reads the entries, so that no change can slip through in between.
 */
export class Tracked {
  readonly #parts: readonly CmapKeys[]
  readonly #handler: (changes: CmapChanges) => void
  readonly #known = new KnownEntries()
  #untrack: (() => void)[] = []
  /** True if the next report will include the changes that were made while we were disconnected. */
  #reconnected = false
  #stopped = false

  constructor(keys: CmapKeys, handler: (changes: CmapChanges) => void) {
    this.#parts = splitKeys(keys)
    this.#handler = handler
  }

  /** Starts tracking in the first session, and returns the existing entries. */
  async begin(reloads: Reloads): Promise<CmapEntry[]> {
    try {
      await this.#track(reloads)
    } catch (error) {
      this.stop()
      throw error
    }
    this.#known.flush()
    return this.#known.entries
  }

  /**
   * Resumes tracking in a new session, and reports what changed since the last one as soon as no reload is
   * running.
   */
  async resume(reloads: Reloads): Promise<void> {
    this.#known.interrupt()
    await this.#track(reloads)
    this.#reconnected = true
    if (!reloads.inProgress) this.report('reconnect')
  }

  report(cause: CmapChanges['cause']): void {
    const differences = this.#known.flush()
    const actualCause = this.#reconnected ? 'reconnect' : cause
    this.#reconnected = false
    if (differences.length > 0 && !this.#stopped) {
      callHandler(this.#handler, { cause: actualCause, differences })
    }
  }

  stop(): void {
    this.#stopped = true
    for (const untrack of this.#untrack.splice(0)) untrack()
  }

  async #track(reloads: Reloads): Promise<void> {
    const take = (change: CmapChange): void => {
      this.#known.take(change)
      if (!reloads.inProgress) this.report('set')
    }
    this.#untrack = []
    for (const keys of this.#parts) {
      const untrack = await reloads.track(keys, take)
      if (this.#stopped) untrack()
      else this.#untrack.push(untrack)
    }
    const entries = await Promise.all(this.#parts.map((keys) => reloads.entries(keys)))
    this.#known.settle(entries.flat())
  }
}

/** This key is 1 while the daemon reloads corosync.conf (corosync-cfgtool -R). */
const reloadKey = 'config.reload_in_progress'

/**
 * Detects reloads of corosync.conf during one session.
 *
 * The other trackings ask this class whether a reload is in progress, so it has to learn of a change to
 * `reloadKey` before they do. Because Corosync does not guarantee the order of notifications, only this class
 * handles that key's notifications, and it forwards them to the trackings that cover the key.
 */
export class Reloads {
  readonly #session: Pick<CmapSession, 'track' | 'entries'>
  /** Handlers of the trackings that include `reloadKey`. */
  readonly #reloadHandlers = new Set<CmapChangeHandler>()
  /** `undefined` until the value of `reloadKey` is known. */
  #inProgress: boolean | undefined

  constructor(session: Pick<CmapSession, 'track' | 'entries'>) {
    this.#session = session
  }

  get inProgress(): boolean {
    return this.#inProgress === true
  }

  /** Starts watching for reloads, including one that is already in progress, and calls `onEnd` after each. */
  async follow(onEnd: () => void): Promise<void> {
    await this.#session.track({ key: reloadKey }, (change) => this.#take(change, onEnd))
    const [entry] = await this.#session.entries({ key: reloadKey })
    // A notification that arrived during the read takes precedence. If `entry` is in fact newer, another
    // notification will follow.
    this.#inProgress ??= entry?.value === 1
  }

  entries(keys: CmapKeys): Promise<CmapEntry[]> {
    return this.#session.entries(keys)
  }

  async track(keys: CmapKeys, handler: CmapChangeHandler): Promise<() => void> {
    const stop = await this.#session.track(keys, (change) => {
      if (change.key !== reloadKey) handler(change)
    })
    if (covers(keys, reloadKey)) this.#reloadHandlers.add(handler)
    return () => {
      this.#reloadHandlers.delete(handler)
      stop()
    }
  }

  #take(change: CmapChange, onEnd: () => void): void {
    const begins = change.value?.value === 1
    const ends = this.inProgress && !begins
    // Keep `inProgress` true while the handlers receive the change that ends a reload, so that they report
    // nothing before `onEnd`.
    this.#inProgress = begins || ends
    for (const handler of this.#reloadHandlers) handler(change)
    if (!ends) return
    this.#inProgress = false
    onEnd()
  }
}
