// The service's side of a connection to the launcher, the process that starts commands. program.ts describes
// the protocol.
//
// Each execution of a command, called a *run*, has a deadline at which the launcher kills it. We keep moving
// the deadline as the run's lease is extended, so the command dies in time even if this process hangs.

import type { Socket } from 'node:net'
import { constants } from 'node:os'
import type { Writable } from 'node:stream'
import type { Lease } from '@quorate/lease/process'

export interface LaunchOptions {
  /** The command is killed before this lease expires, even if this process hangs. */
  readonly lease: Pick<Lease, 'signal' | 'expiresAtNs'>

  /** Grace period between SIGTERM, which is sent when the lease's signal fires, and SIGKILL. */
  readonly killAfterMs: number

  /** Default: the first of the launcher's users. */
  readonly user?: string | undefined

  /** Default: the user's home, or `/` if that does not exist. */
  readonly directory?: string | undefined

  /** The environment of the command, in addition to `HOME`, `USER` and `LOGNAME`. */
  readonly env: Readonly<Record<string, string>>

  /** Receives what the command writes to stdout and stderr, in order. */
  readonly output: (data: Buffer) => void
}

/** How a command exited. Exactly one field is `null`, as in the `exit` event of a `ChildProcess`. */
export interface Exit {
  readonly code: number | null
  readonly signal: NodeJS.Signals | null
}

/** A command was killed or not started, through no fault of its own. None of its processes is left. */
export class CommandLost extends Error {
  override readonly name = 'CommandLost'
}

/**
 * SIGKILL is sent this long before the lease expires, because timers are inexact and processes take time to
 * die.
 */
const killMarginNs = 100_000_000n

const neverNs = 2n ** 63n
const nsPerMs = 1e6

/** How often all deadlines are sent again, in case their leases have been extended. */
const renewIntervalMs = 200

/** The launcher exits if it receives a longer request. */
const requestBytesMax = 4 * 2 ** 20

const lengthPrefixBytes = 4

// The layout of a wait(2) status.
const signalMask = 0x7f
const exitCodeShift = 8

/** When a run must be killed: just before its lease expires, or at the end of its grace period. */
class Deadline {
  readonly #lease: LaunchOptions['lease']
  #graceEndNs = neverNs

  constructor(lease: LaunchOptions['lease']) {
    this.#lease = lease
  }

  startGracePeriod(durationMs: number): void {
    this.#graceEndNs = process.hrtime.bigint() + BigInt(Math.round(durationMs * nsPerMs))
  }

  readNs(): bigint {
    const leaseEndNs = this.#lease.expiresAtNs() - killMarginNs

    // The launcher does not accept a negative deadline.
    if (leaseEndNs < 0n) return 0n
    return leaseEndNs < this.#graceEndNs ? leaseEndNs : this.#graceEndNs
  }
}

interface Run {
  readonly deadline: Deadline
  readonly signal: AbortSignal
  output(data: Buffer): void
  resolve(exit: Exit): void
  reject(error: Error): void
}

export class Connection {
  readonly #responses: Socket
  readonly #requests: Writable
  readonly #onUsers: ((users: readonly string[]) => void) | undefined
  readonly #runs = new Map<string, Run>()
  #partialMessage: Buffer = Buffer.alloc(0)
  #lastRunId = 0

  /** Set only while there are runs. */
  #renewTimer: NodeJS.Timeout | undefined

  /** @param onUsers receives the permitted users, first at the start and then after each change */
  constructor(responses: Socket, requests: Writable, onUsers?: (users: readonly string[]) => void) {
    this.#responses = responses
    this.#requests = requests
    this.#onUsers = onUsers

    responses.unref()
    responses.on('data', (data: Buffer) => this.#receive(data))
    responses.on('close', () => {
      for (const run of this.#runs.values()) {
        run.reject(new CommandLost('The process that starts commands has exited'))
      }
    })
  }

  /** Implements `Launcher.launch`. */
  async launch(command: readonly string[], options: LaunchOptions): Promise<Exit> {
    const { lease, killAfterMs, output } = options
    const { signal } = lease
    signal.throwIfAborted()

    this.#lastRunId += 1
    const id = `${this.#lastRunId}`
    const deadline = new Deadline(lease)
    const startRequest = encodeStart(id, deadline.readNs(), command, options)

    // Check again, because reading the lease's expiry can itself fire the signal.
    signal.throwIfAborted()

    const stop = (): void => {
      deadline.startGracePeriod(killAfterMs)
      this.#requests.write(Buffer.concat([encode('stop', id), encode('renew', id, deadline.readNs())]))
    }
    signal.addEventListener('abort', stop)

    try {
      return await new Promise<Exit>((resolve, reject) => {
        this.#addRun(id, { deadline, signal, output, resolve, reject })
        this.#requests.write(startRequest)
      })
    } finally {
      signal.removeEventListener('abort', stop)
      this.#removeRun(id)
    }
  }

  #addRun(id: string, run: Run): void {
    this.#runs.set(id, run)

    // This process must not exit before its commands do.
    this.#responses.ref()
    this.#renewTimer ??= setInterval(() => this.#renewDeadlines(), renewIntervalMs)
  }

