// The in-memory network, disk and vote lock pass the contracts of their ports.

import { takeSample } from '@quorate/test-support/sample'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { storageContract } from '../contracts/storage.ts'
import {
  type ContractCluster,
  joinAsContractMember,
  type TransportContractSubject,
  transportContract,
} from '../contracts/transport.ts'
import { voteLockContract } from '../contracts/vote-lock.ts'
import { MemoryNetwork } from './memory-network.ts'
import { MemoryDisk } from './memory-storage.ts'
import { MemoryVoteLock } from './memory-vote-lock.ts'

function createCluster(count: number, quorum: 'before' | 'after'): ContractCluster {
  const nodes = Array.from({ length: count }, (_, index) => index + 1)
  const network = new MemoryNetwork({ nodes, quorum, mergeLoss: 2, queueMessagesMax: 64 })

  return {
    nodes,
    join: (nodeid, group) => joinAsContractMember(network.node(nodeid), group),
    kill: async ({ self }) => network.killProcess(self),
    partition: async (components) => network.partition(components),
    heal: async () => network.heal(),
    stopDaemon: async (nodeid) => network.crashNode(nodeid),
    startDaemon: async (nodeid) => network.restartNode(nodeid),
    close: async () => {},
  }
}

for (const quorum of takeSample(['before', 'after'] as const, 1)) {
  const subject: TransportContractSubject = {
    abilities: ['partition', 'kill', 'restart'],
    open: async (count) => createCluster(count, quorum),
  }
  const contract = suite(`transport contract: in-memory network that reports quorum ${quorum} the view`)
  for (const { name, run } of transportContract(subject)) contract(name, run)
  contract.run()
}

const storage = suite('storage contract: in-memory disk')
const storageCases = storageContract({
  abilities: ['fail'],
  disk: async () => {
    const disk = new MemoryDisk()
    return {
      open: async () => disk.open(),
      crash: async () => disk.crash(),
      archives: async () => disk.archives,
      fail: async () => disk.fail(new Error('The disk is full.')),
      close: async () => {},
    }
  },
})
for (const { name, run } of storageCases) storage(name, run)
storage.run()

const voteLock = suite('vote lock contract: in-memory vote lock')
for (const { name, run } of voteLockContract(new MemoryVoteLock(), 'memory')) voteLock(name, run)
voteLock.run()

const disk = suite('in-memory disk')

disk('a disk cannot be opened again until it is closed', async () => {
  const memory = new MemoryDisk()

  const first = memory.open()
  assert.throws(() => memory.open(), /in use/)

  await first.close()
  assert.throws(() => first.write({}, () => {}), /closed/)

  await memory.open().close()
})

disk('a write that would leave a gap in the log fails, and changes nothing', async () => {
  const opened = new MemoryDisk().open()

  const error = await new Promise<Error | undefined>((done) => opened.write({ truncate: 3 }, done))

  assert.match(String(error), /truncate must be an index of the log, 0 to 0 \(got 3\)/)

  await opened.close()
})

disk.run()
