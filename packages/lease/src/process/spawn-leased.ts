// Runs a child process that never outlives its lease. Normally this process stops the child when the lease is
// lost. In case this process hangs or dies, a separate guard process (guard.ts) also knows the deadline.
//
// The child's descendants may leave its process group, so they are recognized by a mark: a random value in
// the environment, which they inherit.

import { type ChildProcess, type SpawnOptions, spawn } from 'node:child_process'
import { randomUUID } from 'node:crypto'
import { readdirSync, readFileSync } from 'node:fs'
import { constants } from 'node:os'
import { setTimeout as sleep } from 'node:timers/promises'
import { checkOptions, type OptionNames, recognizeCopies, timerMsMax } from '@quorate/util'
import { guardClient, type ProcessTree } from './guard.ts'

/** Permission to do something for a limited time, for example a lock. */
export interface Lease {
  /** Fires when the lease is lost, or will expire soon. */
  readonly signal: AbortSignal

  /**
   * Time at which others may get the lease, on the clock of `process.hrtime.bigint()`. The lease may be
   * extended until `signal` fires.
   */
  expiresAtNs(): bigint

  /** Receives a promise that resolves when the child has exited. The lease must not be given up earlier. */
  waitUntil?(ended: Promise<unknown>): void
}

export interface LeasedOptions extends SpawnOptions {
  readonly lease: Lease

  /** Milliseconds between SIGTERM and SIGKILL. At the latest, SIGKILL comes just before the lease expires. */
  readonly killAfterMs?: number

  /** `false` lets the child share the terminal of this process, and receive Ctrl-C. Default: true. */
  readonly detached?: boolean
}

const optionNames: OptionNames<LeasedOptions> = {
  lease: true,
  killAfterMs: true,
  detached: true,
  argv0: true,
  cwd: true,
  env: true,
  gid: true,
  killSignal: true,
  serialization: true,
  shell: true,
  signal: true,
  stdio: true,
  timeout: true,
  uid: true,
  windowsHide: true,
  windowsVerbatimArguments: true,
}

/**
 * The command was not started. The `code` says why:
 *
 * - `lease-expired`: the lease has expired, or is about to.
 * - `no-guard`: the guard process cannot be started. The guard would kill the command if this process hangs.
 */
export class LeasedProcessError extends Error {
  override readonly name = 'LeasedProcessError'
  readonly code: 'lease-expired' | 'no-guard'

  constructor(code: LeasedProcessError['code'], message: string) {
    super(message)
    this.code = code
  }
}

recognizeCopies(LeasedProcessError, 'LeasedProcessError')

/**
 * SIGKILL is sent this long before the lease expires, because no timer is exact and no process ends
 * instantly.
 */
const killMarginNs = 100_000_000n

const pollIntervalMs = 50
const nsPerMs = 1_000_000

/**
 * Starts a command like `spawn` of `node:child_process`. The command, and everything that it started, is
 * killed before the lease expires, even if this process hangs. If this process exits, they die immediately.
 *
 * When the lease's signal fires, all these processes receive SIGTERM, and later SIGKILL. `kill` of the
 * returned child also signals all of them. Processes of another user continue, and the child emits `error`
 * with the code `EPERM`.
 *
 * @throws {LeasedProcessError} the lease expires too soon, or there is no guard
 * @throws the reason of the lease's signal, if that has fired
 */
export function spawnLeased(command: string, args: readonly string[], options: LeasedOptions): ChildProcess {
  checkOptions(options, optionNames)
  const { lease, killAfterMs = Infinity, detached = true, env = process.env, ...spawnOptions } = options
  checkMayStart(command, lease, killAfterMs)
  startGuard(command)

  // The guard needs the lease before the child starts. If this process is paused before it can send the
  // child's process id, the guard finds the child by its mark.
  const leased = new LeasedProcess(lease, killAfterMs)
  guardClient.add(leased)

  let child: ChildProcess | undefined
  try {
    child = spawn(command, args, { ...spawnOptions, detached, env: { ...env, QUORATE_LEASE: leased.mark } })
    if (child.pid !== undefined) {
      const ended = leased.follow(child, detached ? -child.pid : child.pid)
      lease.waitUntil?.(ended)
    }
    return child
  } finally {
    // Without a process id, the command was not started.
    if (child?.pid === undefined) guardClient.delete(leased)
  }
}

function checkMayStart(command: string, lease: Lease, killAfterMs: number): void {
  // The negated comparison also rejects NaN.
  if (!(killAfterMs >= 0)) throw new RangeError(`killAfterMs must be at least 0 (got ${killAfterMs})`)

  lease.signal.throwIfAborted()
  if (lease.expiresAtNs() - killMarginNs <= process.hrtime.bigint()) {
    throw new LeasedProcessError('lease-expired', `The lease expires too soon to start ${command}`)
  }
}

function startGuard(command: string): void {
  const hasStarted = guardClient.ensureStarted()
  if (!hasStarted) {
    throw new LeasedProcessError(
      'no-guard',
      `Cannot start the guard, which kills ${command} if this process hangs. The guard needs Linux and perl`,
    )
  }
}

