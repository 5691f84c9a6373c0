// Keeps track of each command from the call of `submit` to its outcome. A command waits in the queue until
// the limits admit it. The engine then knows it by its `request`. Once it is sent, it has a `number` in this
// replica's session (docs/protocol/sessions.md).

import { TransientMap } from '@quorate/util'
import { type Outcome, QuorateError } from '../../errors.ts'
import type { ParsedCommand } from '../../machine/history/machine-view.ts'
import { withCaller } from '../../machine/run/caller.ts'
import { digestCommand, encodeVariants } from '../../machine/run/commands.ts'
import type { CommandOutcome } from '../../machine/run/responses.ts'
import { type KeyedInput, keyedCommand, rejectionError } from '../../machine/state/idempotency.ts'
import type { Clock } from '../../ports/clock.ts'
import type { Input } from '../../protocol/input.ts'
import {
  commandFailed,
  givenUp,
  lostByDivergence,
  overloaded,
  sessionExpired,
  withCommandName,
} from './call-errors.ts'
import {
  type GiveUpReason,
  type OnceOptions,
  onGiveUp,
  type SubmitOptions,
  throwIfAborted,
} from './call-options.ts'

/**
 * Behaviour of `submit` when too many commands are open: wait until some have completed, or reject with
 * `Overloaded`.
 */
export type Overload = 'wait' | 'reject'

interface SubmissionsOptions {
  readonly overload: Overload
  readonly clock: Clock
  readonly commandBytesMax: number
  /** The version of the machine that this replica has applied. */
  version(): number
  limits(): { readonly openCommandsMax: number; readonly openBytesMax: number }
  input(input: Input): void
}

interface Submission {
  readonly name: string
  readonly rejection: ParsedCommand['rejection']
  readonly command: Uint8Array
  readonly resolve: (result: unknown) => void
  readonly reject: (error: unknown) => void
  onApplied: SubmitOptions['onApplied']
  /** Stops waiting for the caller's deadline and signal. */
  disarm: () => void
  /** Identifies the command in the engine until it has a number. */
  request: number
  /** Number in this replica's session; 0 until the command is sent. */
  number: number
}

const nothing = (): void => {}

/** Makes a submission without object spread (`...`), which would cost 60 % more CPU time per command. */
const submissionOf = (
  name: string,
  rejection: Submission['rejection'],
  command: Uint8Array,
  resolve: Submission['resolve'],
  reject: Submission['reject'],
): Submission => ({
  name,
  rejection,
  command,
  resolve,
  reject,
  onApplied: undefined,
  disarm: nothing,
  request: 0,
  number: 0,
})

export class Submissions {
  readonly #options: SubmissionsOptions
  /** Commands that wait until the limits admit them, in order. */
  readonly #queue = new Set<Submission>()
  readonly #byRequest = new TransientMap<number, Submission>()
  readonly #byNumber = new TransientMap<number, Submission>()
  /** Total size of the admitted commands. */
  #bytes = 0
  #lastRequest = 0

  constructor(options: SubmissionsOptions) {
    this.#options = options
  }

  /** The commands that have no response yet, as `ReplicaStatus` describes them. */
  get pending(): { readonly commands: number; readonly waiting: number; readonly bytes: number } {
    const waiting = this.#queue.size
    return { commands: waiting + this.#admitted, waiting, bytes: this.#bytes }
  }

  get #admitted(): number {
    return this.#byRequest.size + this.#byNumber.size
  }

