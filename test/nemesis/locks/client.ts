// The entry point of a lock client process, which runs on a node of the cluster. It acquires locks, uses the
// resource that they protect, and reports each step to its parent process, the *runner*. The runner may pause
// or kill it at any time, and sends it requests once the faults are over (see messages.ts).

import { setTimeout as sleep } from 'node:timers/promises'
import { type Lock, LockClient, type LockSession, ServiceError } from '@quorate/client'
import type { LockInput, LockOutput } from '@quorate/testkit'
import { instantMs } from '@quorate/testkit/internal/nemesis'
import { Random } from '@quorate/testkit/internal/simulation'
import { breakConnections } from '../broken-connections.ts'
import type { ClientMessage, ClientSettings, Request } from './messages.ts'

const concurrentSessions = 3
const sessionTtlMs = 3000
const acquireWaitMsMax = 2000
const accessesPerHoldMax = 20
const errorPauseMs = 100

/**
 * Time between checking the lock and using the resource. A client that is paused in between cannot know
 * whether it has lost the lock.
 */
const accessDelayMs = 20

/** Long enough for the sessions of killed clients to expire. */
const finalCheckWaitMs = 10_000

/** There are only a few locks, so that clients compete for them. */
const lockNames = ['a', 'b', 'c']

/** Clients move on to new locks at this interval, because a long history of one lock is hard to check. */
const lockRotationMs = 15_000

breakConnections()

const settings = JSON.parse(process.argv[2] ?? '') as ClientSettings
const client = new LockClient({ urls: settings.urls, responseTimeoutMs: 500 })
const random = new Random(settings.seed)

let isStopping = false
let lastId = 0

/** Keeps acquiring and releasing locks, and opens a new session whenever the current one is lost. */
async function runWorker(): Promise<void> {
  while (!isStopping) {
    try {
      await using session = await client.openSession({ ttlMs: sessionTtlMs })
      while (!isStopping && !session.signal.aborted) await holdRandomLock(session)
    } catch (error) {
      if (!(error instanceof ServiceError)) throw error
      await sleep(errorPauseMs)
    }
  }
}

async function holdRandomLock(session: LockSession): Promise<void> {
  // Every hold has a unique owner, by which the checker matches a release to its acquisition.
  const owner = `${settings.name}.${allocateId()}`
  const key = random.pick(listCurrentKeys())

  const lock = await acquire(session, owner, key)
  if (lock === null) return

  await accessResource(lock, key)

  const operation = reportStart({ type: 'release', key, owner })
  await lock.release()

  // If the session has expired, the lock may have been released before our call, so the outcome is unknown.
  reportEnd(operation, session.signal.aborted ? 'unknown' : true)
}

/** Returns `null` if the lock did not become free in time. */
async function acquire(session: LockSession, owner: string, key: string): Promise<Lock | null> {
  const operation = reportStart({ type: 'acquire', key, owner })
  const waitMs = random.below(acquireWaitMsMax)

  try {
    const lock = await session.acquire(key, { waitMs })
    reportEnd(operation, lock.token)
    return lock
  } catch (error) {
    if (error instanceof ServiceError && error.code === 'timeout') {
      reportEnd(operation, null)
      return null
    }

    reportEnd(operation, 'unknown')
    throw error
  }
}

/** Uses the resource a few times, and stops early if the lock is lost. */
async function accessResource(lock: Lock, key: string): Promise<void> {
  const accesses = random.below(accessesPerHoldMax)

  for (let count = 0; count < accesses; count++) {
    const ownedAtMs = instantMs()

    // Read `lock.signal` afresh, because its getter checks the clock. After a pause, a stored signal may fire
    // too late.
    if (lock.signal.aborted && !settings.isDeaf) return

    await sleep(accessDelayMs)
    send({ type: 'access', lock: key, token: lock.token, ownedAtMs })
  }
}

/** Returns the keys of the locks that all clients are currently competing for. */
function listCurrentKeys(): string[] {
  const generation = Math.floor(instantMs() / lockRotationMs)
  return lockNames.map((name) => `${generation}/${name}`)
}

function allocateId(): number {
  lastId += 1
  return lastId
}

/** Reports the start of an operation, and returns its number for `reportEnd`. */
function reportStart(input: LockInput): number {
  const number = allocateId()
  send({ type: 'begun', number, input, atMs: instantMs() })
  return number
}

function reportEnd(number: number, output: LockOutput | 'unknown'): void {
  if (output === 'unknown') {
    send({ type: 'ended', number, atMs: instantMs() })
  } else {
    send({ type: 'ended', number, output, atMs: instantMs() })
  }
}

function send(message: ClientMessage): void {
  process.send?.(message)
}

/**
 * Checks that every lock can be acquired at a node, and that none is in use afterwards. Returns a message for
 * each problem.
 */
async function checkLocksAreFree(url: string): Promise<string[]> {
  await using nodeClient = new LockClient({ urls: [url], deadlineMs: finalCheckWaitMs })
  await using session = await nodeClient.openSession()
  const problems: string[] = []

  const keysInUse = await listKeysInUse(nodeClient)
  for (const key of new Set([...keysInUse, ...listCurrentKeys()])) {
    try {
      await using _lock = await session.acquire(key, { waitMs: finalCheckWaitMs })
    } catch (error) {
      if (!(error instanceof ServiceError)) throw error
      problems.push(`'${key}' cannot be acquired at ${url}, although no client uses it: ${error.message}`)
    }
  }

  const stuckKeys = await listKeysInUse(nodeClient)
  if (stuckKeys.length > 0) {
    problems.push(`No client is left, but these locks are in use: ${stuckKeys.join(', ')}.`)
  }
  return problems
}

async function listKeysInUse(nodeClient: LockClient): Promise<string[]> {
  const keys: string[] = []
  for await (const { lock } of nodeClient.list()) keys.push(lock)
  return keys
}

/** Stops the workers, carries out a request, and returns the problems that it found. */
async function executeRequest(request: Request): Promise<readonly string[]> {
  isStopping = true
  await Promise.all(workers)
  if (request === 'rest') return []

  try {
    return await checkLocksAreFree(settings.ownUrl)
  } catch (error) {
    return [`Could not check the locks at ${settings.ownUrl}: ${error}`]
  }
}

const workers = Array.from({ length: concurrentSessions }, runWorker)

process.on('disconnect', () => process.exit())
process.on('message', async (request: Request) => {
  const problems = await executeRequest(request)
  send({ type: 'done', problems })
})
