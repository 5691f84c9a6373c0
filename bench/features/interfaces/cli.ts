// Runs the commands of a CLI, each in a new process.

import { once } from 'node:events'
import { createInterface } from 'node:readline'
import { text } from 'node:stream/consumers'
import type { CommandLine } from '../../support/line-program.ts'
import { spawnCommand } from '../processes.ts'

export class Cli {
  readonly #program: CommandLine
  readonly #env: NodeJS.ProcessEnv

  constructor(program: CommandLine, env: NodeJS.ProcessEnv = {}) {
    this.#program = program
    this.#env = env
  }

  /** Returns the command's output, and fails unless it succeeds. */
  async run(args: readonly string[]): Promise<string> {
    const child = spawnCommand([...this.#program, ...args], this.#env)
    child.stdin.end()

    const [stdout, stderr, [code]] = await Promise.all([
      text(child.stdout),
      text(child.stderr),
      once(child, 'close'),
    ])
    if (code !== 0) throw new Error(`"${args.join(' ')}" has exited with ${code}: ${stderr}`)
    return stdout
  }

  /** Yields the lines of a command that runs until it is interrupted. Leaving the loop interrupts it. */
  async *watch(args: readonly string[]): AsyncGenerator<string> {
    const child = spawnCommand([...this.#program, ...args], this.#env)
    const closed = once(child, 'close')
    const stderr = text(child.stderr)

    try {
      yield* createInterface(child.stdout)
      throw new Error(`"${args.join(' ')}" has exited: ${await stderr}`)
    } finally {
      child.kill('SIGINT')
      child.stdout.resume()
      await closed
    }
  }
}
