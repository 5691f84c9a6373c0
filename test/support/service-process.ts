// Runs `quorate serve` on a node, and restarts it when it ends, as a service manager does. The service ends,
// for example, if it starts while Corosync is down.

import type { ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { createInterface } from 'node:readline'
import { fileURLToPath } from 'node:url'
import type { ClusterNode, ControlledProcess, Journal } from '@quorate/testkit'

export const port = 8090
export const program: string = fileURLToPath(new URL('../../services/quorate/src/main.ts', import.meta.url))
const restartDelayMs = 200

export interface ServiceOptions {
  /** Storage folder, which outlives the process. */
  readonly storage: string
  /** Further options of `quorate serve`. */
  readonly options?: readonly string[]
  /** Modules that are loaded before the program. */
  readonly preloaded?: readonly URL[]
  /** Additional environment variables. */
  readonly env?: NodeJS.ProcessEnv
  /** Receives the output, line by line. */
  readonly note: (line: string) => void
  /** Called when the service ends by itself after it has served clients. */
  readonly onCrash: (how: string) => void
}

/** Returns the options with which a service writes its output and its crashes into a journal. */
export const reportTo = (
  journal: Journal,
  { id }: ClusterNode,
): Pick<ServiceOptions, 'note' | 'onCrash'> => ({
  note: (line) => void journal.note(`service ${id}: ${line}`),
  onCrash: (how) => journal.addViolation(`The service on node ${id} ended by itself: ${how}`),
})

export class ServiceProcess implements ControlledProcess {
  readonly #node: ClusterNode
  readonly #options: ServiceOptions
  #child: ChildProcess
  #timer: NodeJS.Timeout | undefined
  /** The last process that `restart` has asked to end. */
  #stopped: ChildProcess | undefined

  constructor(node: ClusterNode, options: ServiceOptions) {
    this.#node = node
    this.#options = options
    this.#child = this.#spawn()
  }

  /** Also true while the service waits to be restarted. */
  get running(): boolean {
    return this.#timer !== undefined || (this.#child.exitCode === null && this.#child.signalCode === null)
  }

  get pid(): number | undefined {
    return this.#child.pid
  }

  /** Returns whether the service is up to date, and part of a majority. */
  async isReady(): Promise<boolean> {
    const url = `http://127.0.0.1:${port}/readyz`
    return (await this.#node.exec('curl', ['--fail', '--silent', '--max-time', '5', url])).code === 0
  }

  async start(): Promise<void> {
    this.#child = this.#spawn()
  }

  /** Asks the service to end, as a service manager does. It drains, and starts again with another `pid`. */
  restart(): void {
    this.#stopped = this.#child
    this.#child.kill('SIGTERM')
  }

  async kill(signal: NodeJS.Signals): Promise<void> {
    if (signal === 'SIGKILL') {
      clearTimeout(this.#timer)
      this.#timer = undefined
    }
    const { exitCode, signalCode } = this.#child
    if (exitCode !== null || signalCode !== null) return
    this.#child.kill(signal)
    if (signal === 'SIGKILL') await once(this.#child, 'exit')
  }

  #spawn(): ChildProcess {
    const { storage, options = [], preloaded = [], env = {}, note, onCrash } = this.#options
    const args = [
      ...process.execArgv,
      ...preloaded.flatMap(({ href }) => ['--import', href]),
      program,
      ...['serve', '--storage', storage, '--host', '0.0.0.0', '--port', `${port}`, '--insecure'],
      ...options,
    ]
    const child = this.#node.spawn(process.execPath, args, { env: { ...process.env, ...env } })
    let hasServed = false
    for (const input of [child.stdout, child.stderr]) {
      createInterface({ input }).on('line', (line) => {
        hasServed ||= line.includes(' listens on ')
        note(line)
      })
    }
    child.on('exit', (code, signal) => {
      if (signal === 'SIGKILL') return
      if (hasServed && !(child === this.#stopped && code === 0)) onCrash(signal ?? `exit code ${code}`)
      this.#timer = setTimeout(() => {
        this.#timer = undefined
        this.#child = this.#spawn()
      }, restartDelayMs)
    })
    return child
  }
}
