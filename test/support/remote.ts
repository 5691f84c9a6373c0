// Lets a test control a child process that runs a script from test/support/programs on a cluster node.
//
// The child offers named operations with `serve`, and emits events with `report`. The test calls the
// operations and collects the events through a `Remote`. They talk over Node's IPC channel, which can carry
// bigints and bytes.

import type { ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { fileURLToPath } from 'node:url'
import type { ClusterNode } from '@quorate/testkit'
import { becomeNobody } from './switch-user.ts'
import { waitUntil } from './wait-until.ts'

/** An error that the child threw, as the test receives it. */
interface RemoteError {
  readonly name: string
  readonly message: string
  readonly code?: string
  readonly call?: string
}

type Reply = { id: number; value?: unknown; error?: RemoteError } | { events: unknown[] }

/** Number of recent events to show when a wait times out. */
const shownEventsMax = 30

/** The test's handle on a child process. `Event` is the type of the events that it reports. */
export class Remote<Event> {
  readonly child: ChildProcess

  /** All events so far, in order. */
  readonly events: Event[] = []

  /** Everything that the child has written to stderr, including uncaught exceptions. */
  stderr = ''

  readonly #pendingCalls = new Map<number, { resolve(value: unknown): void; reject(error: Error): void }>()
  readonly #label: string
  #lastCallId = 0

  private constructor(child: ChildProcess, label: string) {
    this.child = child
    this.#label = label

    child.on('message', (response: Reply) => this.#receive(response))
    child.stderr?.on('data', (text: Buffer) => {
      this.stderr += text.toString()
    })
    // Unlike 'exit', 'close' comes after all output.
    child.on('close', (code, signal) => this.#failCalls(`exited with ${code ?? signal}: ${this.stderr}`))
  }

  /**
   * Starts test/support/programs/NAME.ts on a node, and waits until it responds to calls.
   *
   * @param nodeOptions command-line options for Node.js
   */
  static async start<Event>(
    node: ClusterNode,
    name: string,
    nodeOptions: readonly string[] = [],
  ): Promise<Remote<Event>> {
    const file = fileURLToPath(new URL(`./programs/${name}.ts`, import.meta.url))
    return Remote.startNode(node, name, [...process.execArgv, ...nodeOptions, file])
  }

  /**
   * Like `start`, but starts Node.js with exactly these arguments.
   *
   * @param name what to call the program in error messages
   */
  static async startNode<Event>(
    node: ClusterNode,
    name: string,
    args: readonly string[],
    env: NodeJS.ProcessEnv = process.env,
  ): Promise<Remote<Event>> {
    const child = node.spawn(process.execPath, args, {
      env,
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

  /** Calls an operation of the child. If it fails, the error has the original's name, code and message. */
  call<T>(operation: string, ...args: unknown[]): Promise<T> {
    this.#lastCallId += 1
    const id = this.#lastCallId

    return new Promise<T>((resolve, reject) => {
      this.#pendingCalls.set(id, { resolve: resolve as (value: unknown) => void, reject })
      this.child.send({ id, operation, args }, (error) => {
        if (error !== null) reject(new Error(`${this.#label}: ${error.message}`))
      })
    })
  }

  /** Waits until the events meet `condition`. On a timeout, throws an error that shows the last events. */
  async waitFor(description: string, condition: (events: readonly Event[]) => boolean): Promise<void> {
    await waitUntil(
      () => condition(this.events),
      () => `${this.#label}: waited for ${description}. The last events are:\n${this.#formatLastEvents()}`,
    )
  }

  /** Sends a signal to the child. After SIGKILL, also waits until the child has exited. */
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

    const call = this.#pendingCalls.get(response.id)
    this.#pendingCalls.delete(response.id)
    if (response.error === undefined) call?.resolve(response.value)
    else call?.reject(Object.assign(new Error(response.error.message), response.error))
  }

  #failCalls(reason: string): void {
    for (const { reject } of this.#pendingCalls.values()) reject(new Error(`${this.#label} ${reason}`))
    this.#pendingCalls.clear()
  }

  #formatLastEvents(): string {
    const replacer = (_key: string, value: unknown): unknown => {
      if (typeof value === 'bigint') return `${value}n`
      return value instanceof Uint8Array ? `<${value.length} bytes>` : value
    }

    return this.events
      .slice(-shownEventsMax)
      .map((event) => JSON.stringify(event, replacer))
      .join('\n')
  }
}

// Everything below runs in the child process.

type Operations = Record<string, (...args: never[]) => unknown>
type Call = { id: number; operation: string; args: never[] }

let unsentEvents: unknown[] = []

/** Sends an event to the test on the next turn of the event loop. Events arrive in order. */
export function report(event: unknown): void {
  const isFlushScheduled = unsentEvents.length > 0
  unsentEvents.push(event)
  if (isFlushScheduled) return

  setImmediate(() => {
    const events = unsentEvents
    unsentEvents = []
    process.send?.({ events })
  })
}

function serializeError(error: unknown): Record<string, unknown> {
  if (!(error instanceof Error)) return { name: 'unknown', message: String(error) }

  const { name, message, stack } = error
  return { ...error, name, message, stack }
}

/** Operations that every child offers. */
const commonOperations: Operations = {
  ready: () => true,

  reportUncaught() {
    process.on('uncaughtException', ({ message }) => report({ type: 'uncaught', message }))
  },

  becomeNobody,
}

/** Serves calls to `operations`, and exits when the test's process does. */
export function serve(operations: Operations): void {
  const allOperations: Operations = { ...commonOperations, ...operations }

  process.on('message', async ({ id, operation, args }: Call) => {
    let response: Record<string, unknown>
    try {
      const run = allOperations[operation]
      if (run === undefined) throw new Error(`The program has no operation '${operation}'`)
      response = { id, value: await run(...args) }
    } catch (error) {
      response = { id, error: serializeError(error) }
    }

    // Defer the response, so that it arrives after the events that were reported before it.
    setImmediate(() => process.send?.(response))
  })

  process.on('disconnect', () => process.exit())
}

/** Looks up an item that the test refers to by name, such as an open handle. Throws if there is none. */
export function named<T>(items: ReadonlyMap<string, T>, name: string): T {
  const found = items.get(name)
  if (found === undefined) throw new Error(`The test has opened nothing with the name '${name}'`)
  return found
}