  #removeRun(id: string): void {
    this.#runs.delete(id)
    if (this.#runs.size > 0) return

    this.#responses.unref()
    clearInterval(this.#renewTimer)
    this.#renewTimer = undefined
  }

  #renewDeadlines(): void {
    const renewals = [...this.#runs].map(([id, run]) => encode('renew', id, run.deadline.readNs()))
    this.#requests.write(Buffer.concat(renewals))
  }

  #receive(data: Buffer): void {
    const { frames, remainder } = splitFrames(Buffer.concat([this.#partialMessage, data]))
    this.#partialMessage = remainder
    for (const message of frames) this.#handleMessage(message)
  }

  #handleMessage(message: Buffer): void {
    const [verbBytes, ...words] = splitFrames(message).frames
    const verb = String(verbBytes)
    if (verb === 'users') {
      this.#onUsers?.(words.map(String))
      return
    }

    const [id, payload, lateFlag] = words
    const run = this.#runs.get(String(id))
    if (run === undefined) return

    if (verb === 'output') {
      run.output(payload as Buffer)
    } else if (verb === 'refused') {
      run.reject(new Error(String(payload)))
    } else {
      settleRun(run, { status: Number(String(payload)), missedDeadline: String(lateFlag) === '1' })
    }
  }
}

/** Handles the launcher's `ended` message. */
function settleRun(run: Run, { status, missedDeadline }: { status: number; missedDeadline: boolean }): void {
  // If the lease's signal has fired, the caller already knows why the command was killed.
  if (missedDeadline && !run.signal.aborted) {
    run.reject(new CommandLost('The lease of the command was extended too late'))
  } else {
    run.resolve(decodeWaitStatus(status))
  }
}

function decodeWaitStatus(status: number): Exit {
  const signalNumber = status & signalMask
  if (signalNumber === 0) return { code: status >> exitCodeShift, signal: null }

  // Real-time signals have no name, so they are reported as SIGKILL.
  const names = Object.keys(constants.signals) as NodeJS.Signals[]
  const signal = names.find((name) => constants.signals[name] === signalNumber) ?? 'SIGKILL'
  return { code: null, signal }
}

/** @throws {RangeError} if the request is too long for the launcher */
function encodeStart(
  id: string,
  deadlineNs: bigint,
  command: readonly string[],
  options: LaunchOptions,
): Buffer {
  const { user = '', directory = '', env } = options
  const variables = Object.entries(env).map(([name, value]) => `${name}=${value}`)
  const request = encode('start', id, deadlineNs, user, directory, command.length, ...command, ...variables)

  if (request.length > requestBytesMax) {
    throw new RangeError(
      `A command and its environment must have at most 4 MiB (got ${request.length} bytes)`,
    )
  }
  return request
}

/** Encodes a message as a length-prefixed frame, which in turn contains one frame per word. */
export function encode(...words: readonly (string | number | bigint)[]): Buffer {
  const wordFrames = words.map((word) => toFrame(Buffer.from(`${word}`)))
  return toFrame(Buffer.concat(wordFrames))
}

function toFrame(data: Buffer): Buffer {
  const prefix = Buffer.alloc(lengthPrefixBytes)
  prefix.writeUInt32BE(data.length)
  return Buffer.concat([prefix, data])
}

/** Returns the contents of all complete frames, and the bytes that remain after them. */
function splitFrames(data: Buffer): { frames: Buffer[]; remainder: Buffer } {
  const frames: Buffer[] = []
  let remainder = data

  while (remainder.length >= lengthPrefixBytes) {
    const end = lengthPrefixBytes + remainder.readUInt32BE()
    if (remainder.length < end) break

    frames.push(remainder.subarray(lengthPrefixBytes, end))
    remainder = remainder.subarray(end)
  }
  return { frames, remainder }
}
