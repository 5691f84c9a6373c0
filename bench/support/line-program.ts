// Controls the child processes that a benchmark runs on the nodes of a cluster.
//
// They speak a line-based protocol. The child prints one line when it is ready, and then responds to each
// command on stdin with one line on stdout. A command is a name followed by numbers, such as `write 64 1000`.
// `LineProgram` is the parent's side of this protocol, and `serveCommands` is the child's.

import { type ChildProcessWithoutNullStreams, spawnSync } from 'node:child_process'
import { on, once } from 'node:events'
import { createInterface } from 'node:readline'
import { fileURLToPath } from 'node:url'
import type { ClusterNode } from '@quorate/testkit'

/** An executable, followed by its arguments. */
export type CommandLine = readonly [string, ...string[]]

/** A prefix for a command line that sets the scheduling priority of the process. */
export type Priority = readonly string[]

export const normalPriority: Priority = []

/** The real-time priority that Corosync takes by default, as an argument of `chrt`. */
export const corosyncPriority = '99'

/** False without the required permission, and during `npm run test:all`, where it would starve tests. */
export const canUseRealTime: boolean =
  process.env['QUORATE_TEST_ALL'] !== '1' &&
  spawnSync('chrt', ['--rr', corosyncPriority, 'true']).status === 0

/**
 * The real-time priority of the Corosync daemons, if available. It keeps both the daemons and unrelated work
 * from taking CPU time away from the process being measured.
 */
export const highestPriority: Priority = canUseRealTime ? ['chrt', '--rr', corosyncPriority] : normalPriority

/** Describes `highestPriority`. Benchmarks print it next to the versions of the software they measure. */
export const schedulingClass: string = canUseRealTime ? highestPriority.join(' ') : 'as any other process'

export function withPriority(priority: Priority, commandLine: CommandLine): CommandLine {
  const [executable, ...args] = priority
  return executable === undefined ? commandLine : [executable, ...args, ...commandLine]
}

/** Returns a command line that runs a TypeScript file with the same Node.js and options as this process. */
export function sourceCommand(source: URL, ...args: readonly string[]): CommandLine {
  return [process.execPath, ...process.execArgv, fileURLToPath(source), ...args]
}

/** True if this process loads Quorate's sources, as in tests, instead of its build. */
export const runsFromSources: boolean = process.execArgv.includes('--conditions=@quorate/source')

/** Returns a command line that runs `quorate`: from source if this process does, or else from the build. */
export function quorateCommand(...args: readonly string[]): CommandLine {
  const main = runsFromSources ? 'src/main.ts' : 'dist/main.js'
  return sourceCommand(new URL(`../../services/quorate/${main}`, import.meta.url), ...args)
}

export class LineProgram {
  readonly #child: ChildProcessWithoutNullStreams
  readonly #lines: AsyncIterator<string[]>

  /** Resolves when the process has exited and all of its output has been read. */
  readonly #closed: Promise<unknown[]>

  #stderr = ''

  /** Starts a process, and waits for the line that says that it is ready. */
  static async start(node: ClusterNode, commandLine: CommandLine, priority?: Priority): Promise<LineProgram> {
    const program = new LineProgram(node, commandLine, priority)
    await program.readLine()
    return program
  }

  /** Starts a process without waiting for it. */
  constructor(
    node: Pick<ClusterNode, 'spawn'>,
    commandLine: CommandLine,
    priority: Priority = highestPriority,
  ) {
    const [executable, ...args] = withPriority(priority, commandLine)
    this.#child = node.spawn(executable, args)

    // Unlike readline's own iterator, `on` never pauses the pipe. A server stalls if nobody reads its log.
    this.#lines = on(createInterface(this.#child.stdout), 'line', { close: ['close'] })
    this.#closed = once(this.#child, 'close')
    this.#child.stderr.on('data', (chunk: Buffer) => {
      this.#stderr += chunk.toString()
    })
  }

  get pid(): number {
    return this.#child.pid as number
  }

  /**
   * Returns the next line that the process prints.
   *
   * @throws {Error} if the process has exited. The message includes its stderr.
   */
  async readLine(): Promise<string> {
    const { value, done } = await this.#lines.next()
    if (done !== true) return value[0] as string

    const [code, signal] = await this.#closed
    const reason = signal ?? `exit code ${code}`
    throw new Error(`A process has exited (${reason}): ${this.#stderr || 'no error output'}`)
  }

  /** Sends a command, and returns the raw response. */
  request(command: string): Promise<string> {
    this.#child.stdin.write(`${command}\n`)
    return this.readLine()
  }

  /** Sends a command, and parses the response as JSON. */
  async call<T>(command: string): Promise<T> {
    return JSON.parse(await this.request(command)) as T
  }

  /** Closes stdin, and waits for the process to exit. */
  async stop(): Promise<void> {
    this.#child.stdin.end()
    await this.#closed
  }

  /** Sends SIGKILL, and waits for the process to exit. */
  async kill(): Promise<void> {
    this.#child.kill('SIGKILL')
    await this.#closed
  }
}

/** Handlers by command name. Each receives the numbers that follow the name. */
export type Commands = Readonly<Record<string, (...args: number[]) => unknown>>

/** Prints `ready`, and then executes commands until stdin is closed. Prints each result as a line of JSON. */
export async function serveCommands(commands: Commands): Promise<void> {
  console.log('ready')

  for await (const line of createInterface(process.stdin)) {
    const [name = '', ...args] = line.split(' ')
    const handler = commands[name]
    if (handler === undefined) throw new Error(`Not a command: ${line}`)

    const result = await handler(...args.map(Number))
    console.log(JSON.stringify(result ?? null))
  }
}
