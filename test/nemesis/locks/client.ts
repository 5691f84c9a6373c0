// The program of a client process on a node of the cluster. It acquires locks, uses the resource that they
// protect, and reports each step to the runner. The runner sometimes pauses (SIGSTOP) or kills the process.

import { setTimeout as sleep } from 'node:timers/promises'
import { type Lock, LockClient, ServiceError, type Session } from '@quorate/client'
import { instantMs } from '@quorate/testkit/internal/nemesis'
import { Random } from '@quorate/testkit/internal/simulation'
import { breakConnections } from '../broken-connections.ts'
import type { ClientMessage, ClientSettings, Order } from './messages.ts'

const sessionsAtOnce = 3
const ttlMs = 3000
const waitMsMax = 2000
const accessesMax = 20
/**
 * Time between checking the lock and using the resource. A client that is paused in between cannot know
 * whether it has lost the lock.
 */
const accessMs = 20
/** Pause after an error. */
const errorPauseMs = 100

/** There are only a few locks, so that clients compete for them. */
const names = ['a', 'b', 'c']
/** The names change after this time, because long histories of one lock are hard to check. */
const sliceMs = 15_000

/** Returns the names of the locks that clients use at this time. */
const locksAt = (atMs: number): string[] => names.map((name) => `${Math.floor(atMs / sliceMs)}/${name}`)

const { name, seed, urls, ownUrl, isDeaf } = JSON.parse(process.argv[2] ?? '') as ClientSettings
breakConnections()
const client = new LockClient({ urls, responseTimeoutMs: 500 })
let isResting = false
let operations = 0
const draw = new Random(seed)

const send = (message: ClientMessage): void => void process.send?.(message)

/** Opens a session and works with it until it ends. Then opens the next. */
async function work(): Promise<void> {
  while (!isResting) {
    try {
      await using session = await client.openSession({ ttlMs })
      while (!isResting && !session.signal.aborted) await hold(session)
    } catch (error) {
      if (!(error instanceof ServiceError)) throw error
      await sleep(errorPauseMs)
    }
  }
}

async function hold(session: Session): Promise<void> {
  const owner = `${name}.${++operations}`
  const key = draw.pick(locksAt(instantMs()))
  const lock = await acquire(session, owner, key)
  if (lock === null) return
  await use(lock, key)
  const end = begin({ type: 'release', key, owner })
  await lock.release()
  // If the session has ended, the lock may have been released before this call. The outcome is then unknown.
  end(session.signal.aborted ? undefined : true)
}

/** Returns `null` if the lock was not free in time. */
async function acquire(session: Session, owner: string, key: string): Promise<Lock | null> {
  const end = begin({ type: 'acquire', key, owner })
  const waitMs = draw.below(waitMsMax)
  try {
    const lock = await session.acquire(key, { waitMs })
    end(lock.token)
    return lock
  } catch (error) {
    end(error instanceof ServiceError && error.code === 'timeout' ? null : undefined)
    if (error instanceof ServiceError && error.code === 'timeout') return null
    throw error
  }
}

/** Uses the resource a few times, as long as the lock is held. */
async function use(held: Lock, lock: string): Promise<void> {
  for (let left = draw.below(accessesMax); left > 0; left--) {
    const ownedAtMs = instantMs()
    // Read `held.signal` each time: its getter checks the clock. After a pause, a stored signal may fire
    // late.
    if (held.signal.aborted && !isDeaf) return
    await sleep(accessMs)
    send({ type: 'access', lock, token: held.token, ownedAtMs })
  }
}

type Operation = Extract<ClientMessage, { type: 'begun' }>['input']

/** Reports the start of an operation. Returns the function that reports its end. */
function begin(input: Operation): (output: number | null | boolean | undefined) => void {
  const number = ++operations
  send({ type: 'begun', number, input, atMs: instantMs() })
  return (output) =>
    send({ type: 'ended', number, ...(output !== undefined && { output }), atMs: instantMs() })
}

/** The sessions of killed clients expire within this time. */
const examineWaitMs = 10_000

/**
 * Checks that every lock can be acquired at a node, and that none is in use afterwards. Called after all
 * faults have ended. Returns the problems found, in sentences.
 */
async function examine(url: string): Promise<string[]> {
  try {
    return await examineLocks(url)
  } catch (error) {
    return [`Could not check the locks at ${url}: ${error}`]
  }
}

async function examineLocks(url: string): Promise<string[]> {
  await using client = new LockClient({ urls: [url], deadlineMs: examineWaitMs })
  await using session = await client.openSession()
  const problems: string[] = []
  for (const lock of new Set([...(await inUse(client)), ...locksAt(instantMs())])) {
    try {
      await using _ = await session.acquire(lock, { waitMs: examineWaitMs })
    } catch (error) {
      if (!(error instanceof ServiceError)) throw error
      problems.push(`'${lock}' cannot be acquired at ${url}, although no client uses it: ${error.message}`)
    }
  }
  const left = await inUse(client)
  return left.length === 0
    ? problems
    : [...problems, `No client is left, but these locks are in use: ${left.join(', ')}.`]
}

async function inUse(client: LockClient): Promise<string[]> {
  const names: string[] = []
  for await (const { lock } of client.list()) names.push(lock)
  return names
}

const working = Array.from({ length: sessionsAtOnce }, work)

async function perform(order: Order): Promise<readonly string[]> {
  isResting = true
  await Promise.all(working)
  return order === 'rest' ? [] : examine(ownUrl)
}

process.on('disconnect', () => process.exit())
process.on('message', async (order: Order) => send({ type: 'done', problems: await perform(order) }))
