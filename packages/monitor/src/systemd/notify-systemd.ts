// Reports a replica's readiness, status and liveness to systemd, using the sd_notify(3) protocol.
//
// systemd kills a service that is not ready within its start timeout, or that stops sending watchdog
// messages. A healthy replica can miss both deadlines, for example while it waits for a majority or migrates
// its state, so this module extends them in those cases. systemd measures time in microseconds (`Usec`).

import { channel } from 'node:diagnostics_channel'
import type {
  Obstacle,
  ReplayProgress,
  Replica,
  ReplicaEventMap,
  ReplicaEventName,
  ReplicaStatus,
} from '@quorate/core'
import { sendUnixDatagram } from '@quorate/corosync-ffi'

/** The parts of a replica that `notifySystemd` needs. */
export type WatchedReplica = Pick<Replica, 'on' | 'ready' | 'status'>

/** See {@link notifySystemd}. */
export interface SystemdNotifier {
  /** Tells systemd that the service is stopping. Call it before `replica.close()`. */
  stopping(): void
}

/** Events that may change the status line. */
const statusEvents: readonly ReplicaEventName[] = [
  'view',
  'quorum',
  'no-quorum',
  'leader',
  'drain',
  'catching-up',
  'current',
  'diverged',
  'halt',
  'down',
  'stopped',
]

/** Announces work that will block the event loop. Unlike `replica.on`, it does so before the work starts. */
const busyChannel = channel('quorate:busy')

/** How long a migration or a snapshot restore may block the event loop: ten minutes. */
const busyUsecMax = 600_000_000

const usecPerMs = 1_000
const heartbeatsPerTimeout = 2

/**
 * Tells systemd about the state of a replica:
 *
 * - `READY=1` once the replica is part of a majority and up to date
 * - `STATUS=` with each change
 * - `WATCHDOG=1` twice in each `WatchdogSec=` of the unit, if that is set
 *
 * The watchdog messages come from the event loop, so systemd kills a process whose event loop is blocked. The
 * messages also cease when the replica has stopped on its own, since the service is useless without it. Until
 * the replica is ready, each message extends the start timeout. Without this, systemd would kill the service
 * on the first host to boot, while it waits for a majority. A migration or a snapshot restore may
 * block the event loop for up to ten minutes.
 *
 * Outside of a unit with `Type=notify`, this does nothing.
 *
 * ```ts
 * const systemd = notifySystemd(replica)
 * process.on('SIGTERM', () => {
 *   systemd.stopping()
 *   void replica.close()
 * })
 * ```
 *
 * @throws {Error} if WATCHDOG_USEC is not a positive whole number
 */
export function notifySystemd(replica: WatchedReplica): SystemdNotifier {
  const socket = process.env['NOTIFY_SOCKET']
  if (socket === undefined || socket === '') return { stopping: () => {} }

  return new Notifier(replica, createSender(socket), readWatchdogUsec())
}

const replayChannel = channel('quorate:replay')

/** How long a replay may go without progress. This matches systemd's default `TimeoutStartSec=`. */
const replayStepUsec = 90_000_000

/**
 * Runs `open`, and extends systemd's start timeout for as long as the replay of the stored log makes
 * progress. Without this, systemd would kill a replica with a long replay at each start.
 *
 * ```ts
 * const replica = await notifyReplay(() => openReplica(options))
 * ```
 */
export async function notifyReplay<T>(open: () => Promise<T>): Promise<T> {
  const socket = process.env['NOTIFY_SOCKET']
  if (socket === undefined || socket === '') return open()

  const send = createSender(socket)
  const onProgress = (progress: unknown): void => {
    const { index, commit } = progress as ReplayProgress
    send({ STATUS: `replaying the log, at entry ${index} of ${commit}`, EXTEND_TIMEOUT_USEC: replayStepUsec })
  }

  replayChannel.subscribe(onProgress)
  try {
    return await open()
  } finally {
    replayChannel.unsubscribe(onProgress)
  }
}

/** Starts reporting when it is constructed. The watchdog keeps running while the service is stopping. */
class Notifier implements SystemdNotifier {
  readonly #replica: WatchedReplica
  readonly #send: Send

  /** The unit's watchdog timeout, or `null` if it has none. */
  readonly #watchdogUsec: number | null

  readonly #statusSubscriptions: readonly (() => void)[]
  readonly #onBusy = (event: unknown): void => this.#allowBlocking(event as ReplicaEventMap['busy'])

  #heartbeatTimer: NodeJS.Timeout | undefined
  #phase: 'starting' | 'running' | 'stopping' = 'starting'
  #lastStatus = ''

