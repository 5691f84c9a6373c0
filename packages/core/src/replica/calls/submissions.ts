// Tracks each command from the call to `submit` until its outcome is known. A command goes through up to
// three stages:
//
// 1. Queued: it waits here because too many commands are open.
// 2. Admitted: the protocol engine holds it under a request id, and it can still be withdrawn.
// 3. Sent: it has a number in this replica's session (docs/protocol/state.md), and may be applied even if
//    the caller cancels.
//
// Admitted and sent commands are called open, and count toward the limits.

import { TransientMap } from '@quorate/util'
import type { QuorateError } from '../../errors.ts'
import type { ParsedCommand } from '../../machine/history/machine-view.ts'
import type { CommandOutcome } from '../../machine/run/responses.ts'
import { rejectionError } from '../../machine/state/idempotency.ts'
import type { Clock } from '../../ports/clock.ts'
import type { Input } from '../../protocol/input.ts'
import {
  callCancelled,
  commandFailed,
  copyError,
  lostByDivergence,
  overloaded,
  sessionExpired,
  statesDiffer,
  withCommandName,
} from './call-errors.ts'
import {
  type CancelReason,
  type OnceOptions,
  onCancel,
  type SubmitOptions,
  throwIfAborted,
} from './call-options.ts'
import { encodeSubmission } from './encode-submission.ts'

/** Decides whether `submit` waits or fails with `Overloaded` while too many commands are open. */
export type Overload = 'wait' | 'reject'

interface SubmissionsOptions {
  readonly overload: Overload
  readonly clock: Clock
  readonly commandBytesMax: number
  limits(): { readonly openCommandsMax: number; readonly openBytesMax: number }

  /** Returns the version of the machine that this replica has applied. */
  version(): number

  /** Passes an input to the protocol engine. */
  input(input: Input): void
}

interface Submission {
  readonly name: string
  readonly command: Uint8Array
  readonly resolve: (result: unknown) => void
  readonly reject: (error: unknown) => void
  onApplied: SubmitOptions['onApplied']

  /** Builds the error to report if the group runs a version for which the command has no input. */
  readonly versionError: ParsedCommand['versionError']

  /** Stops watching the caller's deadline and signal. */
  disarm: () => void

  /** The request id; 0 until the command is admitted. */
  request: number

  /** The number in this replica's session; 0 until the command is sent. */
  number: number
}

/**
 * The commands that a halt does not affect (R13.9). An operator needs them for tokens and for stopping a
 * node, and their results do not depend on the machine's state.
 */
const exemptCommands: ReadonlySet<string> = new Set(['$metadata', '$report', '$drain'])

const noop = (): void => {}

/** Takes the fields one by one, because spreading an object here would cost 60% more CPU time per command. */
function createSubmission(
  name: string,
  versionError: Submission['versionError'],
  command: Uint8Array,
  resolve: Submission['resolve'],
  reject: Submission['reject'],
): Submission {
  return {
    name,
    versionError,
    command,
    resolve,
    reject,
    onApplied: undefined,
    disarm: noop,
    request: 0,
    number: 0,
  }
}

export class Submissions {
  readonly #options: SubmissionsOptions
  readonly #queued = new Set<Submission>()
  readonly #admittedByRequest = new TransientMap<number, Submission>()
  readonly #sentByNumber = new TransientMap<number, Submission>()
  #openBytes = 0
  #lastRequest = 0

  constructor(options: SubmissionsOptions) {
    this.#options = options
  }

