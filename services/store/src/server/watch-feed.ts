// GET /watch: a client receives the present keys with a prefix, and then each change. The present keys are read from the
// history, as of the revision at which the stream began. So the node keeps no old state in memory for a slow client.

import { type EventFeed, eventText } from '@quorate/server'
import { scan, type Version } from '../machine/reads.ts'
import { type KeyRange, positionAt } from '../machine/state.ts'
import type { KeyValueStore } from './key-value-store.ts'
import { showName, showValue } from './texts.ts'
import type { Watch } from './watches.ts'

/** `next` adds no further key after this many characters, or after it has looked at this many entries. */
const part = { length: 65_536, steps: 2_000 }

export class WatchFeed implements EventFeed {
  readonly #store: KeyValueStore
  readonly #wake: () => void
  readonly #watch: Watch
  readonly #revision: number
  readonly #stopListening: () => void
  /** Present keys that the client has not received yet. */
  readonly #unsent: KeyRange[]
  /** Whether the client must be told when it is up to date. */
  #owesCurrent = true

  /** @param after the client has all changes up to this revision, and so needs no present keys */
  constructor(
    store: KeyValueStore,
    ranges: readonly KeyRange[],
    after: number | undefined,
    wake: () => void,
  ) {
    this.#store = store
    this.#wake = wake
    this.#revision = after ?? store.watches.state.revision
    this.#unsent = after === undefined ? [...ranges] : []
    this.#watch = store.watches.open({ ranges, from: this.#revision + 1, wake: () => queueMicrotask(wake) })
    // `current` also tells the client that the majority is back.
    this.#stopListening = store.node.replica.on('primary', () => {
      this.#owesCurrent = true
      wake()
    })
  }

  /** The stream ends if a compaction has overtaken it. The client then starts over. */
  next(): string | null {
    if (this.#unsent.length > 0) return this.#nextKeys()
    const news = this.#watch.next()
    if (news?.type === 'compacted') return null
    const events = news?.events.map(formatChange).join('') ?? ''
    const { progress } = this.#watch
    const isOwed = this.#owesCurrent || events !== ''
    this.#owesCurrent = isOwed && progress === null
    return isOwed && progress !== null ? events + eventText('current', { revision: progress }) : events
  }

  close(): void {
    this.#watch.close()
    this.#stopListening()
  }

  #nextKeys(): string | null {
    const { state } = this.#store.watches
    if (this.#revision < state.intact) return null
    const range = this.#unsent.shift() as KeyRange
    let [text, steps] = ['', 0]
    for (const each of scan(state, range, positionAt(this.#revision + 1))) {
      steps += 1
      if (each === undefined) continue
      text += formatChange(each)
      if (text.length < part.length && steps < part.steps) continue
      this.#unsent.unshift({ from: `${each.key}\0`, below: range.below })
      break
    }
    if (text === '') setImmediate(this.#wake)
    return text
  }
}

const formatChange = ({ key, value, modRevision: version }: Version): string =>
  value === null
    ? eventText('delete', { ...showName(key), version })
    : eventText('put', { ...showName(key), ...showValue(value), version })