  constructor(replica: WatchedReplica, send: Send, watchdogUsec: number | null) {
    this.#replica = replica
    this.#send = send
    this.#watchdogUsec = watchdogUsec

    if (watchdogUsec !== null) this.#startWatchdog(watchdogUsec)

    this.#statusSubscriptions = statusEvents.map((name) => replica.on(name, () => this.#sendStatus()))
    busyChannel.subscribe(this.#onBusy)
    replica.on('stopped', () => this.#stopWatchdog())
    this.#sendStatus()

    replica.ready().then(
      () => this.#sendReady(),
      () => {
        // A replica that stopped before we subscribed emits no event, so this rejection is the only sign.
        this.#stopWatchdog()
        this.#sendStatus()
      },
    )
  }

  stopping(): void {
    if (this.#phase === 'stopping') return

    this.#phase = 'stopping'
    for (const unsubscribe of this.#statusSubscriptions) unsubscribe()
    this.#send({ STOPPING: 1, STATUS: 'leaving the group' })
  }

  #startWatchdog(timeoutUsec: number): void {
    const intervalMs = Math.max(1, Math.floor(timeoutUsec / (usecPerMs * heartbeatsPerTimeout)))

    this.#sendHeartbeat(timeoutUsec)
    this.#heartbeatTimer = setInterval(() => this.#sendHeartbeat(timeoutUsec), intervalMs).unref()
  }

  #stopWatchdog(): void {
    clearInterval(this.#heartbeatTimer)
    busyChannel.unsubscribe(this.#onBusy)
  }

  #sendHeartbeat(timeoutUsec: number): void {
    const notification: Notification = { WATCHDOG: 1 }
    if (this.#phase === 'starting') notification.EXTEND_TIMEOUT_USEC = timeoutUsec
    this.#send(notification)
  }

  /** Raises systemd's timeouts until the event loop runs again. */
  #allowBlocking({ work }: ReplicaEventMap['busy']): void {
    if (this.#phase === 'stopping' || this.#replica.status.ended !== null) return

    this.#lastStatus = work === 'migration' ? 'migrating the state' : 'restoring a snapshot'

    const notification: Notification = { STATUS: this.#lastStatus }
    if (this.#watchdogUsec !== null) notification.WATCHDOG_USEC = Math.max(this.#watchdogUsec, busyUsecMax)
    if (this.#phase === 'starting') notification.EXTEND_TIMEOUT_USEC = busyUsecMax
    this.#send(notification)

    setImmediate(() => {
      if (this.#watchdogUsec !== null) this.#send({ WATCHDOG_USEC: this.#watchdogUsec })
      this.#sendStatus()
    })
  }

  #sendReady(): void {
    if (this.#phase !== 'starting') return

    this.#phase = 'running'
    this.#lastStatus = formatStatus(this.#replica.status)
    this.#send({ READY: 1, STATUS: this.#lastStatus })
  }

  #sendStatus(): void {
    const status = formatStatus(this.#replica.status)
    if (this.#phase === 'stopping' || status === this.#lastStatus) return

    this.#lastStatus = status
    this.#send({ STATUS: status })
  }
}

/** Describes a replica in one line for `systemctl status`. The server's `install` command parses this line. */
function formatStatus(status: ReplicaStatus): string {
  const { ended, members, obstacle, leader, drainingUntil } = status
  const drainPrefix = drainingUntil === null ? '' : 'draining, '
  const membership = `${drainPrefix}members: ${members.length}`

  switch (status.availability) {
    case 'serving':
      return leader === null
        ? `primary, ${membership}`
        : `primary, ${membership}, led by node ${leader.nodeid}`
    case 'halted':
      return `halted, because the states differ, ${membership}`
    case 'catching-up':
      return `catching up, ${membership}`
    case 'agreeing':
    case 'blocked':
      return obstacle === null
        ? `not primary, ${membership}`
        : `not primary (${formatObstacle(obstacle)}), ${membership}`
    case 'down':
      return 'the local corosync is down, or the group cannot be joined; trying again'
    case 'stopped':
      return `ended: ${ended?.message}`
  }
}

function formatObstacle(obstacle: Obstacle): string {
  const withNodes = (label: string, nodeids: readonly number[]): string =>
    nodeids.length === 0 ? obstacle.reason : `${obstacle.reason}, ${label}: ${nodeids.join(', ')}`

  if (obstacle.unresponsive !== undefined) return withNodes('no response from nodes', obstacle.unresponsive)
  if ('missing' in obstacle) return withNodes('missing nodes', obstacle.missing)
  if ('nodeids' in obstacle) return withNodes('nodes', obstacle.nodeids)
  return obstacle.reason
}

/** Returns the watchdog timeout, or `null` if systemd expects no watchdog messages from this process. */
function readWatchdogUsec(): number | null {
  const { WATCHDOG_USEC: text, WATCHDOG_PID: pid } = process.env
  if (text === undefined) return null

  if (pid !== undefined && Number(pid) !== process.pid) {
    const message =
      `systemd expects messages from process ${pid}, but this is process ${process.pid}. So systemd will kill the ` +
      'service after a timeout. Start this binary directly by ExecStart=, not through npm or a shell'
    process.emitWarning(message, { code: 'QUORATE_SYSTEMD' })
    return null
  }

  const usec = Number(text)
  if (Number.isSafeInteger(usec) && usec > 0) return usec

  throw new Error(
    `WATCHDOG_USEC must be a whole number above 0 (got '${text}'). systemd sets it if the unit has WatchdogSec=`,
  )
}

/** The sd_notify(3) variables that this module sends. */
interface Notification {
  READY?: 1
  STOPPING?: 1
  STATUS?: string
  WATCHDOG?: 1
  WATCHDOG_USEC?: number
  EXTEND_TIMEOUT_USEC?: number
}

type Send = (notification: Notification) => void

/**
 * Returns a function that sends a notification as a datagram with one assignment per line. A failure does not
 * stop the service, and only the first in a series of failures causes a warning.
 *
 * @param socket value of NOTIFY_SOCKET: a path, or `@name` in the abstract namespace
 */
function createSender(socket: string): Send {
  let isFailing = false

  return (notification) => {
    const lines = Object.entries(notification).map(
      ([name, value]) => `${name}=${String(value).replaceAll(/\s+/g, ' ')}`,
    )

    try {
      sendUnixDatagram(socket, Buffer.from(lines.join('\n')))
      isFailing = false
    } catch (error) {
      if (isFailing) return
      isFailing = true

      const hint = 'If this process does not belong to a unit with Type=notify, unset NOTIFY_SOCKET'
      const message = `Messages to systemd fail: ${(error as Error).message}. ${hint}`
      process.emitWarning(message, { code: 'QUORATE_SYSTEMD' })
    }
  }
}