/** Stops one child when its lease is lost. It is created before the child, which `follow` then attaches. */
class LeasedProcess implements ProcessTree {
  readonly mark: string = randomUUID()
  target = 0

  readonly #lease: Lease
  readonly #killAfterMs: number

  /** When the lease was lost, or a signal killed the child; `undefined` until then. */
  #stoppingSinceNs: bigint | undefined

  #killTimer: NodeJS.Timeout | undefined

  constructor(lease: Lease, killAfterMs: number) {
    this.#lease = lease
    this.#killAfterMs = killAfterMs
  }

  /**
   * Resolves when the child has exited. If the lease was lost, or a signal has killed the child, this also
   * waits until the descendants have exited, or were sent SIGKILL.
   */
  follow(child: ChildProcess, target: number): Promise<void> {
    const leaseSignal = this.#lease.signal
    const onLeaseLost = (): void => this.#terminate(child)

    this.target = target
    guardClient.update(this)

    leaseSignal.addEventListener('abort', onLeaseLost)
    if (leaseSignal.aborted) onLeaseLost()

    // Node's own `kill` would reach only the child, and not its descendants.
    child.kill = (name = 'SIGTERM') => isRunning(child) && this.#kill(child, name)

    return new Promise<void>((resolve) => {
      child.on('exit', async (_, exitSignal) => {
        const hasLeftOrphans = exitSignal !== null && isLiveGroup(target)
        if (hasLeftOrphans) this.#stoppingSinceNs ??= process.hrtime.bigint()
        if (this.#stoppingSinceNs !== undefined) await this.#killDescendants(child)

        leaseSignal.removeEventListener('abort', onLeaseLost)
        clearTimeout(this.#killTimer)
        guardClient.delete(this)
        resolve()
      })
    })
  }

  /**
   * Waits while an exited child's process group still runs, until `killAtNs` at the latest. Then kills all
   * remaining descendants.
   */
  async #killDescendants(child: ChildProcess): Promise<void> {
    while (isLiveGroup(this.target) && process.hrtime.bigint() < this.killAtNs) await sleep(pollIntervalMs)
    this.#kill(child, 'SIGKILL')
  }

  get killAtNs(): bigint {
    const latestNs = this.#lease.expiresAtNs() - killMarginNs
    if (this.#stoppingSinceNs === undefined || this.#killAfterMs === Infinity) return latestNs

    const killAtNs = this.#stoppingSinceNs + BigInt(Math.round(this.#killAfterMs * nsPerMs))
    return killAtNs < latestNs ? killAtNs : latestNs
  }

  #terminate(child: ChildProcess): void {
    this.#stoppingSinceNs = process.hrtime.bigint()
    guardClient.update(this)
    this.#kill(child, 'SIGTERM')

    const leftMs = Number(this.killAtNs - this.#stoppingSinceNs) / nsPerMs
    this.#killTimer = setTimeout(() => this.#kill(child, 'SIGKILL'), Math.min(leftMs, timerMsMax)).unref()
  }

  /** Signals the child and all that it started. Returns whether the child or its group got the signal. */
  #kill(child: ChildProcess, signal: NodeJS.Signals | number): boolean {
    const { target } = this

    // 0, 1 and -1 would reach the process group of this process, init, or every process of the host.
    if (!Number.isInteger(target) || Math.abs(target) < 2) throw new Error(`Invalid target ${target}`)

    try {
      // The id of an exited process may be reused, but not that of a group that still has members.
      const isProcessGroup = target < 0
      if (!isProcessGroup && !isRunning(child)) return false

      return process.kill(target, signal)
    } catch (error) {
      const { code } = error as NodeJS.ErrnoException
      if (code === 'EPERM') child.emit('error', error)
      else if (code !== 'ESRCH') throw error
      return false
    } finally {
      // The child receives the signal first. Otherwise, if the child is a shell, it could see its commands
      // end, and exit with code 0.
      guardClient.signalOthers(this, typeof signal === 'string' ? constants.signals[signal] : signal)
    }
  }
}

/** Whether `target` is a process group that still has running members, and that this process may signal. */
function isLiveGroup(target: number): boolean {
  if (target >= 0) return false

  try {
    // Signal 0 only checks that the group exists, and that we may signal it.
    process.kill(target, 0)
  } catch {
    return false
  }

  // kill(2) also succeeds for zombies. Their new parent may read their exit codes late, or never.
  return readdirSync('/proc').some((pid) => /^\d+$/.test(pid) && runsInGroup(pid, -target))
}

/** Reads state and process group from /proc/PID/stat, after the name in parentheses. See proc(5). */
function runsInGroup(pid: string, groupId: number): boolean {
  try {
    const stat = readFileSync(`/proc/${pid}/stat`, 'latin1')
    const [state, , group] = stat.slice(stat.lastIndexOf(')') + 2).split(' ')
    return Number(group) === groupId && state !== 'Z'
  } catch {
    return false // The process has exited.
  }
}

const isRunning = ({ exitCode, signalCode }: ChildProcess): boolean =>
  exitCode === null && signalCode === null
