// The settings of the store. They are part of the replicated state, so that all nodes apply the same limits.

import { z } from 'zod'

const count = (value: number, most: number = Number.MAX_SAFE_INTEGER) =>
  z.number().int().min(1).max(most).default(value)

const mebibyte = 1024 * 1024

/** Highest value of `requestBytesMax`. */
export const requestBytesLimit = 8 * mebibyte

/** Longest key, in bytes. With the id of a lease in front, it still fits into the key of a table. */
export const keyBytesMax = 1_000

export const config = z.object({
  /** Quota for keys, values, their history and leases. Once it is reached, the store refuses all that adds to them. */
  bytesMax: count(1_024 * mebibyte),
  /** The same for each identity that has a share. */
  bytesPerClientMax: count(256 * mebibyte),
  /** Size of one request, and so of one value. */
  requestBytesMax: count(1.5 * mebibyte, requestBytesLimit),
  /** Size of the keys and values in one answer of etcd's interfaces, with 500 bytes for each key. */
  answerBytesMax: count(64 * mebibyte, 256 * mebibyte),
  /** Comparisons of a transaction, and operations in each of its branches. */
  operationsMax: count(128, 4_096),
  /** Keys that one request may change or compare, and that one lease may have. All replicas wait for this work. */
  keysPerRequestMax: count(10_000, 100_000),
  /** Age after which a revision is compacted, in milliseconds. Default: a week. */
  keepHistoryMs: z
    .number()
    .int()
    .min(1_000)
    .default(7 * 86_400_000),
})

export type Config = Readonly<z.infer<typeof config>>

export const defaultConfig: Config = config.parse({})