  /** Counts the commands that have no outcome yet, for `ReplicaStatus.pending`. */
  get pending(): { readonly commands: number; readonly waiting: number; readonly bytes: number } {
    const waiting = this.#queued.size
    return { commands: waiting + this.#openCount, waiting, bytes: this.#openBytes }
  }

  /** Submits one of the application's commands. `call` must already have been validated. */
  submit(parse: () => ParsedCommand, call: SubmitOptions): Promise<unknown> {
    return new Promise((resolve, reject) => {
      throwIfAborted(call)

      const { overload, clock, commandBytesMax } = this.#options
      const parsed = parse()
      const command = encodeSubmission(parsed, call, commandBytesMax)
      const submission = createSubmission(parsed.name, parsed.versionError, command, resolve, reject)
      submission.onApplied = call.onApplied

      if (this.#queued.size === 0 && this.#hasRoomFor(submission)) {
        this.#admit(submission)
      } else if (overload === 'wait') {
        this.#queued.add(submission)
      } else {
        throw overloaded(this.#openCount, this.#openBytes)
      }

      submission.disarm = onCancel(clock, call, (reason, cause) => this.#cancel(submission, reason, cause))
    })
  }

  /** Submits one of Quorate's own commands, which is admitted however many others are open. */
  submitInternal(name: string, input: unknown, call: OnceOptions = {}): Promise<unknown> {
    return new Promise((resolve, reject) => {
      const { clock, commandBytesMax } = this.#options
      const command = encodeSubmission(
        { name, rawInput: input, variants: [{ input }] },
        call,
        commandBytesMax,
      )
      const submission = createSubmission(name, null, command, resolve, reject)

      this.#admit(submission)
      submission.disarm = onCancel(clock, call, (reason, cause) => this.#cancel(submission, reason, cause))
    })
  }

  /** Admits queued commands in order, as far as the limits allow. */
  admitQueued(): void {
    for (const submission of this.#queued) {
      if (!this.#hasRoomFor(submission)) return

      this.#queued.delete(submission)
      this.#admit(submission)
    }
  }

  /** Records that the engine is sending these requests, numbered consecutively from `firstNumber`. */
  markSent(firstNumber: number, requests: readonly number[]): void {
    let number = firstNumber

    for (const request of requests) {
      const submission = this.#admittedByRequest.get(request) as Submission
      this.#admittedByRequest.delete(request)

      submission.number = number
      this.#sentByNumber.set(number, submission)
      number += 1
    }
  }

  /**
   * Delivers outcomes to the callers that are waiting for them.
   *
   * @param costsMs for each outcome, how long its reducer took, or `undefined` if it did not run
   */
  complete(outcomes: readonly CommandOutcome[], costsMs: readonly (number | undefined)[]): void {
    for (const [position, outcome] of outcomes.entries()) {
      const submission = this.#removeSent(outcome.number)
      if (submission === undefined) continue

      const costMs = costsMs[position]
      if (costMs !== undefined) submission.onApplied?.(costMs)
      this.#settle(submission, outcome)
    }
  }

  /** Rejects sent commands whose session has expired. */
  rejectExpired(numbers: readonly number[]): void {
    for (const number of numbers) {
      const submission = this.#removeSent(number)
      submission?.reject(sessionExpired())
    }
  }

  /** Rejects admitted commands that the engine will not send, because the replica is halted. */
  rejectUnsent(requests: readonly number[]): void {
    for (const request of requests) {
      // The caller may have cancelled the command meanwhile.
      const submission = this.#admittedByRequest.get(request)
      if (submission === undefined) continue

      this.#admittedByRequest.delete(request)
      submission.disarm()
      submission.reject(statesDiffer('unapplied'))
      this.#releaseCapacity(submission)
    }
  }

  /** Rejects sent commands whose results could be wrong, because the replica has halted. */
  rejectAbandoned(numbers: readonly number[]): void {
    for (const number of numbers) {
      const submission = this.#removeSent(number)
      submission?.reject(statesDiffer('unknown'))
    }
  }

  /**
   * Passes the admitted commands to the new engine after the replica has started over. Commands that were
   * already sent fail, because the new engine knows nothing about them.
   */
  resubmit(): void {
    for (const submission of this.#admittedByRequest.values()) this.#passToEngine(submission)

    for (const number of [...this.#sentByNumber.keys()]) {
      const submission = this.#removeSent(number)
      submission?.reject(lostByDivergence())
    }
  }

  rejectAll(reason: QuorateError): void {
    const submissions = [...this.#queued, ...this.#admittedByRequest.values(), ...this.#sentByNumber.values()]
    for (const submission of submissions) {
      submission.disarm()
      submission.reject(copyError(reason, wasSent(submission) ? 'unknown' : 'unapplied'))
    }

    this.#queued.clear()
    this.#admittedByRequest.clear()
    this.#sentByNumber.clear()
    this.#openBytes = 0
  }

  get #openCount(): number {
    return this.#admittedByRequest.size + this.#sentByNumber.size
  }

  #hasRoomFor({ command }: Submission): boolean {
    const { openCommandsMax, openBytesMax } = this.#options.limits()
    const openCount = this.#openCount

    // Without this exception, a command larger than `openBytesMax` could never be admitted.
    if (openCount === 0) return true
    return openCount < openCommandsMax && this.#openBytes + command.length <= openBytesMax
  }

  #admit(submission: Submission): void {
    this.#lastRequest += 1
    submission.request = this.#lastRequest

    this.#openBytes += submission.command.length
    this.#admittedByRequest.set(submission.request, submission)
    this.#passToEngine(submission)
  }

  #passToEngine({ name, request, command }: Submission): void {
    this.#options.input({ type: 'submit', request, command, isExempt: exemptCommands.has(name) })
  }

  #settle(submission: Submission, outcome: CommandOutcome): void {
    switch (outcome.type) {
      case 'result':
        submission.resolve(outcome.result)
        break
      case 'rejected':
        submission.reject(
          rejectionError(outcome.rejection) ?? withCommandName(outcome.rejection, submission.name),
        )
        break
      case 'failed':
        submission.reject(commandFailed(outcome.failure))
        break
      case 'other-version':
        submission.reject(submission.versionError?.(this.#options.version()))
        break
      default:
        throw new Error(`The open command ${outcome.number} is ${outcome.type}`)
    }
  }

  /** Stops tracking a sent command and returns it, or returns `undefined` if it is no longer open. */
  #removeSent(number: number): Submission | undefined {
    const submission = this.#sentByNumber.get(number)
    if (submission === undefined) return undefined

    this.#sentByNumber.delete(number)
    submission.disarm()
    this.#releaseCapacity(submission)
    return submission
  }

  #releaseCapacity({ command }: Submission): void {
    this.#openBytes -= command.length
    this.admitQueued()
  }

  #cancel(submission: Submission, reason: CancelReason, cause: unknown): void {
    const { request, reject } = submission

    // A sent command cannot be withdrawn, so it stays open until its outcome arrives.
    if (wasSent(submission)) {
      reject(callCancelled(reason, cause, 'after the command was sent. It may still be applied', 'unknown'))
      return
    }

    reject(callCancelled(reason, cause, 'before the command was sent. It will never be applied', 'unapplied'))

    const wasQueued = this.#queued.delete(submission)
    if (wasQueued) {
      // The next command in the queue may be small enough to fit.
      this.admitQueued()
      return
    }

    const wasAdmitted = this.#admittedByRequest.delete(request)
    if (wasAdmitted) {
      this.#options.input({ type: 'withdraw', request })
      this.#releaseCapacity(submission)
    }
  }
}

function wasSent(submission: Submission): boolean {
  return submission.number > 0
}
