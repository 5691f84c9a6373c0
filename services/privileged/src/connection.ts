// The service's side of a connection to a launcher. program.ts describes the messages.

import type { Socket } from 'node:net'
import { constants } from 'node:os'
import type { Writable } from 'node:stream'
import type { Lease } from '@quorate/lease/process'

export interface LaunchOptions {
  /** The command is killed before this lease expires, even if this process hangs. */
  readonly lease: Pick<Lease, 'signal' | 'expiresAtNs'>
  /** Milliseconds between SIGTERM, which follows the lease's signal, and SIGKILL. */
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

/** How a command has ended. One of the two fields is `null`, as in the event `exit` of a `ChildProcess`. */
export interface Exit {
  readonly code: number | null
  readonly signal: NodeJS.Signals | null
}

/** A command was killed or not started, through no fault of its own. None of its processes is left. */
export class CommandLost extends Error {
  override readonly name = 'CommandLost'
}

/**
 * SIGKILL is sent this long before the lease expires, because no timer is exact and no process ends
 * instantly.
 */
const leadNs = 100_000_000n
/**
 * Interval in milliseconds at which the launcher receives all deadlines again, since leases may have been
 * extended.
 */
const renewMs = 200
/** The launcher ends if it receives a longer request. */
const requestBytesMax = 4 * 2 ** 20

interface Run {
  deadlineNs(): bigint
  output(data: Buffer): void
  end(status: number, isLate: boolean): void
  fail(error: Error): void
}

export class Connection {
  readonly #responses: Socket
  readonly #requests: Writable
  readonly #onUsers: (users: readonly string[]) => void
  readonly #runs = new Map<string, Run>()
  #unread: Buffer = Buffer.alloc(0)
  #lastId = 0
  #timer: NodeJS.Timeout | undefined

  constructor(responses: Socket, requests: Writable, onUsers: (users: readonly string[]) => void) {
    this.#responses = responses
    this.#requests = requests
    this.#onUsers = onUsers
    responses.unref()
    responses.on('data', (data: Buffer) => this.#read(data))
    responses.on('close', () => {
      for (const run of this.#runs.values()) {
        run.fail(new CommandLost('The process that starts commands has exited'))
      }
    })
  }

  async launch(command: readonly string[], options: LaunchOptions): Promise<Exit> {
    const { lease, killAfterMs, user = '', directory = '', env, output } = options
    const { signal } = lease
    signal.throwIfAborted()
    const id = `${++this.#lastId}`
    let killAtNs = 2n ** 63n
    const deadlineNs = (): bigint => {
      const lastNs = lease.expiresAtNs() - leadNs
      return lastNs < 0n ? 0n : lastNs < killAtNs ? lastNs : killAtNs
    }
    const stop = (): void => {
      killAtNs = process.hrtime.bigint() + BigInt(Math.round(killAfterMs * 1e6))
      this.#requests.write(Buffer.concat([encode('stop', id), encode('renew', id, deadlineNs())]))
    }
    const variables = Object.entries(env).map(([name, value]) => `${name}=${value}`)
    const start = encode('start', id, deadlineNs(), user, directory, command.length, ...command, ...variables)
    if (start.length > requestBytesMax) {
      throw new RangeError(
        `A command and its environment must have at most 4 MiB (got ${start.length} bytes)`,
      )
    }
    // Reading the lease's time may have fired its signal.
    signal.throwIfAborted()
    signal.addEventListener('abort', stop)
    try {
      return await new Promise<Exit>((resolve, fail) => {
        const end = (status: number, isLate: boolean): void => {
          // If the signal has fired, the caller knows why the command has ended.
          if (isLate && !signal.aborted) {
            fail(new CommandLost('The lease of the command was extended too late'))
          } else {
            resolve(decodeStatus(status))
          }
        }
        this.#add(id, { deadlineNs, output, end, fail })
        this.#requests.write(start)
      })
    } finally {
      signal.removeEventListener('abort', stop)
      this.#delete(id)
    }
  }

  #add(id: string, run: Run): void {
    this.#runs.set(id, run)
    // This process must not end before its commands.
    this.#responses.ref()
    this.#timer ??= setInterval(() => {
      const renewals = [...this.#runs].map(([id, run]) => encode('renew', id, run.deadlineNs()))
      this.#requests.write(Buffer.concat(renewals))
    }, renewMs)
  }

  #delete(id: string): void {
    this.#runs.delete(id)
    if (this.#runs.size > 0) return
    this.#responses.unref()
    clearInterval(this.#timer)
    this.#timer = undefined
  }

  #read(data: Buffer): void {
    const { parts, rest } = split(Buffer.concat([this.#unread, data]))
    this.#unread = rest
    for (const message of parts) {
      const [verb, ...words] = split(message).parts
      const [id, first, second] = words
      const run = this.#runs.get(`${id}`)
      if (`${verb}` === 'users') this.#onUsers(words.map(String))
      else if (`${verb}` === 'output') run?.output(first as Buffer)
      else if (`${verb}` === 'refused') run?.fail(new Error(`${first}`))
      else run?.end(Number(`${first}`), `${second}` === '1')
    }
  }
}

function withLength(data: Buffer): Buffer {
  const length = Buffer.alloc(4)
  length.writeUInt32BE(data.length)
  return Buffer.concat([length, data])
}

/** Returns the bytes of a message. */
export const encode = (...words: readonly (string | number | bigint)[]): Buffer =>
  withLength(Buffer.concat(words.map((word) => withLength(Buffer.from(`${word}`)))))

/** Splits data into parts that each start with their length. `rest` is the start of an incomplete part. */
function split(data: Buffer): { parts: Buffer[]; rest: Buffer } {
  const parts = []
  let rest = data
  while (rest.length >= 4 && rest.length >= 4 + rest.readUInt32BE()) {
    const end = 4 + rest.readUInt32BE()
    parts.push(rest.subarray(4, end))
    rest = rest.subarray(end)
  }
  return { parts, rest }
}

/** @param status as wait(2) returns it */
function decodeStatus(status: number): Exit {
  if ((status & 127) === 0) return { code: status >> 8, signal: null }
  // Real-time signals have no name.
  const [name = 'SIGKILL'] =
    Object.entries(constants.signals).find(([, each]) => each === (status & 127)) ?? []
  return { code: null, signal: name as NodeJS.Signals }
}
