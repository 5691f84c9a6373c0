// Runs a program of test/support/programs on a node of a cluster. The test calls the program's operations and
// receives its events over Node's IPC channel, which can carry bigints and bytes.

import type { ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { fileURLToPath } from 'node:url'
import type { ClusterNode } from '@quorate/testkit'
import { becomeNobody } from './switch-user.ts'
import { waitUntil } from './wait-until.ts'

/** An error that the program threw, as the test receives it. */
interface RemoteError {
  readonly name: string
  readonly message: string
  readonly code?: string
  readonly call?: string
}

type Reply = { id: number; value?: unknown; error?: RemoteError } | { events: unknown[] }

/** A program that runs on a node. `Event` is the type of the events that it reports. */
export class Remote<Event> {
  readonly child: ChildProcess
  /** All events so far, in order. */
  readonly events: Event[] = []
  /** Everything that the program has written to stderr, including uncaught exceptions. */
  stderr = ''
  readonly #calls = new Map<number, { resolve(value: unknown): void; reject(error: Error): void }>()
  readonly #where: string
  #ids = 0

  private constructor(child: ChildProcess, where: string) {
    this.child = child
    this.#where = where
    child.on('message', (response: Reply) => this.#receive(response))
    child.stderr?.on('data', (text: Buffer) => {
      this.stderr += text.toString()
    })
    // Unlike 'exit', 'close' comes after all output.
    child.on('close', (code, signal) => this.#failCalls(`ended with ${code ?? signal}: ${this.stderr}`))
  }

  /**
   * Starts test/support/programs/NAME.ts on a node, and waits until it answers calls.
   *
   * @param options command-line options of Node.js
   */
  static async start<Event>(
    node: ClusterNode,
    name: string,
    options: readonly string[] = [],
  ): Promise<Remote<Event>> {
    const file = fileURLToPath(new URL(`./programs/${name}.ts`, import.meta.url))
    const child = node.spawn(process.execPath, [...process.execArgv, ...options, file], {
      stdio: ['ignore', 'inherit', 'pipe', 'ipc'],
      serialization: 'advanced',
    })
    const remote = new Remote<Event>(child, `${name} on node ${node.id}`)
    await remote.call('ready')
    return remote
  }

  get pid(): number {
    return this.child.pid as number
  }

  get running(): boolean {
    return this.child.exitCode === null && this.child.signalCode === null
  }

  /**
   * Calls an operation of the program. If it fails, the error has the name, code and message of the original.
   */
  call<T>(operation: string, ...args: unknown[]): Promise<T> {
    const id = ++this.#ids
    return new Promise<T>((resolve, reject) => {
      this.#calls.set(id, { resolve: resolve as (value: unknown) => void, reject })
      this.child.send({ id, operation, args }, (error) => {
        if (error !== null) reject(new Error(`${this.#where}: ${error.message}`))
      })
    })
  }

  /**
   * Waits until the events meet `condition`. If that takes too long, throws an error that shows the last
   * events.
   */
  async waitFor(what: string, condition: (events: readonly Event[]) => boolean): Promise<void> {
    await waitUntil(
      () => condition(this.events),
      () => `${this.#where}: waited for ${what}. The last events are:\n${this.#lastEvents()}`,
    )
  }

  /** Sends a signal to the program. After SIGKILL, also waits until the program has ended. */
  async kill(signal: NodeJS.Signals = 'SIGKILL'): Promise<void> {
    this.child.kill(signal)
    if (signal === 'SIGKILL' && this.running) {
      await once(this.child, 'exit')
    }
  }

  #receive(response: Reply): void {
    if ('events' in response) {
      this.events.push(...(response.events as Event[]))
      return
    }
    const call = this.#calls.get(response.id)
    this.#calls.delete(response.id)
    if (response.error === undefined) call?.resolve(response.value)
    else call?.reject(Object.assign(new Error(response.error.message), response.error))
  }

  #failCalls(why: string): void {
    for (const { reject } of this.#calls.values()) reject(new Error(`${this.#where} ${why}`))
    this.#calls.clear()
  }

  #lastEvents(): string {
    const text = (_key: string, value: unknown): unknown => {
      if (typeof value === 'bigint') return `${value}n`
      return value instanceof Uint8Array ? `<${value.length} bytes>` : value
    }
    return this.events
      .slice(-30)
      .map((event) => JSON.stringify(event, text))
      .join('\n')
  }
}

// The program's side. It answers calls, reports events in batches, and exits when the test's process ends.

type Operations = Record<string, (...args: never[]) => unknown>
type Call = { id: number; operation: string; args: never[] }

let pending: unknown[] = []

/** Sends an event to the test on the next turn of the event loop. Events arrive in order. */
export function report(event: unknown): void {
  if (pending.push(event) > 1) return
  setImmediate(() => {
    const events = pending
    pending = []
    process.send?.({ events })
  })
}

function describe(error: unknown): Record<string, unknown> {
  if (!(error instanceof Error)) return { name: 'unknown', message: String(error) }
  const { name, message, stack } = error
  return { ...error, name, message, stack }
}

/** Operations of every program. */
const common: Operations = {
  ready: () => true,
  reportUncaught() {
    process.on('uncaughtException', ({ message }) => report({ type: 'uncaught', message }))
  },
  becomeNobody,
}

/**
 * Answers calls to `operations` until the test ends. An answer arrives after the events reported before it.
 */
export function serve(operations: Operations): void {
  const all: Operations = { ...common, ...operations }
  process.on('message', async ({ id, operation, args }: Call) => {
    let response: Record<string, unknown>
    try {
      const run = all[operation]
      if (run === undefined) throw new Error(`The program has no operation '${operation}'`)
      response = { id, value: await run(...args) }
    } catch (error) {
      response = { id, error: describe(error) }
    }
    setImmediate(() => process.send?.(response))
  })
  process.on('disconnect', () => process.exit())
}

/** Returns what the program keeps under this name, such as an open handle. */
export function named<T>(all: ReadonlyMap<string, T>, name: string): T {
  const found = all.get(name)
  if (found === undefined) throw new Error(`The test has opened nothing with the name '${name}'`)
  return found
}
