// The settings of the store. They are part of the replicated state, so that all nodes apply the same limits.

import { z } from 'zod'

const advanced = { advanced: true }
const count = (value: number, description: string, most: number = Number.MAX_SAFE_INTEGER) =>
  z.int().min(1).max(most).default(value).describe(description)

const mebibyte = 1024 * 1024

/** Maximum value of `requestBytesMax`. */
export const requestBytesLimit = 8 * mebibyte

/**
 * Bytes of stored values that one request may copy or compare, and that one step of a compaction drops. It
 * must be at least `requestBytesLimit`, so that any single value fits.
 */
export const touchedBytesMax = 8 * mebibyte

/** Maximum value of `keysPerRequestMax`. */
const keysPerRequestLimit = 100_000

/** Longest key, in bytes. With the id of a lease in front, it still fits into the key of a table. */
export const keyBytesMax = 1_000

export const settings = z.object({
  bytesMax: count(
    1_024 * mebibyte,
    'Quota for keys, values, their history and leases. A full store rejects writes. At most two thirds of limits.stateBytesMax apply',
  ),
  bytesPerClientMax: count(
    256 * mebibyte,
    'Quota of each identity, except for operators without restrictions. The default counts as at most a quarter of limits.stateBytesMax',
  ),
  requestBytesMax: count(1.5 * mebibyte, 'Size of one request, and so of one value', requestBytesLimit),
  responseBytesMax: count(
    64 * mebibyte,
    "Size of one response of etcd's interfaces, with 500 bytes for each key",
    256 * mebibyte,
  ).meta(advanced),
  operationsMax: count(
    128,
    'Comparisons of a transaction, and operations in each of its branches',
    4_096,
  ).meta(advanced),
  // All replicas wait for the work of one request.
  keysPerRequestMax: count(
    10_000,
    'Keys that one request may change or compare, and that one lease may have',
    keysPerRequestLimit,
  ).meta(advanced),
  keepHistoryMs: z
    .int()
    .min(1_000)
    .default(7 * 86_400_000)
    .describe('Age after which a revision is compacted'),
})

export type Settings = Readonly<z.infer<typeof settings>>

export const defaultSettings: Settings = settings.parse({})
