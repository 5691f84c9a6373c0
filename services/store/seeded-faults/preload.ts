// Injects a bug into the store, to prove that the nemesis, our fault-injection test, would detect it
// (docs/internals/fault-testing.md). A `quorate serve` process loads this module before the CLI, and an
// environment variable selects the bug.

import { KeyValueStore } from '../src/server/key-value-store.ts'
import { Watches } from '../src/server/watches.ts'

export const faultVariable = 'NEMESIS_STORE_FAULT'

const { transact } = KeyValueStore.prototype
const { open } = Watches.prototype

export const seededFaults = {
  /** Reads at the current revision use the local state without consulting the group. */
  'stale-reads'(): void {
    KeyValueStore.prototype.transact = function (call, transaction, options) {
      const stale = transaction.success.every((step) => step.type === 'range' && step.revision === undefined)
      return transact.call(this, call, transaction, { ...options, stale })
    }
  },

  /** Progress notifications overtake events. Delaying the wake-up is legal, and only exposes the bug. */
  'early-progress'(): void {
    Watches.prototype.open = function (options) {
      const watch = open.call(this, { ...options, wake: () => void setTimeout(options.wake, 1) })
      return Object.defineProperty(watch, 'progress', { get: () => this.state.revision })
    }
  },

  /** A watch from a revision that does not exist yet starts at the current revision instead. */
  'early-resume'(): void {
    Watches.prototype.open = function (options) {
      return open.call(this, { ...options, from: Math.min(options.from, this.state.revision) })
    }
  },
}

export type SeededFault = keyof typeof seededFaults

const fault = process.env[faultVariable] as SeededFault | undefined
if (fault !== undefined) seededFaults[fault]()
