// Runs programs that execute commands on a node of a cluster: one line in, one line out. `LineProgram` starts
// a program and sends it commands. The program itself calls `serveCommands`.

import { type ChildProcessWithoutNullStreams, spawnSync } from 'node:child_process'
import { on, once } from 'node:events'
import { readFileSync } from 'node:fs'
import { createInterface } from 'node:readline'
import { fileURLToPath } from 'node:url'
import type { ClusterNode } from '@quorate/testkit'

const scheduling = ['chrt', '--rr', '99'] as const
/**
 * Command that starts a program with the real-time priority of corosync's daemons, so that neither the
 * daemons nor other work take its processor time. Empty if this process may not use real-time priorities.
 * Also empty in `npm run test:all`, where the programs would starve the other tests.
 */
export const realTime: readonly string[] =
  process.env['QUORATE_TEST_ALL'] !== '1' && spawnSync('chrt', [...scheduling.slice(1), 'true']).status === 0
    ? scheduling
    : []

/** Scheduling of the programs. Benches print it next to the versions of the software that they measure. */
export const schedulingClass: string = realTime.join(' ') || 'as any other process'

/** Unit of processor time in /proc. */
const tickMs = 10

/** Returns the processor time that a process has taken since its start, in ms. */
export function readCpuMs(pid: number): number {
  const stat = readFileSync(`/proc/${pid}/stat`, 'utf8')
  // The second field is the program's name in parentheses, which may contain spaces.
  const fields = stat.slice(stat.lastIndexOf(')')).split(' ')
  return (Number(fields[12]) + Number(fields[13])) * tickMs
}

/** A command line. The program comes first. */
export type Command = readonly [string, ...string[]]

/** Returns the command that runs a TypeScript file in the same way as this program. */
export function sourceCommand(source: URL, ...args: readonly string[]): Command {
  return [process.execPath, ...process.execArgv, fileURLToPath(source), ...args]
}

/**
 * Returns the command that runs `quorate`: the built program, or its source if this program uses the sources.
 */
export function quorateCommand(...args: readonly string[]): Command {
  const main = process.execArgv.includes('--conditions=@quorate/source') ? 'src/main.ts' : 'dist/main.js'
  return sourceCommand(new URL(`../../services/quorate/${main}`, import.meta.url), ...args)
}

export class LineProgram {
  readonly #child: ChildProcessWithoutNullStreams
  readonly #lines: AsyncIterator<string[]>
  /** Resolves when the program has ended and its whole output was read. */
  readonly #ended: Promise<unknown[]>
  #stderr = ''

  /** @param scheduling command that sets the priority; empty for the normal one */
  constructor(node: ClusterNode, command: Command, scheduling: readonly string[] = realTime) {
    const [program, ...args] = [...scheduling, ...command] as unknown as Command
    this.#child = node.spawn(program, args)
    // Unlike the iterator of `readline`, this never pauses the pipe. A node would stop if nobody read its
    // log.
    this.#lines = on(createInterface(this.#child.stdout), 'line', { close: ['close'] })
    this.#ended = once(this.#child, 'close')
    this.#child.stderr.on('data', (text: Buffer) => {
      this.#stderr += text.toString()
    })
  }

  get pid(): number {
    return this.#child.pid as number
  }

  /** Processor time that the program has taken since its start, in ms. */
  get cpuMs(): number {
    return readCpuMs(this.pid)
  }

  /**
   * Returns the next line that the program prints.
   *
   * @throws {Error} the program has ended; the message contains its stderr
   */
  async respond(): Promise<string> {
    const { value, done } = await this.#lines.next()
    if (done !== true) return value[0] as string
    const [code, signal] = await this.#ended
    throw new Error(
      `A process has exited (${signal ?? `exit code ${code}`}): ${this.#stderr || 'no error output'}`,
    )
  }

  ask(command: string): Promise<string> {
    this.#child.stdin.write(`${command}\n`)
    return this.respond()
  }

  /** Sends a command to a program that uses `serveCommands`, and returns the result. */
  async call<T>(command: string): Promise<T> {
    return JSON.parse(await this.ask(command)) as T
  }

  /** Closes the program's input, and waits for its end. */
  async end(): Promise<void> {
    this.#child.stdin.end()
    await this.#ended
  }

  /** Sends SIGKILL, and waits for the end. */
  async kill(): Promise<void> {
    this.#child.kill('SIGKILL')
    await this.#ended
  }
}

/** Functions by command name. They receive the numbers that follow the name. */
export type Commands = Readonly<Record<string, (...values: number[]) => unknown>>

/** Prints `ready`, and then executes commands until stdin ends. Prints each result as a line of JSON. */
export async function serveCommands(commands: Commands): Promise<void> {
  console.log('ready')
  for await (const line of createInterface(process.stdin)) {
    const [name = '', ...values] = line.split(' ')
    const command = commands[name]
    if (command === undefined) throw new Error(`Not a command: ${line}`)
    console.log(JSON.stringify((await command(...values.map(Number))) ?? null))
  }
}
