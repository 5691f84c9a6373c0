// Adds a bug to the store of one `quorate serve` process, which loads this module before the CLI. An
// environment variable names the bug. The nemesis must notice it (docs/internals/nemesis.md).

import { KeyValueStore } from '../src/server/key-value-store.ts'
import { Watches } from '../src/server/watches.ts'

export const faultVariable = 'NEMESIS_STORE_FAULT'

const { transact } = KeyValueStore.prototype
const { open } = Watches.prototype

export const seededFaults = {
  /** A read of present keys does not ask the group. */
  'stale-reads'(): void {
    KeyValueStore.prototype.transact = function (call, transaction, options) {
      const stale = transaction.success.every((each) => each.type === 'range' && each.revision === undefined)
      return transact.call(this, call, transaction, { ...options, stale })
    }
  },
  /**
   * A watch wakes a moment after a change, which is allowed. But its notices of progress do not wait for
   * that.
   */
  'early-progress'(): void {
    Watches.prototype.open = function (options) {
      const watch = open.call(this, { ...options, wake: () => void setTimeout(options.wake, 1) })
      return Object.defineProperty(watch, 'progress', { get: () => this.state.revision })
    }
  },
  /** A watch from a revision that does not exist yet starts with the current one. */
  'early-resume'(): void {
    Watches.prototype.open = function (options) {
      return open.call(this, { ...options, from: Math.min(options.from, this.state.revision) })
    }
  },
}

export type SeededFault = keyof typeof seededFaults

const fault = process.env[faultVariable] as SeededFault | undefined
if (fault !== undefined) seededFaults[fault]()
