// The lock service's *bystanders*: long-running work that a fault on another host must not interrupt. They
// are shell commands that run under `quorate lock run`, with the default session TTL.

import type { ChildProcessWithoutNullStreams } from 'node:child_process'
import { randomUUID } from 'node:crypto'
import type { Bystander, Bystanders, ClusterNode, Nemesis } from '@quorate/testkit'
import { port, program, type ServiceProcess } from '../../support/service-process.ts'
import type { Balancer } from '../balancer.ts'

const timeoutMs = 60_000

/** Prints a line to show that it has started, and then runs until its stdin is closed. */
const shellCommand = ['sh', '-c', 'echo; cat']

/**
 * Runs two commands on each host. One connects to its own node first, and the other to the next node, which
 * may be the one that fails. If there is a balancer, both know only its address.
 */
export class LockedCommands implements Bystanders {
  readonly #nodes: readonly ClusterNode[]
  readonly #nemesis: Nemesis<ServiceProcess>
  readonly #balancer: Balancer | null
  readonly #extraArgs: readonly string[]
  #commands: LockedCommand[] = []

  /** @param extraArgs additional arguments for `quorate lock run` */
  constructor(
    nodes: readonly ClusterNode[],
    nemesis: Nemesis<ServiceProcess>,
    balancer: Balancer | null,
    extraArgs: readonly string[],
  ) {
    this.#nodes = nodes
    this.#nemesis = nemesis
    this.#balancer = balancer
    this.#extraArgs = extraArgs
  }

  async begin(): Promise<void> {
    const urls = this.#listUrls()
    this.#commands = this.#nodes.flatMap((node, index) => [
      new LockedCommand(node, rotate(urls, index), this.#extraArgs),
      new LockedCommand(node, rotate(urls, index + 1), this.#extraArgs),
    ])

    await this.#pollCommands('to get their locks', () => {
      this.#retryFailedStarts()
      return this.#commands.every(({ hasStarted }) => hasStarted)
    })
  }

  async finish(): Promise<readonly Bystander[]> {
    for (const command of this.#commands) command.finish()
    await this.#pollCommands('to end', () => this.#commands.every(({ result }) => result !== null))

    return this.#commands.flatMap(({ result }) => result ?? [])
  }

  #listUrls(): string[] {
    if (this.#balancer) return [this.#balancer.url]
    return this.#nodes.map(({ address }) => `http://${address}:${port}`)
  }

  /** On a busy host, the CLI can give up before its command starts. That is not an interruption of work. */
  #retryFailedStarts(): void {
    for (const command of this.#commands) {
      if (!command.hasStarted && command.result !== null) command.spawn()
    }
  }

  /** Calls `poll` until it returns true. A timeout error quotes the stderr of all commands. */
  async #pollCommands(goal: string, poll: () => boolean): Promise<void> {
    await this.#nemesis.untilDone({
      what: `the commands of quorate lock run ${goal}`,
      timeoutMs,
      look: () => (poll() ? true : undefined),
      seen: () => this.#commands.map(({ stderr }) => stderr).join(''),
    })
  }
}

/** One invocation of `quorate lock run`, on a lock that nobody else wants. */
class LockedCommand {
  /** True once the CLI has acquired the lock and started the shell command. */
  hasStarted = false

  /** `null` until the CLI has exited. */
  result: Bystander | null = null

  stderr = ''

  readonly #node: ClusterNode
  readonly #name: string
  readonly #args: readonly string[]
  #child: ChildProcessWithoutNullStreams | null = null

  /** @param urls in the order in which the CLI tries them */
  constructor(node: ClusterNode, urls: readonly string[], extraArgs: readonly string[]) {
    const urlArgs = urls.flatMap((url) => ['--url', url])
    this.#node = node
    this.#name = `a locked command that first asked ${urls[0]}`
    this.#args = [...urlArgs, ...extraArgs, '--', ...shellCommand]

    this.spawn()
  }

  spawn(): void {
    const args = [...process.execArgv, program, 'lock', 'run', `bystander/${randomUUID()}`, ...this.#args]
    const child = this.#node.spawn(process.execPath, args)
    this.#child = child
    this.result = null

    child.stdout.on('data', () => {
      this.hasStarted = true
    })
    child.stderr.on('data', (chunk: Buffer) => {
      this.stderr += chunk.toString()
    })
    child.on('close', (code, signal) => {
      this.result = { name: this.#name, node: this.#node.id, ended: this.#describeFailure(code, signal) }
    })
  }

  /** Closes the command's stdin, which makes it exit with code 0. */
  finish(): void {
    this.#child?.stdin.destroy()
  }

  #describeFailure(code: number | null, signal: NodeJS.Signals | null): string | null {
    if (code === 0) return null

    const cause = signal ?? `exit code ${code}`
    return `${cause}, ${this.stderr.trim()}`
  }
}

/** Moves the first `count` URLs to the end. */
function rotate(urls: readonly string[], count: number): string[] {
  return [...urls.slice(count), ...urls.slice(0, count)]
}
