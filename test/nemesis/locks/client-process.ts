// The lock workload's handle on one client process, which runs client.ts on a node of the cluster. See
// messages.ts for the messages that the two exchange.

import type { ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { fileURLToPath } from 'node:url'
import type { ClusterNode } from '@quorate/testkit'
import type { ClientMessage, ClientSettings, Request } from './messages.ts'

interface ClientListeners {
  readonly onMessage: (message: ClientMessage) => void

  /** Called if the process exits without a call to `kill`. */
  readonly onCrash: (stderr: string) => void
}

const entryPoint = fileURLToPath(new URL('./client.ts', import.meta.url))

export class ClientProcess {
  readonly name: string

  readonly #child: ChildProcess
  #stderr = ''
  #isExitExpected = false

  /** Spawns the process, which immediately starts to compete for locks. */
  constructor(node: ClusterNode, settings: ClientSettings, { onMessage, onCrash }: ClientListeners) {
    this.name = settings.name

    const args = [...process.execArgv, entryPoint, JSON.stringify(settings)]
    this.#child = node.spawn(process.execPath, args, { stdio: ['ignore', 'ignore', 'pipe', 'ipc'] })

    this.#child.on('message', (message) => onMessage(message as ClientMessage))
    this.#child.stderr?.on('data', (chunk: Buffer) => {
      this.#stderr += chunk.toString()
    })
    this.#child.on('close', () => {
      if (!this.#isExitExpected) onCrash(this.#stderr)
    })
  }

  /** Resolves when the client next uses the resource that its lock protects, or when `signal` fires. */
  untilAccess(signal: AbortSignal): Promise<void> {
    return new Promise((resolve) => {
      const onMessage = (message: unknown): void => {
        if ((message as ClientMessage).type === 'access') finish()
      }
      const finish = (): void => {
        this.#child.off('message', onMessage)
        signal.removeEventListener('abort', finish)
        resolve()
      }

      this.#child.on('message', onMessage)
      signal.addEventListener('abort', finish)
    })
  }

  pause(): void {
    this.#child.kill('SIGSTOP')
  }

  resume(): void {
    this.#child.kill('SIGCONT')
  }

  /** Kills the process if it is still running, and waits for it to exit. */
  async kill(): Promise<void> {
    this.#isExitExpected = true

    const { exitCode, signalCode } = this.#child
    if (exitCode !== null || signalCode !== null) return

    const exited = once(this.#child, 'exit')
    this.#child.kill('SIGKILL')
    await exited
  }

  /**
   * Resolves with the problems that the client found while carrying out the request. The list is empty if the
   * process has exited, because a crash is reported through `onCrash`.
   */
  sendRequest(request: Request): Promise<readonly string[]> {
    if (!this.#child.connected) return Promise.resolve([])

    return new Promise((resolve) => {
      const onMessage = (data: unknown): void => {
        const message = data as ClientMessage
        if (message.type === 'done') finish(message.problems)
      }
      const onDisconnect = (): void => finish([])
      const finish = (problems: readonly string[]): void => {
        this.#child.off('message', onMessage).off('disconnect', onDisconnect)
        resolve(problems)
      }

      this.#child.on('message', onMessage).on('disconnect', onDisconnect)
      this.#child.send(request)
    })
  }
}
