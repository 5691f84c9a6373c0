// Ensures that only one process per node votes in a group (R2.1).
//
// The default lock is an abstract Unix socket. Only one process in a network namespace can listen on a given
// name, and the kernel frees the name when that process exits, so a crash never leaves a stale lock behind.

import { createHash } from 'node:crypto'
import { createServer } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { badOption, QuorateError } from '../../errors.ts'
import type { HeldVote, VoteLock, VoteName } from '../../ports/vote-lock.ts'
import { ReplicaEvents } from '../reports/events.ts'
import type { CompleteOptions } from './options.ts'

/** The process that listens on a socket, as the kernel reports it. */
export interface SocketListener {
  /** 0 if the process is not visible from this container. */
  readonly pid: number

  readonly uid: number
}

/** Maximum length of an abstract socket name. Its address has 108 bytes, the first being NUL: see unix(7). */
const nameBytesMax = 107

const retryIntervalMs = 200

/**
 * How many attempts pass between checks on who holds the lock. Checks must be rare, because each one opens a
 * connection, and a holder that is paused (SIGSTOP) accepts none. After 512 checks its backlog is full, and
 * the next check fails.
 */
const attemptsPerCheck = 25

const rootUid = 0

const noVote: HeldVote = { release: async () => {} }

/** Waits until this process holds the node's vote. Returns immediately for a learner, which never votes. */
export async function acquireVote(options: CompleteOptions, nodeid: number): Promise<HeldVote> {
  const { role, group, transport, signal } = options

  // A standby does need the vote, because its node can be added to the voters at any time (R5.38).
  if (role === 'learner') return noVote

  const { voteLock = systemVoteLock } = transport
  const name = { group, nodeid }
  const warnOfWait = (lock: string): void => {
    new ReplicaEvents(name).publish('warning', { notice: 'vote-held', lock })
  }

  try {
    return await voteLock.take(name, { signal, waiting: warnOfWait })
  } catch (error) {
    if (!signal?.aborted) throw error
    throw openingAborted(`while this replica waited for the vote of node ${nodeid}`, error)
  }
}

/** The error that `openReplica` throws if its signal fires. `when` describes the interrupted step. */
export function openingAborted(when: string, cause: unknown): QuorateError {
  return new QuorateError('Aborted', `openReplica: the signal fired ${when}. Nothing is left open`, { cause })
}

/**
 * Creates a vote lock based on abstract Unix sockets.
 *
 * Any local user can block a vote by listening on its socket. If `listenerOf` is provided, `take` detects
 * this, and fails instead of waiting unless the listener runs as root or as the same user as this process.
 *
 * @param listenerOf returns the process that listens on the named socket, or `null` if there is none, and
 * throws if that process accepts no connections. The name starts with `@`.
 */
export function makeSystemVoteLock(listenerOf?: (name: string) => SocketListener | null): VoteLock {
  return {
    async take(vote, { signal, waiting }) {
      checkPlatform()
      const socket = socketName(vote)

      for (let attempt = 0; ; attempt++) {
        signal?.throwIfAborted()

        const heldVote = await tryListen(padName(socket))
        if (heldVote !== null) return heldVote

        if (listenerOf !== undefined && attempt % attemptsPerCheck === 0) {
          checkHolder(vote, socket, listenerOf)
        }
        if (attempt === 0) waiting(`the abstract socket @${socket}`)

        // If the signal fires, the next iteration throws its reason.
        await sleep(retryIntervalMs, undefined, { signal }).catch(() => {})
      }
    },
  }
}

/** The vote lock for transports that do not provide their own. */
export const systemVoteLock: VoteLock = makeSystemVoteLock()

function checkPlatform(): void {
  if (process.platform === 'linux') return

  badOption(
    `The vote of a node is guarded by an abstract socket, which ${process.platform} does not support. ` +
      "Give the transport its own voteLock, or open the replica with role: 'learner'",
  )
}

/** Listens on an abstract socket, or returns `null` if its name is taken. */
function tryListen(name: string): Promise<HeldVote | null> {
  return new Promise((resolve, reject) => {
    const server = createServer((connection) => connection.destroy())
    const release = (): Promise<void> => new Promise((onClosed) => server.close(() => onClosed()))

    // This handler also swallows later errors, which only concern connections and do not affect the lock.
    server.on('error', (error: NodeJS.ErrnoException) => {
      if (error.code === 'EADDRINUSE') resolve(null)
      else reject(error)
    })

    // Without `exclusive`, all workers of node:cluster would share one socket through their primary process.
    server.listen({ path: `\0${name}`, exclusive: true }, () => resolve({ release }))
    server.unref()
  })
}

/** Throws if the lock's holder cannot be identified, or belongs to a user whom we do not trust. */
function checkHolder(
  vote: VoteName,
  socket: string,
  findListener: (name: string) => SocketListener | null,
): void {
  let holder: SocketListener | null
  try {
    holder = findListener(`@${padName(socket)}`)
  } catch (cause) {
    throw voteBlocked(vote, socket, 'a process that accepts no connections', cause)
  }
  if (holder === null) return

  const isTrusted = holder.uid === rootUid || holder.uid === process.geteuid?.()
  if (isTrusted) return

  const description = holder.pid === 0 ? 'a process in another container' : `process ${holder.pid}`
  throw voteBlocked(vote, socket, `${description}, of user ${holder.uid}`)
}

function voteBlocked(
  { group, nodeid }: VoteName,
  socket: string,
  holder: string,
  cause?: unknown,
): QuorateError {
  return new QuorateError(
    'BadOption',
    `The vote of node ${nodeid} in group '${group}' is blocked by ${holder}, ` +
      `which listens on the abstract socket @${socket}. ` +
      'Stop that process (`ss -xlp` as root shows it), or, if it is a replica, run this one as the same user',
    { cause },
  )
}

/**
 * Returns the name of a vote's socket, in which a long group name is replaced by its hash. The node id comes
 * last, so that a trailing space in the group name cannot be mistaken for padding.
 */
function socketName({ group, nodeid }: VoteName): string {
  const name = `quorate-vote/${group}/${nodeid}`
  if (Buffer.byteLength(name) <= nameBytesMax) return name

  const groupHash = createHash('sha256').update(group).digest('hex')
  return `quorate-vote/sha256:${groupHash}/${nodeid}`
}

/**
 * Pads a name with spaces to the maximum length. Every release must use the same address, or two replicas could
 * hold the same vote during an upgrade.
 */
function padName(name: string): string {
  return name + ' '.repeat(nameBytesMax - Buffer.byteLength(name))
}
