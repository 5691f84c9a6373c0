// Stores the idempotency keys that the group remembers, each with the response to its command, until they
// expire (R10.8). It also tracks how much memory each client and each pool of clients uses.
//
// The records live in a tree that is hashed and indexed by expiry. New records go to a write buffer first,
// because a key with sequence numbers replaces its record many times between two digests (R10.12), and only
// the last version needs to reach the tree.

import { decodeNext } from '../data/decode.ts'
import { encodeAsString } from '../data/encode.ts'
import { frozenCopy } from '../data/frozen-copy.ts'
import { Reader } from '../data/reader.ts'
import { isUserName } from '../run/caller.ts'
import { type CommandResponse, failedResponse, RejectedResponse } from '../run/responses.ts'
import { copyRow, TableTree } from '../tables/table-tree.ts'
import { findPoolBytesMax, type IdempotencyPool } from './idempotency.ts'

/** A key to be remembered. */
export interface NewKey {
  /** The client and its key, as combined by `toKeyId`. */
  readonly id: string

  readonly sequence: number
  readonly digest: number
  readonly expiresAtMs: number
  readonly isOperator: boolean
}

/** A stored key. The encoded response is a Latin-1 string, because a Uint8Array would double the memory. */
type KeyRecord = readonly [
  expiresAtMs: number,
  digest: number,
  response: string,
  sequence: number,
  isOperator: boolean,
]

const expiryOf = (record: KeyRecord): number => record[0]
export const commandDigestOf = (record: KeyRecord): number => record[1]
const responseOf = (record: KeyRecord): string => record[2]
export const sequenceOf = (record: KeyRecord): number => record[3]
const isOperatorKey = (record: KeyRecord): boolean => record[4]

/** The keys in a snapshot. */
export type SavedKeys = readonly [keys: TableTree, messages: TableTree]

/** Memory that a record uses besides its id and its response, as measured on Node.js 20. */
const overheadBytes = 450

/** A rejection's message is truncated to this length. */
const messageLengthMax = 400

/** Every message is counted at this size, because its real length may differ between replicas (R13.8). */
const messageBytes = 2 * messageLengthMax

/** An idle group lets expired keys accumulate for this long, so that one log entry can drop many of them. */
const sweepDelayMs = 10_000

/** An entry drops at most this many expired keys, plus one per new key. More would stall the replicas. */
const sweptPerEntryMax = 1_000

// The write buffer is flushed when it exceeds either limit, which keeps a flush within a replica's time slice.
// It must have room for the ids of all concurrent commands, or each of them would reach the tree.
const bufferedRecordsMax = 2048
const bufferedResponseLengthMax = 1024

const indexes = { expiry: (record: unknown) => expiryOf(record as KeyRecord) }
const wholeIndex = { from: undefined, below: undefined, reverse: false }

/** Keys change only after an entry has succeeded, so there is never anything to undo. */
const noJournal = { record: () => {} }

/** The start of every encoded rejection. */
const rejectedPrefix = encodeAsString(['rejected'])

export class IdempotencyKeys {
  readonly #tree: TableTree
  readonly #writeBuffer = new Map<string, KeyRecord>()

  /** Rejection messages. They are stored apart, because the fingerprint must not cover them (R13.8). */
  readonly #messages: TableTree