  /** Submits a command. The caller has checked `call`. */
  submit(parse: () => ParsedCommand, call: SubmitOptions): Promise<unknown> {
    return new Promise((resolve, reject) => {
      throwIfAborted(call)
      const { overload, clock } = this.#options
      const parsed = parse()
      const submission = submissionOf(
        parsed.name,
        parsed.rejection,
        this.#prepare(parsed, call),
        resolve,
        reject,
      )
      submission.onApplied = call.onApplied
      if (this.#queue.size === 0 && this.#fits(submission)) this.#start(submission)
      else if (overload === 'wait') this.#queue.add(submission)
      else throw overloaded(this.#admitted, this.#bytes)
      submission.disarm = onGiveUp(clock, call, (reason, cause) => this.#giveUp(submission, reason, cause))
    })
  }

  /** Submits a command of Quorate itself, for which the limits do not apply. */
  submitOwn(name: string, input: unknown, call: OnceOptions = {}): Promise<unknown> {
    return new Promise((resolve, reject) => {
      const variants = [{ input }]
      const submission = submissionOf(
        name,
        null,
        this.#prepare({ name, given: input, variants }, call),
        resolve,
        reject,
      )
      this.#start(submission)
      const { clock } = this.#options
      submission.disarm = onGiveUp(clock, call, (reason, cause) => this.#giveUp(submission, reason, cause))
    })
  }

  /** The engine is sending these requests. Their numbers are consecutive, and start with `first`. */
  numbered(first: number, requests: readonly number[]): void {
    let number = first
    for (const request of requests) {
      const submission = this.#byRequest.get(request) as Submission
      this.#byRequest.delete(request)
      submission.number = number
      this.#byNumber.set(number, submission)
      number += 1
    }
  }

  outcomes(outcomes: readonly CommandOutcome[], costsMs: readonly (number | undefined)[]): void {
    for (const [place, outcome] of outcomes.entries()) {
      const submission = this.#take(outcome.number)
      const costMs = costsMs[place]
      if (costMs !== undefined) submission?.onApplied?.(costMs)
      if (outcome.type === 'result') submission?.resolve(outcome.result)
      else if (outcome.type === 'rejected') {
        submission?.reject(
          rejectionError(outcome.rejection) ?? withCommandName(outcome.rejection, submission.name),
        )
      } else if (outcome.type === 'failed') submission?.reject(commandFailed(outcome.failure))
      else if (outcome.type === 'other-version') {
        submission?.reject(submission.rejection?.(this.#options.version()))
      } else if (submission !== undefined) {
        throw new Error(`The open command ${outcome.number} is ${outcome.type}`)
      }
    }
  }

  expired(numbers: readonly number[]): void {
    for (const number of numbers) this.#take(number)?.reject(sessionExpired())
  }

  /**
   * Submits unsent commands again, after the replica has started over. Commands that were sent fail, because
   * the new engine does not know them.
   */
  resubmit(): void {
    for (const { request, command } of this.#byRequest.values()) {
      this.#options.input({ type: 'submit', request, command })
    }
    for (const number of [...this.#byNumber.keys()]) this.#take(number)?.reject(lostByDivergence())
  }

  end(errorOf: (outcome: Outcome) => QuorateError): void {
    for (const submission of [...this.#queue, ...this.#byRequest.values(), ...this.#byNumber.values()]) {
      submission.disarm()
      submission.reject(errorOf(submission.number === 0 ? 'unapplied' : 'unknown'))
    }
    this.#queue.clear()
    this.#byRequest.clear()
    this.#byNumber.clear()
    this.#bytes = 0
  }

  /** Gives waiting commands to the engine in order, as far as the limits allow. */
  admitQueued(): void {
    for (const submission of this.#queue) {
      if (!this.#fits(submission)) return
      this.#queue.delete(submission)
      this.#start(submission)
    }
  }

  /** Whether the limits admit a command now. Even a command above `openBytesMax` fits if no other is open. */
  #fits({ command }: Submission): boolean {
    const { openCommandsMax, openBytesMax } = this.#options.limits()
    const count = this.#admitted
    return count === 0 || (count < openCommandsMax && this.#bytes + command.length <= openBytesMax)
  }

  /** Encodes the command with its idempotency key and its caller, if it has them. */
  #prepare(
    { name, given, variants }: Omit<ParsedCommand, 'rejection'>,
    { idempotency, caller }: SubmitOptions,
  ): Uint8Array {
    if (idempotency === undefined) {
      return this.#checkSize(name, encodeVariants(...withCaller(name, variants, caller)))
    }
    const {
      client,
      key,
      notAfterMs = null,
      fingerprint = [name, given],
      retryOn = null,
      sequence = 0,
      isOperator = false,
    } = idempotency
    // A schema may add other defaults to the next copy, such as a random id.
    const digest = digestCommand(name, fingerprint)
    const keyed = variants.map((variant) => ({
      ...variant,
      input: [
        client,
        key,
        notAfterMs,
        digest,
        name,
        variant.input,
        retryOn,
        sequence,
        isOperator,
      ] satisfies KeyedInput,
    }))
    return this.#checkSize(name, encodeVariants(...withCaller(keyedCommand, keyed, caller)))
  }

  #checkSize(name: string, command: Uint8Array): Uint8Array {
    const { commandBytesMax } = this.#options
    if (command.length <= commandBytesMax) return command
    throw new QuorateError(
      'BadOption',
      `The command '${name}' has ${command.length} bytes, but one message of the transport has room for ${commandBytesMax}. ` +
        'Submit less at a time',
      { outcome: 'unapplied' },
    )
  }

  #start(submission: Submission): void {
    this.#bytes += submission.command.length
    submission.request = ++this.#lastRequest
    this.#byRequest.set(submission.request, submission)
    this.#options.input({ type: 'submit', request: submission.request, command: submission.command })
  }

  /** Removes and returns a command that is being completed; `undefined` if it is not open. */
  #take(number: number): Submission | undefined {
    const submission = this.#byNumber.get(number)
    if (submission === undefined) return undefined
    this.#byNumber.delete(number)
    submission.disarm()
    this.#release(submission)
    return submission
  }

  #release({ command }: Submission): void {
    this.#bytes -= command.length
    this.admitQueued()
  }

  /** A command that was sent counts as open until it is applied, even if its caller has given up. */
  #giveUp(submission: Submission, reason: GiveUpReason, cause: unknown): void {
    const { request, number, reject } = submission
    if (number > 0) {
      reject(givenUp(reason, cause, 'after the command was sent. It may still be applied', 'unknown'))
      return
    }
    reject(givenUp(reason, cause, 'before the command was sent. It will never be applied', 'unapplied'))
    // The next command in the queue may be smaller and fit.
    if (this.#queue.delete(submission)) this.admitQueued()
    else if (this.#byRequest.delete(request)) {
      this.#options.input({ type: 'withdraw', request })
      this.#release(submission)
    }
  }
}
