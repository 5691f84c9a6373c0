// The process that puts load on etcd or Quorate, from a node that runs no server. Most commands go
// to the leader, so that no server has to forward requests.
//
// Usage: client-process.ts SYSTEM ADDRESS...

import { measureCalls } from '../callers.ts'
import { eventually } from '../eventually.ts'
import { serveCommands } from '../line-program.ts'
import type { ClientDriver } from './client.ts'
import { etcdDriver } from './etcd.ts'
import { fill, hotKey, putKeys, randomKey, smallValue, untilRecovered, untilUpToDate } from './loads.ts'
import { quorateDriver } from './quorate.ts'

const drivers: Readonly<Record<string, ClientDriver>> = {
  etcd: etcdDriver,
  quorate: quorateDriver,
}

const [systemName = '', ...addresses] = process.argv.slice(2)
const driver = drivers[systemName] as ClientDriver

async function findLeader(): Promise<string | undefined> {
  for (const address of addresses) {
    if (await driver.isLeader(address)) return address
  }
  return undefined
}

/** Returns a function that creates a value when it is first called, and reuses it from then on. */
function lazy<T>(create: () => T): () => T {
  let value: T | undefined
  return () => {
    value ??= create()
    return value
  }
}

const leaderAddress = await eventually('a leader', findLeader)
const followerAddress = addresses.find((address) => address !== leaderAddress) as string
const leader = lazy(() => driver.connect(leaderAddress))
const follower = lazy(() => driver.connect(followerAddress))

const addressOf = (nodeid: number) => addresses[nodeid - 1] as string
const connectProbe = (nodeid: number) => driver.connect(addressOf(nodeid), { isProbe: true })

const putHotKey = () => leader().put(hotKey, smallValue)
const putRandomKey = () => leader().put(randomKey(), smallValue)
const getFromLeader = () => leader().get(hotKey)
const getFromFollower = () => follower().get(hotKey)

await serveCommands({
  ...driver.extraCommands?.(leaderAddress),

  // Measurements.
  write: (callers = 1, durationMs = 1000, perSecond = Number.POSITIVE_INFINITY) =>
    measureCalls(putHotKey, callers, durationMs, perSecond),
  writeKeys: (callers = 1, durationMs = 1000) => measureCalls(putRandomKey, callers, durationMs),
  read: (callers = 1, durationMs = 1000) => measureCalls(getFromLeader, callers, durationMs),
  readFollower: (callers = 1, durationMs = 1000) => measureCalls(getFromFollower, callers, durationMs),
  writeBursts(burstSize = 1, durationMs = 1000, perSecond = 1) {
    const sendBurst = () => Promise.all(Array.from({ length: burstSize }, putHotKey))
    return measureCalls(sendBurst, 1, durationMs, perSecond)
  },

  // Setup and recovery. Node ids count from 1, in the order of the addresses.
  leader: () => addresses.indexOf(leaderAddress) + 1,
  putKeys: (count = 1) => putKeys(leader(), count),
  fill: (nodeid = 1, megabytes = 1) => fill(driver.connect(addressOf(nodeid)), megabytes),
  untilUpToDate: (nodeid = 1, megabytes = 1) => untilUpToDate(() => connectProbe(nodeid), megabytes),
  untilRecovered: (...nodeids) => untilRecovered(nodeids.map(connectProbe)),
})
process.exit()
