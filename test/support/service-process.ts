// Runs `quorate serve` on a node, and restarts it when it exits, as a service manager would. The service
// exits, for example, if it starts while Corosync is down.

import type { ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { createInterface } from 'node:readline'
import { fileURLToPath } from 'node:url'
import type { ClusterNode, ControlledProcess, Journal } from '@quorate/testkit'

export const port = 8090
export const program: string = fileURLToPath(new URL('../../services/quorate/src/main.ts', import.meta.url))
const restartDelayMs = 200

export interface ServiceOptions {
  /** Data directory, which outlives the process. */
  readonly storage: string

  /** Additional options for `quorate serve`. */
  readonly options?: readonly string[]

  /** Modules to import before the CLI starts. */
  readonly preloaded?: readonly URL[]

  /** Additional environment variables. */
  readonly env?: NodeJS.ProcessEnv

  /** Receives the output, line by line. */
  readonly note: (line: string) => void

  /** Called when the service exits unexpectedly after it started listening. */
  readonly onCrash: (cause: string) => void
}

/** Returns the options with which a service writes its output and its crashes into a journal. */
export const reportTo = (
  journal: Journal,
  { id }: ClusterNode,
): Pick<ServiceOptions, 'note' | 'onCrash'> => ({
  note: (line) => void journal.note(`service ${id}: ${line}`),
  onCrash: (cause) => journal.addViolation(`The service on node ${id} exited unexpectedly: ${cause}`),
})

export class ServiceProcess implements ControlledProcess {
  readonly #node: ClusterNode
  readonly #options: ServiceOptions
  #child: ChildProcess
  #restartTimer: NodeJS.Timeout | undefined

  /** The last process that `restart` asked to stop. Its clean exit does not count as a crash. */
  #stoppedChild: ChildProcess | undefined

  constructor(node: ClusterNode, options: ServiceOptions) {
    this.#node = node
    this.#options = options
    this.#child = this.#spawn()
  }

  /** Also true while the service waits to be restarted. */
  get running(): boolean {
    return this.#restartTimer !== undefined || isAlive(this.#child)
  }

  get pid(): number | undefined {
    return this.#child.pid
  }

  /** Returns whether the service is up to date, and part of a majority. */
  async isReady(): Promise<boolean> {
    const url = `http://127.0.0.1:${port}/readyz`
    const { code } = await this.#node.exec('curl', ['--fail', '--silent', '--max-time', '5', url])
    return code === 0
  }

  async start(): Promise<void> {
    this.#child = this.#spawn()
  }

  /** Asks the service to stop, as a service manager would. It drains, and starts again with another `pid`. */
  restart(): void {
    this.#stoppedChild = this.#child
    this.#child.kill('SIGTERM')
  }

  /** Sends a signal. After SIGKILL, waits for the exit, and the service stays down until `start`. */
  async kill(signal: NodeJS.Signals): Promise<void> {
    if (signal === 'SIGKILL') {
      clearTimeout(this.#restartTimer)
      this.#restartTimer = undefined
    }
    if (!isAlive(this.#child)) return

    this.#child.kill(signal)
    if (signal === 'SIGKILL') await once(this.#child, 'exit')
  }

  #spawn(): ChildProcess {
    const { storage, options = [], preloaded = [], env = {}, note, onCrash } = this.#options
    const args = [
      ...process.execArgv,
      ...preloaded.flatMap(({ href }) => ['--import', href]),
      program,
      'serve',
      '--storage',
      storage,
      '--host',
      '0.0.0.0',
      '--port',
      `${port}`,
      '--insecure',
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

      const wasRequested = child === this.#stoppedChild && code === 0
      if (hasServed && !wasRequested) onCrash(signal ?? `exit code ${code}`)
      this.#scheduleRestart()
    })
    return child
  }

  #scheduleRestart(): void {
    this.#restartTimer = setTimeout(() => {
      this.#restartTimer = undefined
      this.#child = this.#spawn()
    }, restartDelayMs)
  }
}

function isAlive({ exitCode, signalCode }: ChildProcess): boolean {
  return exitCode === null && signalCode === null
}
