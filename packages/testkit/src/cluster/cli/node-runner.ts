// Runs the user's command on one node of `quorate-cluster`, and prefixes its output with the node's id.

import type { ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync } from 'node:fs'
import { createInterface } from 'node:readline'
import type { ClusterNode } from '../node.ts'
import { isAlive } from '../wait.ts'

export class NodeRunner {
  readonly #node: ClusterNode
  readonly #commandLine: readonly string[]
  readonly #folder: string

  /** `null` unless the command was started and has not been killed since. It may have exited by itself. */
  #child: ChildProcess | null = null

  /** Resolves when the most recently started command has exited, to whether it succeeded. */
  #succeeded: Promise<boolean> = Promise.resolve(true)

  readonly #shellExits: Promise<unknown>[] = []

  constructor(node: ClusterNode, commandLine: readonly string[], folder: string) {
    this.#node = node
    this.#commandLine = commandLine
    this.#folder = folder
  }

  get nodeid(): number {
    return this.#node.id
  }

  /** Starts the daemon if it has crashed, and then the command. */
  async start(): Promise<void> {
    if (!this.#node.daemon.running) {
      await this.#node.daemon.start()
      console.log(`Corosync runs on node ${this.nodeid} again`)
    }

    if (this.#isRunning) {
      console.log(`The command is already running on node ${this.nodeid}`)
      return
    }

    const child = this.#spawn(this.#commandLine)
    this.#child = child
    this.#succeeded = this.#reportExit(child, 'The command')
  }

  /** Kills the command's whole process group, because wrappers such as tsx and npx start further processes. */
  kill(): void {
    if (!this.#isRunning) {
      console.log(`The command is not running on node ${this.nodeid}`)
      return
    }

    process.kill(-(this.#child?.pid as number), 'SIGKILL')
    this.#child = null
  }

  /** Kills the daemon first, because it would otherwise tell the other nodes that the command has gone. */
  async crash(): Promise<void> {
    const { daemon } = this.#node
    const daemonExited = daemon.running ? daemon.kill() : undefined
    if (this.#isRunning) this.kill()

    await daemonExited
    console.log(`Node ${this.nodeid} has crashed`)
  }

  runShell(command: string): void {
    this.#shellExits.push(this.#reportExit(this.#spawn(['sh', '-c', command]), 'The shell command'))
  }

  /** Waits for everything that was started so far, and returns whether the command succeeded. */
  async finish(): Promise<boolean> {
    await Promise.all(this.#shellExits)
    return this.#succeeded
  }

  get #isRunning(): boolean {
    return this.#child !== null && isAlive(this.#child)
  }

  #spawn([command = '', ...args]: readonly string[]): ChildProcess {
    // The user may have deleted the folder, to see how the node fetches the state.
    mkdirSync(this.#folder, { recursive: true })

    const child = this.#node.spawn(command, args, { cwd: this.#folder, detached: true })
    child.stdin.end()
    for (const input of [child.stdout, child.stderr]) {
      createInterface({ input }).on('line', (line) => console.log(`${this.nodeid}| ${line}`))
    }
    return child
  }

  async #reportExit(child: ChildProcess, subject: string): Promise<boolean> {
    await once(child, 'close')

    const outcome = child.signalCode === null ? `exited with ${child.exitCode}` : 'was killed'
    console.log(`${subject} on node ${this.nodeid} ${outcome}`)
    return child.exitCode === 0
  }
}
