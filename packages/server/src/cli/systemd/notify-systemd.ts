import { channel } from 'node:diagnostics_channel'
import type { ReplayProgress, Replica, ReplicaEventMap, ReplicaEventName, ReplicaStatus } from '@quorate/core'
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
  'down',
  'stopped',
]

/** Its subscribers run before a replica blocks the event loop, unlike the listeners of `replica.on`. */
const busyChannel = channel('quorate:busy')

/**
 * Longest time for which a migration, or the restoring of a snapshot, may block the event loop: ten minutes.
 */
const busyUsecMax = 600_000_000

/**
 * Tells systemd about the state of a replica:
 *
 * - `READY=1` once the replica is part of a majority and up to date
 * - `STATUS=` with each change
 * - `WATCHDOG=1` twice in each `WatchdogSec=` of the unit, if that is set
 *
 * The watchdog messages come from the event loop, so systemd ends a process whose event loop is blocked. The
 * messages also end when the replica has stopped on its own, since the service is useless without it. Until
 * the replica is ready, each message extends the start timeout. Without this, systemd would end the service
 * on the first host to boot, while it waits for a majority. A migration or the restoring of a snapshot may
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
 * @throws {Error} WATCHDOG_USEC is not a positive whole number
 */
export function notifySystemd(replica: WatchedReplica): SystemdNotifier {
  const socket = process.env['NOTIFY_SOCKET']
  if (socket === undefined || socket === '') return { stopping: () => {} }
  return new Notifier(replica, senderTo(socket), watchdogUsec())
}

const replayChannel = channel('quorate:replay')

/** Longest time for which a replay may make no progress. It is systemd's default of `TimeoutStartSec=`. */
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
  const send = senderTo(socket)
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

class Notifier implements SystemdNotifier {
  readonly #replica: WatchedReplica
  readonly #send: Send
  readonly #unsubscribe: readonly (() => void)[]
  #watchdog: NodeJS.Timeout | undefined
  #phase: 'starting' | 'running' | 'stopping' = 'starting'
  #lastStatus = ''

  constructor(replica: WatchedReplica, send: Send, usec: number | null) {
    this.#replica = replica
    this.#send = send
    if (usec !== null) this.#startWatchdog(usec)
    this.#unsubscribe = statusEvents.map((name) => replica.on(name, () => this.#sendStatus()))
    const onBusy = (event: unknown): void => this.#allowBlocking(event as ReplicaEventMap['busy'], usec)
    busyChannel.subscribe(onBusy)
    const endWatchdog = (): void => {
      clearInterval(this.#watchdog)
      busyChannel.unsubscribe(onBusy)
    }
    replica.on('stopped', endWatchdog)
    this.#sendStatus()
    // If the replica had already ended before this call, there is no event, but `ready` rejects.
    replica.ready().then(
      () => this.#sendReady(),
      () => {
        endWatchdog()
        this.#sendStatus()
      },
    )
  }

  stopping(): void {
    if (this.#phase === 'stopping') return
    this.#phase = 'stopping'
    for (const end of this.#unsubscribe) end()
    this.#send({ STOPPING: 1, STATUS: 'leaving the group' })
  }

  /** Sends two messages in each interval of `usec`. Until READY=1, each also extends the start timeout. */
  #startWatchdog(usec: number): void {
    const beat = (): void =>
      this.#send({ WATCHDOG: 1, ...(this.#phase === 'starting' && { EXTEND_TIMEOUT_USEC: usec }) })
    beat()
    this.#watchdog = setInterval(beat, Math.max(1, Math.floor(usec / 2000))).unref()
  }

  /** Raises systemd's timeouts until the event loop runs again. */
  #allowBlocking({ work }: ReplicaEventMap['busy'], usec: number | null): void {
    if (this.#phase === 'stopping' || this.#replica.status.ended !== null) return
    this.#lastStatus = work === 'migration' ? 'migrating the state' : 'restoring a snapshot'
    this.#send({
      STATUS: this.#lastStatus,
      ...(usec !== null && { WATCHDOG_USEC: Math.max(usec, busyUsecMax) }),
      ...(this.#phase === 'starting' && { EXTEND_TIMEOUT_USEC: busyUsecMax }),
    })
    setImmediate(() => {
      if (usec !== null) this.#send({ WATCHDOG_USEC: usec })
      this.#sendStatus()
    })
  }

  #sendReady(): void {
    if (this.#phase !== 'starting') return
    this.#phase = 'running'
    this.#lastStatus = statusText(this.#replica.status)
    this.#send({ READY: 1, STATUS: this.#lastStatus })
  }

  #sendStatus(): void {
    const text = statusText(this.#replica.status)
    if (this.#phase === 'stopping' || text === this.#lastStatus) return
    this.#lastStatus = text
    this.#send({ STATUS: text })
  }
}

/** Describes a replica in one line for `systemctl status`. */
function statusText({
  ended,
  members,
  primary,
  obstacle,
  catchingUp,
  leader,
  drainingUntil,
}: ReplicaStatus): string {
  if (ended !== null) return `ended: ${ended.message}`
  if (members.length === 0) return 'the local corosync is down, or the group cannot be joined; trying again'
  const membership = `${drainingUntil === null ? '' : 'draining, '}members: ${members.length}`
  if (catchingUp !== null) return `catching up, ${membership}`
  if (primary) return `primary, ${membership}${leader === null ? '' : `, led by node ${leader.nodeid}`}`
  if (obstacle === null) return `not primary, ${membership}`
  const nodeids = 'missing' in obstacle ? obstacle.missing : 'nodeids' in obstacle ? obstacle.nodeids : []
  const label = 'missing' in obstacle ? 'missing nodes' : 'nodes'
  const affected = nodeids.length > 0 ? `, ${label}: ${nodeids.join(', ')}` : ''
  return `not primary (${obstacle.reason}${affected}), ${membership}`
}

/**
 * Returns how many microseconds systemd waits for a watchdog message before it ends this process. Returns
 * `null` if systemd expects no messages from this process.
 */
function watchdogUsec(): number | null {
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

type Send = (assignments: Readonly<Record<string, string | number>>) => void

/**
 * Returns a function that sends messages as sd_notify(3) does: assignments, one per line, in a datagram. An
 * error does not end the service. The first of several errors in a row causes a warning.
 *
 * @param socket value of NOTIFY_SOCKET: a path, or `@name` in the abstract namespace
 */
function senderTo(socket: string): Send {
  let isFailing = false
  return (assignments) => {
    const lines = Object.entries(assignments).map(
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
