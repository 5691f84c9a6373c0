// The two ways to reach a launcher: start one as a child, or connect to the privileged process.

import { once } from 'node:events'
import { connect, type Socket } from 'node:net'
import { userInfo } from 'node:os'
import type { Writable } from 'node:stream'
import { startPerl, systemCalls } from '@quorate/lease/process/internal'
import { CommandLost, Connection, type Exit, type LaunchOptions } from './connection.ts'
import { launcherProgram } from './program.ts'

/** Starts commands, and ends them before their leases expire. */
export interface Launcher {
  /** Users that commands can run as at present. The first is the default. */
  readonly users: readonly string[]

  /**
   * Runs a command. Resolves when all of its processes have ended, including those in the background. If it
   * cannot be executed, its output says why, and its exit code is 126.
   *
   * @throws {CommandLost} the lease was extended too late, or the launcher has ended
   * @throws {Error} the user is not permitted, or no process can be started
   * @throws the reason of the lease's signal, if that has fired before the start
   */
  launch(command: readonly string[], options: LaunchOptions): Promise<Exit>
}

/** Returns the text of the launcher for this host. @throws {Error} the platform is not supported */
export function programForThisHost(): string {
  if (systemCalls === undefined) {
    throw new Error(`Commands can only run on Linux (got ${process.platform} on ${process.arch})`)
  }
  return launcherProgram(systemCalls)
}

class OwnLauncher implements Launcher {
  #connection: Promise<Connection> | undefined

  get users(): readonly string[] {
    try {
      return [userInfo().username]
    } catch {
      // Containers may run as a user that has no name.
      return [`${process.getuid?.()}`]
    }
  }

  async launch(command: readonly string[], options: LaunchOptions): Promise<Exit> {
    this.#connection ??= this.#start().catch((error: Error) => {
      this.#connection = undefined
      throw new Error(`Cannot start the process that starts commands: ${error.message}`)
    })
    return (await this.#connection).launch(command, options)
  }

  async #start(): Promise<Connection> {
    const child = startPerl(programForThisHost())
    await once(child, 'spawn')
    child.stdout?.on('close', () => {
      this.#connection = undefined
    })
    return new Connection(child.stdout as Socket, child.stdin as Writable, () => {})
  }
}

/**
 * Runs commands as the user of this process. Its launcher is a child, which starts with the first command.
 */
export const ownLauncher: Launcher = new OwnLauncher()

export interface PrivilegedOptions {
  /** Called when `users` has changed. */
  readonly onChange: () => void

  /** Called with the reason when the privileged process cannot be reached, once for each outage. */
  readonly onOutage: (reason: string) => void
}

/** Time between two attempts to connect, in milliseconds. */
const reconnectMs = 1_000

/**
 * Lets the privileged process run commands. While it cannot be reached, there are no users, and no commands
 * run. The connection lasts until this process ends, but keeps it alive only while commands run.
 */
export class PrivilegedLauncher implements Launcher {
  users: readonly string[] = []
  readonly #path: string
  readonly #options: PrivilegedOptions
  #connection: Connection | undefined
  #isOutageReported = false

  /** @param path socket of the privileged process */
  constructor(path: string, options: PrivilegedOptions) {
    this.#path = path
    this.#options = options
    this.#connect()
  }

  async launch(command: readonly string[], options: LaunchOptions): Promise<Exit> {
    if (this.#connection === undefined) throw new CommandLost('The privileged process cannot be reached')
    return this.#connection.launch(command, options)
  }

  #connect(): void {
    const socket = connect(this.#path)
    let reason = 'it has closed the connection'
    socket.on('error', ({ message }) => {
      reason = message
    })
    // This listener precedes that of the connection. So the users are gone before a lost command can be
    // repeated.
    socket.on('close', () => {
      this.#connection = undefined
      this.#setUsers([])
      if (!this.#isOutageReported) this.#options.onOutage(reason)
      this.#isOutageReported = true
      setTimeout(() => this.#connect(), reconnectMs).unref()
    })
    const connection = new Connection(socket, socket, (users) => {
      this.#connection = connection
      this.#isOutageReported = false
      this.#setUsers(users)
    })
  }

  #setUsers(users: readonly string[]): void {
    if (`${users}` === `${this.users}`) return
    this.users = users
    this.#options.onChange()
  }
}
