// The bystanders of the lock service: commands under `quorate lock run`, with the default lifetime of
// sessions.

import type { ChildProcessWithoutNullStreams } from 'node:child_process'
import { randomUUID } from 'node:crypto'
import type { Bystander, Bystanders, ClusterNode, Nemesis } from '@quorate/testkit'
import { port, program, type ServiceProcess } from '../../support/service-process.ts'
import type { Balancer } from '../balancer.ts'

const timeoutMs = 60_000

/**
 * Each host has two commands. One asks its own node first. The other asks the next node, which may then fail.
 * If there is a balancer, both know only that.
 */
export class LockedCommands implements Bystanders {
  readonly #nodes: readonly ClusterNode[]
  readonly #nemesis: Nemesis<ServiceProcess>
  readonly #balancer: Balancer | null
  readonly #options: readonly string[]
  #commands: LockedCommand[] = []

  /** @param options further options of `quorate lock run` */
  constructor(
    nodes: readonly ClusterNode[],
    nemesis: Nemesis<ServiceProcess>,
    balancer: Balancer | null,
    options: readonly string[],
  ) {
    this.#nodes = nodes
    this.#nemesis = nemesis
    this.#balancer = balancer
    this.#options = options
  }

  async begin(): Promise<void> {
    const nodes = this.#nodes
    const urls = this.#balancer
      ? [this.#balancer.url]
      : nodes.map(({ address }) => `http://${address}:${port}`)
    const from = (first: number) => [...urls.slice(first), ...urls.slice(0, first)]
    this.#commands = nodes.flatMap((node, place) =>
      [place, place + 1].map((first) => new LockedCommand(node, from(first), this.#options)),
    )
    await this.#untilAll('to get their locks', (command) => {
      // On a busy host, the program can give up before the command begins. The rule is not about that.
      if (!command.hasBegun && command.work !== null) command.start()
      return command.hasBegun
    })
  }

  async finish(): Promise<readonly Bystander[]> {
    for (const command of this.#commands) command.finish()
    await this.#untilAll('to end', (command) => command.work !== null)
    return this.#commands.flatMap(({ work }) => work ?? [])
  }

  async #untilAll(what: string, holds: (command: LockedCommand) => boolean): Promise<void> {
    await this.#nemesis.untilDone({
      what: `the commands of quorate lock run ${what}`,
      timeoutMs,
      look: () => this.#commands.map(holds).every(Boolean) || undefined,
      seen: () => this.#commands.map(({ errors }) => errors).join(''),
    })
  }
}

class LockedCommand {
  hasBegun = false
  /** Standard error of `quorate lock run`. */
  errors = ''
  /** `null` until the process has ended. */
  work: Bystander | null = null
  readonly #node: ClusterNode
  readonly #name: string
  readonly #args: readonly string[]
  #child: ChildProcessWithoutNullStreams | null = null

  /** @param urls in the order in which the command asks them */
  constructor(node: ClusterNode, urls: readonly string[], options: readonly string[]) {
    this.#node = node
    this.#name = `a locked command that first asked ${urls[0]}`
    this.#args = [...urls.flatMap((url) => ['--url', url]), ...options, '--', 'sh', '-c', 'echo; cat']
    this.start()
  }

  start(): void {
    const args = [...process.execArgv, program, 'lock', 'run', `bystander/${randomUUID()}`, ...this.#args]
    const child = this.#node.spawn(process.execPath, args)
    this.#child = child
    this.work = null
    child.stdout.on('data', () => {
      this.hasBegun = true
    })
    child.stderr.on('data', (text: Buffer) => {
      this.errors += text.toString()
    })
    child.on('close', (code, signal) => {
      const ended = code === 0 ? null : `${signal ?? `exit code ${code}`}, ${this.errors.trim()}`
      this.work = { name: this.#name, node: this.#node.id, ended }
    })
  }

  /** Closes the input of the command, which then ends with 0. */
  finish(): void {
    this.#child?.stdin.destroy()
  }
}
