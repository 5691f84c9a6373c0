// Turns libcmap's per-key notifications (handle.ts) into the updates that `Cmap.track` reports. Ordinarily
// each change is reported as soon as it arrives. A reload of corosync.conf, however, changes many keys one by
// one, so `Reloads` detects when a reload is running, and `KeyTracker` holds back the reload's changes and
// reports them as a single update at the end. Likewise, after the daemon restarts, `KeyTracker` reads the
// keys again and reports all differences together. The comparison of old and new values is in ../changes.ts,
// and cmap.ts handles the reconnecting.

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
export class KeyTracker {
  /** The tracked keys, split into selections that are safe to track (unsafe-prefixes.ts). */
  readonly #selections: readonly CmapKeys[]

  readonly #handler: (changes: CmapChanges) => void
  readonly #known = new KnownEntries()
  #untrackers: (() => void)[] = []

  /** True if the next report will include the changes that were made while we were disconnected. */
  #hasReconnected = false

  #isStopped = false

  constructor(keys: CmapKeys, handler: (changes: CmapChanges) => void) {
    this.#selections = splitKeys(keys)
    this.#handler = handler
  }

  /** Starts tracking in the first session, and returns the existing entries. */
  async start(reloads: Reloads): Promise<CmapEntry[]> {
    try {
      await this.#track(reloads)
    } catch (error) {
      this.stop()
      throw error
    }

    // The initial entries are returned instead of being reported as changes.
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

    this.#hasReconnected = true
    if (!reloads.inProgress) this.report('reconnect')
  }

  /** Passes the changes since the last report to the handler, if there are any. */
  report(cause: CmapChanges['cause']): void {
    const differences = this.#known.flush()
    const actualCause = this.#hasReconnected ? 'reconnect' : cause
    this.#hasReconnected = false

    if (differences.length > 0 && !this.#isStopped) {
      callHandler(this.#handler, { cause: actualCause, differences })
    }
  }

  stop(): void {
    this.#isStopped = true
    for (const untrack of this.#untrackers.splice(0)) untrack()
  }

  async #track(reloads: Reloads): Promise<void> {
    const onChange = (change: CmapChange): void => {
      this.#known.record(change)
      if (!reloads.inProgress) this.report('set')
    }

    // Any earlier trackings ended with their session, so there is no need to stop them.
    this.#untrackers = []
    for (const keys of this.#selections) {
      const untrack = await reloads.track(keys, onChange)

      // `stop` may have been called while we were waiting.
      if (this.#isStopped) untrack()
      else this.#untrackers.push(untrack)
    }

    const entries = await Promise.all(this.#selections.map((keys) => reloads.entries(keys)))
    this.#known.setEntries(entries.flat())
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
    await this.#session.track({ key: reloadKey }, (change) => this.#onReloadKeyChange(change, onEnd))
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

  #onReloadKeyChange(change: CmapChange, onEnd: () => void): void {
    const isStart = change.value?.value === 1
    const isEnd = this.inProgress && !isStart

    // Keep `inProgress` true while the handlers receive the change that ends a reload, so that they report
    // nothing before `onEnd`.
    this.#inProgress = isStart || isEnd
    for (const handler of this.#reloadHandlers) handler(change)

    if (isEnd) {
      this.#inProgress = false
      onEnd()
    }
  }
}