  readonly #bytesByPool = { users: 0, operators: 0, clients: 0 }
  readonly #bytesByClient: Record<IdempotencyPool, Map<string, number>> = {
    users: new Map(),
    operators: new Map(),
    clients: new Map(),
  }

  /** A lower bound for the earliest expiry of any key. It is exact while the write buffer is empty. */
  #firstExpiryMs: number

  constructor([keys, messages]: SavedKeys = [new TableTree(), new TableTree()]) {
    this.#tree = keys.indexedBy(indexes)
    this.#messages = messages.copy()

    for (const [id, record] of this.#tree.pairs()) this.#adjustUsage(id, record as KeyRecord, 1)
    this.#firstExpiryMs = this.#findFirstExpiry()
  }

  /** Cluster time at which an entry is needed to drop expired keys. May be too early until the next flush. */
  get nextMs(): number {
    return this.#firstExpiryMs + sweepDelayMs
  }

  /** Estimated memory that all keys use. */
  get bytes(): number {
    const { users, operators, clients } = this.#bytesByPool
    return users + operators + clients
  }

  get bytesByPool(): Record<IdempotencyPool, number> {
    return { ...this.#bytesByPool }
  }

  freeBytes(pool: IdempotencyPool, stateBytesMax: number): number {
    return findPoolBytesMax(stateBytesMax) - this.#bytesByPool[pool]
  }

  usedBytes(pool: IdempotencyPool, client: string): number {
    return this.#bytesByClient[pool].get(client) ?? 0
  }

  get(id: string): KeyRecord | undefined {
    return this.#writeBuffer.get(id) ?? (this.#tree.get(id) as KeyRecord | undefined)
  }

  /** Decodes the response in a record that `get` returned for `id`. */
  readResponse(id: string, record: KeyRecord): CommandResponse {
    const message = String(this.#messages.get(id) ?? '')
    return decodeResponse(responseOf(record), message)
  }

  /** Remembers a key with the response to its command, replacing the record of an earlier sequence number. */
  add(key: NewKey, response: CommandResponse, nowMs: number): void {
    const { id, expiresAtMs, digest, sequence, isOperator } = key
    const previous = this.get(id)

    // An earlier command may have a later deadline, until which its copies must be recognized (R10.12).
    const keepUntilMs = previous === undefined ? expiresAtMs : Math.max(expiresAtMs, expiryOf(previous))
    const encoded = encodeResponse(response)
    const record: KeyRecord = [keepUntilMs, digest, encoded, sequence, isOperator]

    this.#storeMessage(id, response)
    this.#writeBuffer.set(id, record)
    this.#firstExpiryMs = Math.min(this.#firstExpiryMs, keepUntilMs)

    this.#adjustUsage(id, record, 1)
    if (previous !== undefined) this.#adjustUsage(id, previous, -1)

    if (this.#writeBuffer.size > bufferedRecordsMax || encoded.length > bufferedResponseLengthMax) {
      this.#flush()
    }

    // Dropping one key for each new one lets the sweep keep up with any rate of commands.
    this.sweep(nowMs, 1)
  }

  /** Drops up to `limit` expired keys. */
  sweep(nowMs: number, limit: number = sweptPerEntryMax): void {
    // Only the tree is indexed by expiry, and the write buffer may hold a newer record for one of its keys.
    if (this.#firstExpiryMs < nowMs) this.#flush()

    for (let dropped = 0; dropped < limit && this.#firstExpiryMs < nowMs; dropped++) {
      const [id, record] = this.#findFirstToExpire() as [string, KeyRecord]
      this.#tree.delete(id, noJournal)
      this.#messages.delete(id, noJournal)

      this.#adjustUsage(id, record, -1)
      this.#firstExpiryMs = this.#findFirstExpiry()
    }
  }

  /** Returns the keys for a snapshot. Later changes do not affect the result. */
  save(): SavedKeys {
    this.#flush()
    return [this.#tree.snapshot(), this.#messages.snapshot()]
  }

  /** Returns a small value that stands for all records in a digest. */
  fingerprint(): unknown {
    this.#flush()

    const { size, hash } = this.#tree
    return [size, hash.low, hash.high]
  }

  #storeMessage(id: string, response: CommandResponse): void {
    if (response instanceof RejectedResponse) {
      this.#messages.set(copyRow(id, response.message.slice(0, messageLengthMax)), noJournal)
    } else {
      this.#messages.delete(id, noJournal)
    }
  }

  #flush(): void {
    for (const [id, record] of this.#writeBuffer) this.#tree.set(copyRow(id, record), noJournal)
    this.#writeBuffer.clear()
    this.#firstExpiryMs = this.#findFirstExpiry()
  }

  #findFirstExpiry(): number {
    const first = this.#findFirstToExpire()
    if (first === undefined) return Number.POSITIVE_INFINITY

    const [_id, record] = first
    return expiryOf(record)
  }

  #findFirstToExpire(): [id: string, record: KeyRecord] | undefined {
    return this.#tree.indexedPairs('expiry', wholeIndex).next().value
  }

  /** Adds a record's size to the usage of its client and its pool, or subtracts it. */
  #adjustUsage(id: string, record: KeyRecord, sign: 1 | -1): void {
    const client = parseClient(id)
    const pool = choosePool(client, isOperatorKey(record))
    const deltaBytes = sign * estimateRecordBytes(id, record)
    this.#bytesByPool[pool] += deltaBytes

    const clientBytes = this.usedBytes(pool, client) + deltaBytes
    if (clientBytes === 0) {
      this.#bytesByClient[pool].delete(client)
    } else {
      this.#bytesByClient[pool].set(client, clientBytes)
    }
  }
}

export function choosePool(client: string, isOperator: boolean): IdempotencyPool {
  if (isUserName(client)) return 'users'
  return isOperator ? 'operators' : 'clients'
}

/** Combines a client and its key. Both may contain any character, so a length prefix marks the boundary. */
export function toKeyId(client: string, key: string): string {
  return `${client.length} ${client}${key}`
}

function parseClient(id: string): string {
  const length = Number.parseInt(id, 10)
  const start = id.indexOf(' ') + 1
  return id.slice(start, start + length)
}

function estimateRecordBytes(id: string, record: KeyRecord): number {
  const response = responseOf(record)
  const bytes = overheadBytes + id.length + response.length
  return response.startsWith(rejectedPrefix) ? bytes + messageBytes : bytes
}

/** The values follow each other, because wrapping them in an array could exceed the maximum nesting depth. */
function encodeResponse(response: CommandResponse): string {
  if (response === failedResponse) return encodeAsString(['failed'])
  if (response instanceof RejectedResponse) return encodeAsString(['rejected', response.code, response.data])
  return encodeAsString(['result', response])
}

function decodeResponse(encoded: string, message: string): CommandResponse {
  const reader = new Reader(Buffer.from(encoded, 'latin1'))
  const readValue = (): unknown => frozenCopy(decodeNext(reader), 'A remembered response')

  const kind = decodeNext(reader)
  if (kind === 'failed') return failedResponse
  if (kind === 'result') return readValue()

  const code = String(readValue())
  const data = readValue()
  return new RejectedResponse(code, message, data)
}
