// Idempotency keys (R10.8). A session protects a command between its replica and the group. A key extends
// this to the remote client, which may send the command again, through any replica. The group remembers each
// key with the outcome of its command, and responds to every copy with this outcome. With sequence numbers,
// one key serves a series of commands, and only the last outcome stays (R10.12).

import { QuorateError, type Rejection } from '../../errors.ts'
import { Reader, read } from '../data/decode.ts'
import { encodeAll } from '../data/encode.ts'
import { frozenCopy } from '../data/frozen-copy.ts'
import type { MachineLimits } from '../define/limits.ts'
import { type Caller, isUserName, readCaller } from '../run/caller.ts'
import type { Command, CommandSource } from '../run/commands.ts'
import { type CommandResponse, failedResponse, RejectedResponse } from '../run/responses.ts'
import { copyRow, TableTree } from '../tables/table-tree.ts'

/** Makes a command take effect only once, however often it is submitted, and through whichever replicas. */
export interface Idempotency {
  /** Owner of the key, in at most 255 characters. Clients cannot see or block each other's keys. */
  readonly client: string
  /** Names the command among those of its client, in at most 255 characters. A UUID will do. */
  readonly key: string
  /**
   * Number of the command among those with this key, from 1 on. The key is then a client id, as in section
   * 6.3 of Ongaro's dissertation, with one open command at a time. A higher number replaces the remembered
   * outcome, and a lower one fails with `CommandExpired`. It needs `notAfterMs`. Default: the key names only
   * one command.
   */
  readonly sequence?: number | undefined
  /**
   * Cluster time after which the group rejects the command, at most a day ahead. All copies must name the
   * same time. The group keeps the key until shortly after it, so no copy can ever be applied as a new
   * command.
   *
   * Default: none. The group then keeps the key for `limits.idempotencyKeyMs`, and takes a later copy for a
   * new command.
   */
  readonly notAfterMs?: number | undefined
  /**
   * Values that all copies share, such as the client's request. A command with the same key and another
   * fingerprint fails with `KeyReused`. Default: the command's name and input.
   */
  readonly fingerprint?: readonly unknown[] | undefined
  /**
   * Code of a rejection that the group does not remember, so that the next copy runs again. Default: none.
   */
  readonly retryOn?: string | undefined
  /**
   * Whether the key uses the room that is reserved for operators, which other clients cannot fill. Default:
   * false.
   */
  readonly isOperator?: boolean | undefined
}

/** Name of the command that carries another command with its key. */
export const keyedCommand = '$once'

/**
 * Input of `keyedCommand`. `digest` stands for the command as its client gave it, before a schema parsed it.
 */
export type KeyedInput = readonly [
  client: string,
  key: string,
  notAfterMs: number | null,
  digest: number,
  name: string,
  input: unknown,
  retryOn?: string | null,
  sequence?: number,
  isOperator?: boolean,
]

/** Maximum length of a key, and of the name of its client. */
export const idempotencyKeyLengthMax = 255

/**
 * A key outlives its `notAfterMs` by this time. Meanwhile, a missing key proves that the command was never
 * applied.
 */
const graceMs = 10_000

/**
 * `notAfterMs` may be at most this far ahead. Otherwise, one mistake could use up a client's bytes for ever.
 */
const aheadMsMax = 86_400_000

/** Memory of a remembered key without its text and its outcome, as measured on Node.js 20. */
const overheadBytes = 450

/** A key keeps this many characters of a rejection's message. */
const messageLengthMax = 400

/** Each message counts with this size, because its real length may differ between replicas (R13.8). */
const messageBytes = 2 * messageLengthMax

/**
 * The clients whose idempotency keys have a common limit: a service's users, its operators, and all others.
 */
export type IdempotencyPool = 'users' | 'operators' | 'clients'

/** A lower limit of the state does not shrink the pools. Deletions need keys, too. */
const stateBytesMin = 16 * 1024 * 1024

/** Returns the limit of each pool. */
export const findPoolBytesMax = (stateBytesMax: number): number => Math.max(stateBytesMax, stateBytesMin) / 4

function poolOf(client: string, isOperator: boolean): IdempotencyPool {
  if (isUserName(client)) return 'users'
  return isOperator ? 'operators' : 'clients'
}

/**
 * An idle group drops expired keys after this delay, so that it needs at most one entry in this time for
 * them.
 */
const sweepDelayMs = 10_000

/** Each entry drops this many more expired keys than it adds. More would stall the replicas. */
const sweptPerEntry = 1_000

/**
 * Maximum number and length of the outcomes that wait for the tree. Writing them all takes a few
 * milliseconds.
 */
const unwrittenMax = { count: 512, length: 1024 }

