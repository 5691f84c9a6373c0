// A client of etcd, ZooKeeper or Quorate. It runs on a node without servers. Normally it connects to the
// leader, so that no server has to forward requests.
// Arguments: the system, and the addresses of its nodes.

import { measureCalls } from '../callers.ts'
import { eventually } from '../eventually.ts'
import { type Commands, serveCommands } from '../line-program.ts'
import type { StoreClient, System } from './client.ts'
import { etcdClients } from './etcd.ts'
import { fill, loadedKey, loadedValue, putKeys, randomKey, untilRecovered, untilUpToDate } from './loads.ts'
import { quorateClients } from './quorate.ts'
import { zookeeperClients } from './zookeeper.ts'

const systems: Readonly<Record<string, System>> = {
  etcd: etcdClients,
  zookeeper: zookeeperClients,
  quorate: quorateClients,
}

const [name = '', ...addresses] = process.argv.slice(2)
const system = systems[name] as System
const leader = await eventually('a leader', async () => {
  for (const address of addresses) if (await system.leads(address)) return address
  return undefined
})

/** Returns a function that connects at its first call, and returns the same connection afterwards. */
function once<T>(connect: () => T): () => T {
  let made: T | undefined
  return () => (made ??= connect())
}

const store = once((): StoreClient => system.store(leader))
const follower = once((): StoreClient => system.store(addresses.find((each) => each !== leader) as string))
const write = (): Promise<unknown> => store().put(loadedKey, loadedValue)
const addressOf = (node: number): string => addresses[node - 1] as string

const commands: Commands = {
  ...system.commands?.(leader),
  leader: () => addresses.indexOf(leader) + 1,
  write: (inFlight = 1, milliseconds = 1000, perSecond = Number.POSITIVE_INFINITY) =>
    measureCalls(write, inFlight, milliseconds, perSecond),
  writeKeys: (inFlight = 1, milliseconds = 1000) =>
    measureCalls(() => store().put(randomKey(), loadedValue), inFlight, milliseconds),
  read: (inFlight = 1, milliseconds = 1000) =>
    measureCalls(() => store().get(loadedKey), inFlight, milliseconds),
  readFollower: (inFlight = 1, milliseconds = 1000) =>
    measureCalls(() => follower().get(loadedKey), inFlight, milliseconds),
  writeBursts: (size = 1, milliseconds = 1000, perSecond = 1) =>
    measureCalls(() => Promise.all(Array.from({ length: size }, write)), 1, milliseconds, perSecond),
  putKeys: (count = 1) => putKeys(store(), count),
  fill: (node = 1, megabytes = 1) => fill(system.store(addressOf(node)), megabytes),
  untilUpToDate: (node = 1, megabytes = 1) =>
    untilUpToDate(() => system.store(addressOf(node), true), megabytes),
  untilRecovered: (...nodes) => untilRecovered(nodes.map((node) => system.store(addressOf(node), true))),
}
await serveCommands(commands)
process.exit()
