// A node's vote (R2.1). The default lock is an abstract Unix socket, on which only one process of a network
// namespace can listen. The kernel frees it when that process ends.

import { createHash } from 'node:crypto'
import { createServer } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { badOption, QuorateError } from '../../errors.ts'
import type { HeldVote, VoteLock, VoteName } from '../../ports/vote-lock.ts'
import { ReplicaEvents } from '../reports/events.ts'
import type { CompleteOptions } from './options.ts'

const noVote: HeldVote = { release: async () => {} }

/** Waits until this process holds the node's vote. Returns immediately if this replica can never vote. */
export async function takeVote(options: CompleteOptions, nodeid: number): Promise<HeldVote> {
  const { role, group, transport, signal } = options
  // A standby takes the vote, too, because its node can be added to the voters at any time (R5.38).
  if (role === 'learner') return noVote
  const name = { group, nodeid }
  const { voteLock = systemVoteLock } = transport
  const waiting = (lock: string): void =>
    new ReplicaEvents(name).publish('warning', { notice: 'vote-held', lock })
  try {
    return await voteLock.take(name, { signal, waiting })
  } catch (cause) {
    throw signal?.aborted === true
      ? openingAborted(`while this replica waited for the vote of node ${nodeid}`, cause)
      : cause
  }
}

/** Error of `openReplica` if its signal fires. `when` says during which step. */
export function openingAborted(when: string, cause: unknown): QuorateError {
  return new QuorateError('Aborted', `openReplica: the signal fired ${when}. Nothing is left open`, { cause })
}

/** The process that listens on a socket, as the kernel reports it. */
export interface SocketListener {
  /** 0 if this container cannot see the process. */
  readonly pid: number
  readonly uid: number
}

/** Longest name of an abstract socket. Its address has 108 bytes, and the first is NUL: unix(7). */
const nameBytesMax = 107

const attemptsEveryMs = 200
/**
 * Number of attempts between two checks of the listener. Checks must be rare: each opens a connection, and a
 * paused listener (SIGSTOP) accepts none. After 512 checks its queue is full, and the next check fails.
 */
const attemptsPerCheck = 25

/**
 * Returns a vote lock on abstract Unix sockets. Any local user can listen on such a socket, and so block a
 * vote. With `listenerOf`, `take` reports this: it fails if the socket belongs neither to root nor to the
 * user of this process.
 *
 * @param listenerOf returns the process that listens on the socket `name`, or `null` if there is none. The
 * name starts with `@`. Throws if the listener accepts no connections.
 */
export function makeSystemVoteLock(listenerOf?: (name: string) => SocketListener | null): VoteLock {
  return {
    async take(vote, { signal, waiting }) {
      if (process.platform !== 'linux') {
        badOption(
          `The vote of a node is guarded by an abstract socket, which ${process.platform} does not support. Give the transport ` +
            "its own voteLock, or open the replica with role: 'learner'",
        )
      }
      const socket = socketName(vote)
      for (let attempts = 0; ; attempts++) {
        signal?.throwIfAborted()
        const held = await listen(fill(socket))
        if (held !== null) return held
        if (listenerOf !== undefined && attempts % attemptsPerCheck === 0) {
          checkListener(vote, socket, listenerOf)
        }
        if (attempts === 0) waiting(`the abstract socket @${socket}`)
        // If the signal fires, the next attempt throws its reason.
        await sleep(attemptsEveryMs, undefined, { signal }).catch(() => {})
      }
    },
  }
}

/** The vote lock of transports that provide none. */
export const systemVoteLock: VoteLock = makeSystemVoteLock()

/** Listens on an abstract socket. Returns `null` if its name is taken. */
function listen(name: string): Promise<HeldVote | null> {
  return new Promise((resolve, reject) => {
    const server = createServer((connection) => connection.destroy())
    // Once the server listens, errors concern only connections. The lock needs none, so these errors are
    // ignored.
    server.on('error', (error: NodeJS.ErrnoException) =>
      error.code === 'EADDRINUSE' ? resolve(null) : reject(error),
    )
    const release = (): Promise<void> => new Promise((closed) => server.close(() => closed()))
    // Without `exclusive`, all workers of node:cluster would listen through their primary process.
    server.listen({ path: `\0${name}`, exclusive: true }, () => resolve({ release }))
    server.unref()
  })
}

function checkListener(
  vote: VoteName,
  socket: string,
  listenerOf: (name: string) => SocketListener | null,
): void {
  let listener: SocketListener | null
  try {
    listener = listenerOf(`@${fill(socket)}`)
  } catch (cause) {
    throw blocked(vote, socket, 'a process that accepts no connections', cause)
  }
  if (listener === null || listener.uid === 0 || listener.uid === process.geteuid?.()) return
  const who = listener.pid === 0 ? 'a process in another container' : `process ${listener.pid}`
  throw blocked(vote, socket, `${who}, of user ${listener.uid}`)
}

function blocked({ group, nodeid }: VoteName, socket: string, by: string, cause?: unknown): QuorateError {
  return new QuorateError(
    'BadOption',
    `The vote of node ${nodeid} in group '${group}' is blocked by ${by}, which listens on the abstract socket @${socket}. ` +
      'End that process (`ss -xlp` as root shows it), or, if it is a replica, run this one as the same user',
    { cause },
  )
}

/**
 * Pads a name with spaces to the maximum length, which gives it the same address on each version of Node.js.
 * Node.js 20 pads a shorter name with NULs, and later versions do not, so two replicas could hold the same
 * vote. We cannot pad with NULs ourselves: libuv 1.49 and 1.50 reject them.
 */
const fill = (name: string): string => name + ' '.repeat(nameBytesMax - Buffer.byteLength(name))

/**
 * Returns the name of a vote's socket. It contains the group's name if that is short enough. The nodeid comes
 * last, so that a space at the end of the group's name differs from padding.
 */
function socketName({ group, nodeid }: VoteName): string {
  const name = `quorate-vote/${group}/${nodeid}`
  if (Buffer.byteLength(name) <= nameBytesMax) return name
  return `quorate-vote/sha256:${createHash('sha256').update(group).digest('hex')}/${nodeid}`
}
