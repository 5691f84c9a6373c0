import { callHandler } from '@quorate/corosync-ffi'
import { covers, KnownEntries } from '../changes.ts'
import type { CmapChanges, CmapEntry, CmapKeys } from '../config-map.ts'
import type { CmapChange, CmapChangeHandler } from './handle.ts'
import type { CmapSession } from './session.ts'
import { splitKeys } from './unsafe-prefixes.ts'

/**
 * Tracks keys of a `Cmap`, and continues after the daemon restarts. Each connection to a daemon is a session. In
 * each session, the entries are read after the tracking has started, so that no change is missed.
 */
export class Tracked {
  readonly #parts: readonly CmapKeys[]
  readonly #handler: (changes: CmapChanges) => void
  readonly #known = new KnownEntries()
  #untrack: (() => void)[] = []
  /** Whether the next report contains the changes since the last session. */
  #reconnected = false
  #stopped = false

  constructor(keys: CmapKeys, handler: (changes: CmapChanges) => void) {
    this.#parts = splitKeys(keys)
    this.#handler = handler
  }

  /** Starts in the first session. Returns the existing entries. */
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

  /** Continues in a new session. Reports the differences since the previous session as soon as no reload is running. */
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
    if (differences.length > 0 && !this.#stopped)
      callHandler(this.#handler, { cause: actualCause, differences })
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
 * Notices the reloads of one session.
 *
 * Other trackings ask this class whether a reload is in progress, so it must be the first to know. Corosync does not
 * promise an order of notifications. So only this class tracks `reloadKey`, and passes its changes on to the others.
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

  /** Notices reloads from now on, including one that is already in progress. Calls `onEnd` at the end of each. */
  async follow(onEnd: () => void): Promise<void> {
    await this.#session.track({ key: reloadKey }, (change) => this.#take(change, onEnd))
    const [entry] = await this.#session.entries({ key: reloadKey })
    // If a change arrived during the read, keep its value. If `entry` is newer, a notification will follow.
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
    // While the handlers take a reload's last change, `inProgress` stays true. So they report nothing until `onEnd`.
    this.#inProgress = begins || ends
    for (const handler of this.#reloadHandlers) handler(change)
    if (!ends) return
    this.#inProgress = false
    onEnd()
  }
}