/** `response` has one character for each byte. A Uint8Array would double the memory of a key. */
type Remembered = readonly [
  expiresAtMs: number,
  digest: number,
  response: string,
  sequence: number,
  isOperator: boolean,
]

/** The keys in a snapshot. */
export type SavedKeys = readonly [keys: TableTree, messages: TableTree]

const byExpiry = { expiry: (value: unknown) => (value as Remembered)[0] }
const everything = { from: undefined, below: undefined, reverse: false }

/** The keys change only after an entry has succeeded, so there is nothing to undo. */
const noUndo = { note: () => {} }

const idOf = (client: string, key: string): string => `${client.length} ${client}${key}`

function clientOf(id: string): string {
  const start = id.indexOf(' ') + 1
  return id.slice(start, start + Number.parseInt(id, 10))
}

const rejectedPrefix = Buffer.from(encodeAll(['rejected'])).toString('latin1')

const bytesOf = (id: string, [, , response]: Remembered): number =>
  overheadBytes + id.length + response.length + (response.startsWith(rejectedPrefix) ? messageBytes : 0)

/** The keys that the group remembers. */
export class IdempotencyKeys {
  readonly #tree: TableTree
  /** Messages of the remembered rejections. The fingerprint does not cover them (R13.8). */
  readonly #messages: TableTree
  /**
   * Outcomes that the tree does not have yet. A client id replaces its outcome many times between two digests
   * (R10.12).
   */
  readonly #unwritten = new Map<string, Remembered>()
  readonly #bytesByClient: Record<IdempotencyPool, Map<string, number>> = {
    users: new Map(),
    operators: new Map(),
    clients: new Map(),
  }
  readonly #bytesByPool = { users: 0, operators: 0, clients: 0 }
  /** No key expires earlier. The time is exact while the tree has all outcomes. */
  #firstExpiryMs: number

  constructor([keys, messages]: SavedKeys = [new TableTree(), new TableTree()]) {
    this.#tree = keys.indexedBy(byExpiry)
    this.#messages = messages.copy()
    for (const [id, each] of this.#tree.pairs()) this.#count(id, each as Remembered, 1)
    this.#firstExpiryMs = this.#findFirstExpiry()
  }

  /**
   * Cluster time at which an entry is needed to drop expired keys. Between two digests, it may be too early.
   */
  get nextMs(): number {
    return this.#firstExpiryMs + sweepDelayMs
  }

  get(id: string): Remembered | undefined {
    return this.#unwritten.get(id) ?? (this.#tree.get(id) as Remembered | undefined)
  }

  /** Returns the response that a key remembers. */
  respond(id: string, [, , response]: Remembered): CommandResponse {
    return decodeResponse(Buffer.from(response, 'latin1'), String(this.#messages.get(id) ?? ''))
  }

  /** Estimated memory of all keys. */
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

  bytesOf(pool: IdempotencyPool, client: string): number {
    return this.#bytesByClient[pool].get(client) ?? 0
  }

  add(
    { id, expiresAtMs, digest, sequence, isOperator }: FirstCopy,
    response: CommandResponse,
    nowMs: number,
  ): void {
    const earlier = this.get(id)
    const remembered: Remembered = [
      // R10.12: an earlier command may have a later deadline.
      Math.max(expiresAtMs, earlier?.[0] ?? expiresAtMs),
      digest,
      Buffer.from(encodeResponse(response)).toString('latin1'),
      sequence,
      isOperator,
    ]
    if (response instanceof RejectedResponse) {
      this.#messages.set(copyRow(id, response.message.slice(0, messageLengthMax)), noUndo)
    } else {
      this.#messages.delete(id, noUndo)
    }
    this.#unwritten.set(id, remembered)
    this.#count(id, remembered, 1)
    if (earlier !== undefined) this.#count(id, earlier, -1)
    this.#firstExpiryMs = Math.min(this.#firstExpiryMs, remembered[0])
    if (this.#unwritten.size > unwrittenMax.count || remembered[2].length > unwrittenMax.length) this.#write()
    this.sweep(nowMs, 1)
  }

  /** Drops up to `most` keys that have expired. */
  sweep(nowMs: number, most: number = sweptPerEntry): void {
    if (this.#firstExpiryMs < nowMs) this.#write()
    for (let left = most; left > 0 && this.#firstExpiryMs < nowMs; left--) {
      const [id, remembered] = this.#first() as [string, Remembered]
      this.#tree.delete(id, noUndo)
      this.#messages.delete(id, noUndo)
      this.#count(id, remembered, -1)
      this.#firstExpiryMs = this.#findFirstExpiry()
    }
  }

  /** Returns the keys for a snapshot. Later changes do not affect the result. */
  save(): SavedKeys {
    this.#write()
    return [this.#tree.snapshot(), this.#messages.snapshot()]
  }

  /** Returns a small value that is equal for equal keys. */
  fingerprint(): unknown {
    this.#write()
    const { size, hash } = this.#tree
    return [size, hash.low, hash.high]
  }

  #write(): void {
    for (const [id, remembered] of this.#unwritten) this.#tree.set(copyRow(id, remembered), noUndo)
    this.#unwritten.clear()
    this.#firstExpiryMs = this.#findFirstExpiry()
  }

  #findFirstExpiry(): number {
    return this.#first()?.[1][0] ?? Number.POSITIVE_INFINITY
  }

  #first(): [string, Remembered] | undefined {
    return this.#tree.indexedPairs('expiry', everything).next().value
  }

  /** Adds a key to its client and its pool, or subtracts it. */
  #count(id: string, remembered: Remembered, sign: 1 | -1): void {
    const client = clientOf(id)
    const pool = poolOf(client, remembered[4])
    const change = sign * bytesOf(id, remembered)
    this.#bytesByPool[pool] += change
    const bytes = this.bytesOf(pool, client) + change
    if (bytes === 0) this.#bytesByClient[pool].delete(client)
    else this.#bytesByClient[pool].set(client, bytes)
  }
}

/** The first command of an entry with a key, or a sequence number, that the group does not know. */
interface FirstCopy {
  readonly id: string
  readonly sequence: number
  readonly place: number
  readonly digest: number
  readonly expiresAtMs: number
  readonly isOperator: boolean
  /** `null` if a copy in this entry needs every outcome to be final. */
  retryOn: string | null
}

/**
 * The fate of a command with a key: it runs, it gets the response of another command of its entry, or it gets
 * `response`.
 */
type Verdict = 'runs' | { readonly copyOf: number } | { readonly response: CommandResponse }

/**
 * The commands of an entry, as the machine sees them. It gets a command with a key like any other, but only
 * the first copy. `finish` then supplies the responses to the other copies.
 */
export class KeyedCommands implements CommandSource {
  readonly count: number
  name: string | null = null
  input: unknown
  caller: Caller | null = null
  readonly #commands: CommandSource
  readonly #keys: IdempotencyKeys
  readonly #limits: MachineLimits
  readonly #nowMs: number
  readonly #stateBytesMax: number
  /** By place. A command can be read several times, and must get the same verdict each time. */
  readonly #verdicts = new Map<number, Verdict>()
  readonly #firstCopies: FirstCopy[] = []
  /** The first copy with the highest sequence number, by key. */
  readonly #latest = new Map<string, FirstCopy>()

  constructor(
    commands: CommandSource,
    keys: IdempotencyKeys,
    limits: MachineLimits,
    nowMs: number,
    stateBytesMax: number,
  ) {
    this.count = commands.count
    this.#commands = commands
    this.#keys = keys
    this.#limits = limits
    this.#nowMs = nowMs
    this.#stateBytesMax = stateBytesMax
  }

  read(place: number): void {
    this.#commands.read(place)
    const carried = readCaller(this.#commands.name, this.#commands.input)
    const { name, input } = carried ?? this.#commands
    this.caller = carried?.caller ?? null
    this.name = name
    this.input = input
    if (name !== keyedCommand) return
    const verdict = this.#verdicts.get(place) ?? this.#judge(place, input)
    this.#verdicts.set(place, verdict)
    if (verdict === 'runs') Object.assign(this, withoutKey({ name, input }))
    else this.name = null
  }

  encoded(): Uint8Array {
    return this.#commands.encoded()
  }

  /** Remembers the new keys with the machine's `responses`. Returns the responses to all commands. */
  finish(responses: readonly CommandResponse[]): readonly CommandResponse[] {
    if (this.#verdicts.size === 0) return responses
    for (const first of this.#firstCopies) {
      const response = responses[first.place]
      const isRetried = response instanceof RejectedResponse && response.code === first.retryOn
      if (!isRetried) this.#keys.add(first, response, this.#nowMs)
    }
    return responses.map((response, place) => {
      const verdict = this.#verdicts.get(place) ?? 'runs'
      if (verdict === 'runs') return response
      return 'copyOf' in verdict ? responses[verdict.copyOf] : verdict.response
    })
  }

  #judge(place: number, input: unknown): Verdict {
    if (!isKeyedInput(input)) return { response: failedResponse }
    const [client, key, notAfterMs, digest, , , retryOn = null, sequence = 0, isOperator = false] = input
    const id = idOf(client, key)
    const verdict = this.#judgeCopy(id, input)
    if (verdict !== null) return verdict
    const lateMs = this.#nowMs - (notAfterMs ?? this.#nowMs)
    if (lateMs > 0) return reject(lateMs > graceMs ? '$forgotten' : '$late')
    if (-lateMs > aheadMsMax) return reject('$early')
    // Keys count from the next entry on, because the sizes of their outcomes are not known yet.
    // A client may use as much as is still free, so it always leaves room for others.
    const pool = poolOf(client, isOperator)
    const freeBytes = this.#keys.freeBytes(pool, this.#stateBytesMax)
    if (this.#keys.bytesOf(pool, client) >= Math.min(this.#limits.idempotencyBytesMax, freeBytes)) {
      return reject('$full')
    }
    const expiresAtMs =
      notAfterMs === null ? this.#nowMs + this.#limits.idempotencyKeyMs : notAfterMs + graceMs
    const first = { id, sequence, place, digest, expiresAtMs, isOperator, retryOn }
    this.#firstCopies.push(first)
    this.#latest.set(id, first)
    return 'runs'
  }

  /** Returns `null` if the command is no copy of a known one. */
  #judgeCopy(id: string, [, , , digest, , , retryOn = null, sequence = 0]: KeyedInput): Verdict | null {
    const first = this.#latest.get(id)
    const remembered = this.#keys.get(id)
    if (sequence < (first?.sequence ?? remembered?.[3] ?? 0)) return reject('$superseded')
    if (remembered?.[3] === sequence) {
      return remembered[1] === digest ? { response: this.#keys.respond(id, remembered) } : reject('$reused')
    }
    if (first?.sequence !== sequence) return null
    if (first.digest !== digest) return reject('$reused')
    if (first.retryOn !== retryOn) first.retryOn = null
    return { copyOf: first.place }
  }
}

/** Returns the command that `keyedCommand` carries. Other commands are returned as they are. */
export function withoutKey(command: Command): Command {
  const { name, input } = command
  return name === keyedCommand && isKeyedInput(input) ? { name: input[4], input: input[5] } : command
}

export const isIdempotencyName = (name: unknown): boolean =>
  typeof name === 'string' && name !== '' && name.length <= idempotencyKeyLengthMax

/** Every process that Corosync admits can submit any input (R14.10). */
function isKeyedInput(input: unknown): input is KeyedInput {
  if (!Array.isArray(input)) return false
  const [client, key, notAfterMs, digest, name, , , sequence = 0, isOperator = false] = input
  const hasTime = notAfterMs === null || Number.isFinite(notAfterMs)
  const hasCommand = Number.isFinite(digest) && typeof name === 'string' && name !== keyedCommand
  return (
    isIdempotencyName(client) &&
    isIdempotencyName(key) &&
    hasTime &&
    hasCommand &&
    Number.isSafeInteger(sequence) &&
    typeof isOperator === 'boolean'
  )
}

/** Writes the values side by side. In an array, a value of the highest permitted depth would be too deep. */
function encodeResponse(response: CommandResponse): Uint8Array {
  if (response === failedResponse) return encodeAll(['failed'])
  if (response instanceof RejectedResponse) return encodeAll(['rejected', response.code, response.data])
  return encodeAll(['result', response])
}

function decodeResponse(bytes: Uint8Array, message: string): CommandResponse {
  const reader = new Reader(bytes)
  const kind = read(reader)
  const next = (): unknown => frozenCopy(read(reader), 'A remembered response')
  if (kind === 'failed') return failedResponse
  return kind === 'result' ? next() : new RejectedResponse(`${next()}`, message, next())
}

/** The group's rejections. Sessions keep them as rejections with these codes. */
const rejections = {
  $reused: [
    'KeyReused',
    'unapplied',
    'This idempotency key was already used for another command or input. Use a new key for each command',
  ],
  $late: [
    'CommandExpired',
    'unapplied',
    'The deadline of the command has passed. It was not applied, and never will be',
  ],
  $forgotten: [
    'CommandExpired',
    'unknown',
    'The deadline of the command passed long ago. The group no longer knows whether it applied an earlier copy',
  ],
  $superseded: [
    'CommandExpired',
    'unknown',
    'This client id has since sent a command with a higher sequence number. Use a separate id for each concurrent command',
  ],
  $early: [
    'InvalidInput',
    'unapplied',
    'The deadline of the command must be a cluster time that is at most a day ahead',
  ],
  $full: [
    'TooManyKeys',
    'unapplied',
    'The idempotency keys of this client have reached limits.idempotencyBytesMax, or their share of the memory. Try again when some have expired',
  ],
} as const

const reject = (code: keyof typeof rejections): Verdict => ({
  response: new RejectedResponse(code, '', undefined),
})

/** Returns the error for the caller if a rejection stands for a rejection of the group; otherwise `null`. */
export function rejectionError({ code }: Rejection): QuorateError | null {
  if (!Object.hasOwn(rejections, code)) return null
  const [errorCode, outcome, message] = rejections[code as keyof typeof rejections]
  return new QuorateError(errorCode, message, { outcome })
}
