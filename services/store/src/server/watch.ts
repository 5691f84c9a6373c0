// Watching keys: a client receives the present keys, and then their changes.
//
// A `Watcher` remembers which keys its client still needs, and reads their values only when the client can receive
// them. So the node keeps no old states in memory for slow clients. A slow client may miss values that were soon
// replaced, but never the last value of a key. The same holds if the replica was disconnected for a while.

import type { TableChange } from '@quorate/core'
import { type EventFeed, eventText, hasShare, type Identity, RequestError, Scope } from '@quorate/server'
import type { Entry, StoreReplica } from '../machine.ts'

/** Highest number of watching clients. Each takes up to 1 MB of memory if it reads slowly. */
const watchersMax = 250
/** The same for one identity that has a share. */
const watchersShare = Math.ceil(watchersMax / 4)

/** The clients that watch keys on a node. They were notified of all changes up to `state`. */
export class Watchers {
  /** Each watcher, with the name of its client. */
  readonly #all = new Map<Watcher, string>()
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
  open(identity: Identity, prefix: string, wake: () => void): EventFeed {
    const { name } = identity
    if (this.#all.size >= watchersMax) refuse(`${watchersMax} streams of changes`)
    if (hasShare(identity) && [...this.#all.values()].filter((each) => each === name).length >= watchersShare)
      refuse(`${watchersShare} streams of changes to '${name}'`)
    const watcher = new Watcher(this, new Scope(identity, 'keys'), prefix, wake)
    this.#all.set(watcher, name)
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
    for (const watcher of this.#all.keys()) watcher.update(changes)
  }
}

function refuse(served: string): never {
  const message = `This node already serves ${served}: close one, or ask another node`
  throw new RequestError(429, 'too-many-streams', message)
}

type Change = TableChange<Entry>

/** Returns false if only the key's lease was renewed. */
const isVisible = ({ before, after }: Change): boolean =>
  before?.version !== after?.version || before?.value !== after?.value

/** Number of characters after which `next` adds no further event. */
const partLength = 65_536

class Watcher {
  readonly #watchers: Watchers
  readonly #scope: Scope
  readonly #prefix: string
  readonly #wake: () => void
  /** Last key that the client has received, which is at first empty; `null` once it has received all keys. */
  #last: string | null = ''
  /** Changed keys to report. The map's value is true if the client has an old value of the key. */
  readonly #changed = new Map<string, boolean>()
  #isUpToDate = false

  constructor(watchers: Watchers, scope: Scope, prefix: string, wake: () => void) {
    this.#watchers = watchers
    this.#scope = scope
    this.#prefix = prefix
    this.#wake = wake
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
    if (!key.startsWith(this.#prefix) || !this.#scope.has(key)) return
    if (this.#last !== null && key > this.#last) return
    const hasOldValue = this.#changed.get(key) ?? before !== undefined
    if (after !== undefined || hasOldValue) this.#changed.set(key, hasOldValue)
    else this.#changed.delete(key)
  }

  /** Yields the events that the client has not received. An event counts as sent when the caller has taken it. */
  *#missing(): Iterable<string> {
    const { revision, entries } = this.#watchers.state
    if (this.#last !== null) {
      for (const [key, entry] of this.#scope.list(entries, { prefix: this.#prefix, after: this.#last })) {
        this.#last = key
        yield put(key, entry)
      }
      this.#last = null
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
