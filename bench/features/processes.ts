// Starts the driver's child processes, which are servers and commands of a CLI, and reads their CPU time.

import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process'
import { once } from 'node:events'
import { readExitedChildrenCpuMs, readThreadsCpuUs } from '../support/cpu-time.ts'
import { eventually } from '../support/eventually.ts'
import type { CommandLine } from '../support/line-program.ts'

const logTailLength = 2000

/** The commands of a CLI that are still running, such as `kv watch`. */
const runningCommands = new Set<ChildProcessWithoutNullStreams>()

/** Returns the CPU time of this process, of the children that have exited, and of the running commands. */
export function readCallerCpuUs(): number {
  const { user, system } = process.cpuUsage()
  const exitedUs = readExitedChildrenCpuMs(process.pid) * 1000

  let runningUs = 0
  for (const { pid } of runningCommands) runningUs += readThreadsCpuUs(pid as number)

  return user + system + exitedUs + runningUs
}

/** Starts a command whose CPU time counts as the caller's. */
export function spawnCommand(
  commandLine: CommandLine,
  env: NodeJS.ProcessEnv,
): ChildProcessWithoutNullStreams {
  const [executable, ...args] = commandLine
  const child = spawn(executable, args, { env: { ...process.env, ...env } })

  runningCommands.add(child)
  child.on('exit', () => runningCommands.delete(child))
  return child
}

export class Server {
  readonly #commandLine: CommandLine
  #child: ChildProcessWithoutNullStreams
  #log = ''

  /** CPU time of the processes that `restart` has replaced. */
  #earlierCpuUs = 0

  constructor(commandLine: CommandLine) {
    this.#commandLine = commandLine
    this.#child = this.#spawn()
  }

  readCpuUs(): number {
    return this.#earlierCpuUs + readThreadsCpuUs(this.#child.pid as number)
  }

  /** Retries `call` until it succeeds. Fails with the server's output if the server exits instead. */
  async untilResponds<Result>(call: () => Promise<Result>): Promise<Result> {
    const response = await eventually('a server', async () => {
      return this.#child.exitCode === null ? { result: await call() } : null
    })
    if (response === null) throw new Error(`${this.#commandLine.join(' ')} has exited: ${this.#log}`)

    return response.result
  }

  /** Kills the process with SIGKILL, and starts it again. */
  async restart(): Promise<void> {
    this.#earlierCpuUs = this.readCpuUs()
    this.#child.kill('SIGKILL')
    await once(this.#child, 'exit')

    this.#child = this.#spawn()
  }

  #spawn(): ChildProcessWithoutNullStreams {
    const [executable, ...args] = this.#commandLine
    const child = spawn(executable, args)

    for (const output of [child.stdout, child.stderr]) {
      output.on('data', (chunk: Buffer) => {
        this.#log = `${this.#log}${chunk}`.slice(-logTailLength)
      })
    }
    return child
  }
}
