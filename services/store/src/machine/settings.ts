// The store's settings and fixed limits. The settings are part of the replicated state, so that all nodes
// apply the same limits.

import { z } from 'zod'

const mebibyte = 1024 * 1024
const dayMs = 86_400_000

/** Upper bound for the setting `requestBytesMax`. */
export const requestBytesLimit = 8 * mebibyte

/**
 * Maximum size of the stored values that one request copies or compares, and that one step of a compaction
 * drops. It must be at least `requestBytesLimit`, so that any single value fits.
 */
export const touchedBytesMax = 8 * mebibyte

/** Maximum size of a key, chosen so that it still fits into a table key when prefixed with a lease id. */
export const keyBytesMax = 1_000

const positiveInt = ({ max = Number.MAX_SAFE_INTEGER } = {}) => z.int().min(1).max(max)

export const settings = z.object({
  bytesMax: positiveInt()
    .default(1_024 * mebibyte)
    .describe(
      'Quota for keys, values, their history and leases. A full store rejects writes. At most two thirds of limits.stateBytesMax apply',
    ),

  bytesPerClientMax: positiveInt()
    .default(256 * mebibyte)
    .describe(
      'Quota of each identity, except for operators without restrictions. The default counts as at most a quarter of limits.stateBytesMax',
    ),

  requestBytesMax: positiveInt({ max: requestBytesLimit })
    .default(1.5 * mebibyte)
    .describe('Size of one request, and so of one value'),

  responseBytesMax: positiveInt({ max: 256 * mebibyte })
    .default(64 * mebibyte)
    .describe("Size of one response of etcd's interfaces, with 500 bytes for each key")
    .meta({ advanced: true }),

  operationsMax: positiveInt({ max: 4_096 })
    .default(128)
    .describe('Comparisons of a transaction, and operations in each of its branches')
    .meta({ advanced: true }),

  // This bounds how long a single request can stall all replicas.
  keysPerRequestMax: positiveInt({ max: 100_000 })
    .default(10_000)
    .describe('Keys that one request may change or compare, and that one lease may have')
    .meta({ advanced: true }),

  keepHistoryMs: z
    .int()
    .min(1_000)
    .default(7 * dayMs)
    .describe('Age after which a revision is compacted'),
})

export type Settings = Readonly<z.infer<typeof settings>>

export const defaultSettings: Settings = settings.parse({})
