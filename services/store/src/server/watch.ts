// Watching keys: a client receives the present keys, and then their changes.
//
// A `Watcher` remembers which keys its client still needs, and reads their values only when the client can receive
// them. So the node keeps no old states in memory for slow clients. A slow client may miss values that were soon
// replaced, but never the last value of a key. The same holds if the replica was disconnected for a while.

import type { TableChange } from '@quorate/core'
import { type EventFeed, eventText, RequestError } from '@quorate/server'
import type { Entry, StoreReplica } from '../machine.ts'

/** Highest number of watching clients. Each takes up to 1 MB of memory if it reads slowly. */
const watchersMax = 250

/** The clients that watch keys on a node. They were notified of all changes up to `state`. */
export class Watchers {
  readonly #all = new Set<Watcher>()
  readonly #ends: readonly (() => void)[]
  #state: StoreReplica['state']

  constructor(replica: StoreReplica) {
    this.#state = replica.state
    this.#ends = [
      replica.subscribe(
        (state) => state,
        (state) => this.#update(state),
      ),
      // An update without changes sends `current`, which tells clients that the majority is back.
      replica.on('primary', () => this.#notify([])),
    ]
  }

  get state(): StoreReplica['state'] {
    return this.#state
  }

  /** @throws {RequestError} `too-many-streams` */
  open(prefix: string, wake: () => void): EventFeed {
    if (this.#all.size >= watchersMax)
      throw new RequestError(
        429,
        'too-many-streams',
        `This node already serves ${watchersMax} streams of changes: close one, or ask another node`,
      )
    const watcher = new Watcher(this, prefix, wake)
    this.#all.add(watcher)
    return { next: () => watcher.next(), close: () => void this.#all.delete(watcher) }
  }

  close(): void {
    for (const end of this.#ends) end()
  }

  #update(state: StoreReplica['state']): void {
    const changes = state.entries.changesSince(this.#state.entries).filter(isVisible)
    this.#state = state
    if (changes.length > 0) this.#notify(changes)
  }

  #notify(changes: readonly Change[]): void {
    for (const watcher of this.#all) watcher.update(changes)
  }
}

type Change = TableChange<Entry>

/** Returns false if only the key's lease was renewed. */
const isVisible = ({ before, after }: Change): boolean =>
  before?.version !== after?.version || before?.value !== after?.value

/** Number of characters after which `next` adds no further event. */
const partLength = 65_536

class Watcher {
  readonly #watchers: Watchers
  readonly #prefix: string
  readonly #wake: () => void
  /** First key that the client has not received yet; `null` once it has received all keys. */
  #next: string | null
  /** Changed keys to report. The map's value is true if the client has an old value of the key. */
  readonly #changed = new Map<string, boolean>()
  #isUpToDate = false

  constructor(watchers: Watchers, prefix: string, wake: () => void) {
    this.#watchers = watchers
    this.#prefix = prefix
    this.#wake = wake
    this.#next = prefix
  }

  update(changes: readonly Change[]): void {
    for (const change of changes) this.#note(change)
    this.#isUpToDate = false
    this.#wake()
  }

  next(): string {
    let part = ''
    for (const event of this.#missing()) {
      part += event
      if (part.length >= partLength) break
    }
    return part
  }

  #note({ key, before, after }: Change): void {
    if (!key.startsWith(this.#prefix) || (this.#next !== null && key >= this.#next)) return
    const hasOldValue = this.#changed.get(key) ?? before !== undefined
    if (after !== undefined || hasOldValue) this.#changed.set(key, hasOldValue)
    else this.#changed.delete(key)
  }

  /** Yields the events that the client has not received. An event counts as sent when the caller has taken it. */
  *#missing(): Iterable<string> {
    const { revision, entries } = this.#watchers.state
    if (this.#next !== null) {
      for (const [key, entry] of entries.range({ from: this.#next })) {
        if (!key.startsWith(this.#prefix)) break
        this.#next = `${key}\0`
        yield put(key, entry)
      }
      this.#next = null
    }
    for (const key of this.#changed.keys()) {
      this.#changed.delete(key)
      const entry = entries.get(key)
      yield entry === undefined ? eventText('delete', { key }) : put(key, entry)
    }
    if (this.#isUpToDate) return
    this.#isUpToDate = true
    yield eventText('current', { revision })
  }
}

const put = (key: string, { value, version }: Entry): string => eventText('put', { key, value, version })
