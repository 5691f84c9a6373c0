// Deduplicates the commands of one log entry by their idempotency keys (R10.8, R10.12).
//
// `KeyedCommands` sits between the entry's batch and the machine. It strips the envelopes that carry a
// command's caller and key, and lets only the first copy of each keyed command run. Any other copy gets the
// first copy's response, whether that ran in an earlier entry or in this one. The stored keys do not change
// until `finish`, so an entry that is rolled back leaves no trace in them.

import type { MachineLimits } from '../define/limits.ts'
import { type Caller, readCaller } from '../run/caller.ts'
import type { CommandSource } from '../run/commands.ts'
import { type CommandResponse, failedResponse, RejectedResponse } from '../run/responses.ts'
import {
  isKeyedInput,
  type KeyedInput,
  type KeyRejectionCode,
  keyedCommand,
  withoutKey,
} from './idempotency.ts'
import {
  choosePool,
  commandDigestOf,
  type IdempotencyKeys,
  type NewKey,
  sequenceOf,
  toKeyId,
} from './idempotency-keys.ts'

/**
 * A key is kept for this long after its command's deadline. During this time, a missing key proves that the
 * command was never applied.
 */
const graceMs = 10_000

/** How far ahead a deadline may be. Without a limit, one mistake could use up a client's quota forever. */
const deadlineAheadMsMax = 86_400_000

/** One copy of a keyed command in the current entry. */
interface Copy extends NewKey {
  /** Position of the command in the batch. */
  readonly index: number

  readonly client: string
  readonly notAfterMs: number | null

  /** A rejection code that must not be remembered, or `null` if every outcome is final. */
  retryOn: string | null
}

/** A keyed command either runs, shares the response of a copy in the same entry, or has a known response. */
type Verdict = 'runs' | { readonly firstCopy: Copy } | { readonly response: CommandResponse }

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

  /** Verdicts by position. A command can be prepared several times, and must get the same one each time. */
  readonly #verdicts = new Map<number, Verdict>()

  /** The keyed commands that run in this entry, in order. */
  readonly #firstCopies: Copy[] = []

  /** For each key id, the item of `#firstCopies` with the highest sequence number. */
  readonly #latestById = new Map<string, Copy>()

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

  /** Unwraps a command and, the first time, decides whether it runs. If it must not, `name` is `null`. */
  prepare(index: number): void {
    this.#commands.prepare(index)

    const unwrapped = readCaller(this.#commands.name, this.#commands.input)
    const { name, input } = unwrapped ?? this.#commands
    this.caller = unwrapped?.caller ?? null
    this.name = name
    this.input = input
    if (name !== keyedCommand) return

    if (!this.#verdicts.has(index)) this.#recordVerdict(index, input)

    if (this.#verdicts.get(index) === 'runs') {
      const command = withoutKey({ name, input })
      this.name = command.name
      this.input = command.input
    } else {
      this.name = null
    }
  }

  encoded(): Uint8Array {
    return this.#commands.encoded()
  }

  /** Stores the new keys with the machine's responses, and fills in the responses to the skipped commands. */
  finish(responses: readonly CommandResponse[]): readonly CommandResponse[] {
    if (this.#verdicts.size === 0) return responses

    for (const copy of this.#firstCopies) {
      const response = responses[copy.index]
      const willRetry = response instanceof RejectedResponse && response.code === copy.retryOn
      if (!willRetry) this.#keys.add(copy, response, this.#nowMs)
    }

    return responses.map((response, index) => {
      const verdict = this.#verdicts.get(index)
      if (verdict === undefined || verdict === 'runs') return response
      return 'firstCopy' in verdict ? responses[verdict.firstCopy.index] : verdict.response
    })
  }

  #recordVerdict(index: number, input: unknown): void {
    if (!isKeyedInput(input)) {
      this.#verdicts.set(index, { response: failedResponse })
      return
    }

    const copy = this.#parseCopy(index, input)
    const verdict = this.#decideIfKnown(copy) ?? this.#decideForNew(copy)
    this.#verdicts.set(index, verdict)

    if (verdict === 'runs') {
      this.#firstCopies.push(copy)
      this.#latestById.set(copy.id, copy)
    } else if ('firstCopy' in verdict && verdict.firstCopy.retryOn !== copy.retryOn) {
      // Both copies get the same response. One of them will treat it as final, so it must be remembered.
      verdict.firstCopy.retryOn = null
    }
  }

  #parseCopy(index: number, input: KeyedInput): Copy {
    const [client, key, notAfterMs, digest, _name, _input, retryOn = null, sequence = 0, isOperator = false] =
      input

    const id = toKeyId(client, key)
    const expiresAtMs =
      notAfterMs === null ? this.#nowMs + this.#limits.idempotencyKeyMs : notAfterMs + graceMs
    return { id, sequence, digest, expiresAtMs, isOperator, index, client, notAfterMs, retryOn }
  }

  /** Returns the verdict if the key has been used with this or a higher sequence number, or else `null`. */
  #decideIfKnown({ id, sequence, digest }: Copy): Verdict | null {
    const stored = this.#keys.get(id)
    const pending = this.#latestById.get(id)

    const storedSequence = stored === undefined ? 0 : sequenceOf(stored)
    const latestSequence = pending?.sequence ?? storedSequence
    if (sequence < latestSequence) return reject('$superseded')

    if (stored !== undefined && storedSequence === sequence) {
      if (commandDigestOf(stored) !== digest) return reject('$reused')
      return { response: this.#keys.readResponse(id, stored) }
    }

    if (pending?.sequence === sequence) {
      if (pending.digest !== digest) return reject('$reused')
      return { firstCopy: pending }
    }

    return null
  }

  /** Lets a new command run if its deadline is acceptable and its client has room for another key. */
  #decideForNew({ client, notAfterMs, isOperator }: Copy): Verdict {
    if (notAfterMs !== null) {
      const lateMs = this.#nowMs - notAfterMs
      if (lateMs > 0) return reject(lateMs > graceMs ? '$forgotten' : '$late')
      if (notAfterMs - this.#nowMs > deadlineAheadMsMax) return reject('$early')
    }

    // A client may only use as much as is still free in its pool, so it always leaves room for others. Keys
    // from the current entry do not count yet, because the sizes of their responses are still unknown.
    const pool = choosePool(client, isOperator)
    const freeBytes = this.#keys.freeBytes(pool, this.#stateBytesMax)
    const quotaBytes = Math.min(this.#limits.idempotencyBytesMax, freeBytes)
    if (this.#keys.usedBytes(pool, client) >= quotaBytes) return reject('$full')

    return 'runs'
  }
}

function reject(code: KeyRejectionCode): Verdict {
  return { response: new RejectedResponse(code, '', undefined) }
}
