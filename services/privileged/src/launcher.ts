// A *launcher* is a separate process that starts the commands of jobs and kills them in time (see
// program.ts). There are two ways to get one: `ownLauncher` spawns it as a child with our own privileges,
// while `PrivilegedLauncher` connects to a launcher that runs as root and can switch to other users.

import { once } from 'node:events'
import { connect, type Socket } from 'node:net'
import { userInfo } from 'node:os'
import type { Writable } from 'node:stream'
import { startPerl, systemCalls } from '@quorate/lease/process/internal'
import { CommandLost, Connection, type Exit, type LaunchOptions } from './connection.ts'
import { launcherProgram } from './program.ts'

/** Starts commands, and kills them before their leases expire. */
export interface Launcher {
  /** The users that commands can currently run as. The first is the default. */
  readonly users: readonly string[]

  /**
   * Runs a command, and resolves when all its processes have exited, including those in the background. A
   * command that cannot be executed exits with code 126, and its output gives the reason.
   *
   * @throws {CommandLost} if the lease was extended too late, or the launcher has exited
   * @throws {Error} if the user is not permitted, or no process can be started
   * @throws the abort reason if the lease's signal fired before the command started
   */
  launch(command: readonly string[], options: LaunchOptions): Promise<Exit>
}

/**
 * Returns the launcher's Perl source for this host's architecture.
 *
 * @throws {Error} if the platform is not supported
 */
export function programForThisHost(): string {
  if (systemCalls === undefined) {
    throw new Error(`Commands can only run on Linux (got ${process.platform} on ${process.arch})`)
  }
  return launcherProgram(systemCalls)
}

class OwnLauncher implements Launcher {
  /** `undefined` while no child is running or starting, in which case the next command spawns one. */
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

    const connection = await this.#connection
    return connection.launch(command, options)
  }

  async #start(): Promise<Connection> {
    const child = startPerl(programForThisHost())
    await once(child, 'spawn')

    child.stdout?.on('close', () => {
      this.#connection = undefined
    })
    return new Connection(child.stdout as Socket, child.stdin as Writable)
  }
}

/** Runs commands as the user of this process. The launcher is spawned when the first command needs it. */
export const ownLauncher: Launcher = new OwnLauncher()

export interface PrivilegedOptions {
  /** Called when `users` has changed. */
  readonly onChange: () => void

  /** Called with the reason when the privileged process cannot be reached, once per outage. */
  readonly onOutage: (reason: string) => void
}

const reconnectDelayMs = 1_000

/**
 * Runs commands through the privileged process. While that process is unreachable, `users` is empty and no
 * commands run. The connection is never closed, but it keeps this process alive only while commands run.
 */
export class PrivilegedLauncher implements Launcher {
  users: readonly string[] = []
  readonly #path: string
  readonly #options: PrivilegedOptions

  /** Set from the moment the privileged process announces its users until the socket closes. */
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

    // This listener must be added before the connection adds its own, so that the users are cleared before
    // anybody can retry a lost command.
    socket.on('close', () => this.#onDisconnect(reason))

    const connection = new Connection(socket, socket, (users) => {
      this.#connection = connection
      this.#isOutageReported = false
      this.#setUsers(users)
    })
  }

  #onDisconnect(reason: string): void {
    this.#connection = undefined
    this.#setUsers([])

    if (!this.#isOutageReported) this.#options.onOutage(reason)
    this.#isOutageReported = true

    setTimeout(() => this.#connect(), reconnectDelayMs).unref()
  }

  #setUsers(users: readonly string[]): void {
    const isUnchanged = users.join() === this.users.join()
    if (isUnchanged) return

    this.users = users
    this.#options.onChange()
  }
}
