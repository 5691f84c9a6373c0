// Our configuration store and our lock service, through `@quorate/client`.

import { LockClient, type Session, StoreClient as Store } from '@quorate/client'
import { type Measured, measureCalls } from '../callers.ts'
import { timeoutMs } from '../eventually.ts'
import type { Commands } from '../line-program.ts'
import type { StoreClient, System } from './client.ts'
import { rangeKeys, rangePrefix } from './loads.ts'

export const servicePort = 8090
const sessionMs = 60_000

const optionsFor = (address: string) => ({
  urls: [`http://${address}:${servicePort}`],
  token: process.env['QUORATE_TOKEN'],
})

function store(address: string, isProbe = false): StoreClient {
  const timeouts = isProbe && { responseTimeoutMs: timeoutMs, deadlineMs: 0 }
  const client = new Store({ ...optionsFor(address), ...timeouts })
  return {
    put: (key, value) => client.put(key, value),
    get: async (key) => (await client.get(key))?.value ?? null,
    close: () => void client.close(),
  }
}

/** Each caller has a session, and acquires and releases one of the locks. */
async function cycleLocks(address: string, locks: number, callers: number, ms: number): Promise<Measured> {
  await using client = new LockClient(optionsFor(address))
  const sessions = await Promise.all(
    Array.from({ length: callers }, () => client.openSession({ ttlMs: sessionMs })),
  )
  const cycle = async (caller: number) =>
    (await (sessions[caller] as Session).acquire(`lock${caller % locks}`)).release()
  return await measureCalls(cycle, callers, ms)
}

function commands(address: string): Commands {
  const client = new Store(optionsFor(address))
  const range = async (): Promise<void> => {
    let count = 0
    for await (const _ of client.list(rangePrefix)) count++
    if (count !== rangeKeys) throw new Error(`The range has ${count} keys instead of ${rangeKeys}`)
  }
  const handOvers = (callers = 1, milliseconds = 1000) => cycleLocks(address, 1, callers, milliseconds)
  return {
    range: (callers = 1, milliseconds = 1000) => measureCalls(range, callers, milliseconds),
    handOvers,
    tunedHandOvers: handOvers,
    lockCycles: (callers = 1, milliseconds = 1000) => cycleLocks(address, callers, callers, milliseconds),
  }
}

export const quorateClients: System = { store, commands, leads: async () => true }
