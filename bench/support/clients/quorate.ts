// The client driver for Quorate's configuration store and lock service, built on `@quorate/client`.

import { LockClient, type LockSession, StoreClient as QuorateStore } from '@quorate/client'
import { type CallStats, measureCalls } from '../callers.ts'
import { timeoutMs } from '../eventually.ts'
import type { Commands } from '../line-program.ts'
import type { ClientDriver, ConnectOptions, StoreClient } from './client.ts'
import { rangeKeys, rangePrefix } from './loads.ts'

export const servicePort = 8090
const sessionTtlMs = 60_000

interface LockLoad {
  readonly locks: number
  readonly callers: number
  readonly durationMs: number
}

export const quorateDriver: ClientDriver = { connect, extraCommands, isLeader: async () => true }

function clientOptions(address: string) {
  return {
    urls: [`http://${address}:${servicePort}`],
    token: process.env['QUORATE_TOKEN'],
    allowTokenOverHttp: true,
  }
}

function connect(address: string, { isProbe = false }: ConnectOptions = {}): StoreClient {
  const timeouts = isProbe ? { responseTimeoutMs: timeoutMs, deadlineMs: 0 } : {}
  const store = new QuorateStore({ ...clientOptions(address), ...timeouts })

  return {
    put: (key, value) => store.put(key, value),
    async get(key) {
      const entry = await store.get(key)
      return entry?.value ?? null
    },
    close: () => void store.close(),
  }
}

function extraCommands(address: string): Commands {
  const store = new QuorateStore(clientOptions(address))
  const handOvers = (callers = 1, durationMs = 1000) =>
    measureLocks(address, { locks: 1, callers, durationMs })

  return {
    range: (callers = 1, durationMs = 1000) => measureCalls(() => readRange(store), callers, durationMs),
    lockCycles: (callers = 1, durationMs = 1000) =>
      measureLocks(address, { locks: callers, callers, durationMs }),
    handOvers,
    // The tuning only applies to etcd's client.
    tunedHandOvers: handOvers,
  }
}

async function readRange(store: QuorateStore): Promise<void> {
  let count = 0
  for await (const _entry of store.list(rangePrefix)) count += 1

  if (count !== rangeKeys) throw new Error(`The range has ${count} keys instead of ${rangeKeys}`)
}

/** Gives each caller its own session, in which it repeatedly acquires and releases one of the locks. */
async function measureLocks(address: string, { locks, callers, durationMs }: LockLoad): Promise<CallStats> {
  await using client = new LockClient(clientOptions(address))
  const sessions = await Promise.all(
    Array.from({ length: callers }, () => client.openSession({ ttlMs: sessionTtlMs })),
  )

  const acquireAndRelease = async (caller: number) => {
    const session = sessions[caller] as LockSession
    const lock = await session.acquire(`lock${caller % locks}`)
    return lock.release()
  }
  return await measureCalls(acquireAndRelease, callers, durationMs)
}
