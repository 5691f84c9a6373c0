// A process with one voting replica, for vote-lock.test.ts. It runs until it is killed.

import { subscribe } from 'node:diagnostics_channel'
import { MemoryNetwork } from '../../in-process/memory-network.ts'
import { counter } from '../cluster.test-support.ts'
import { openReplica } from './open-replica.ts'

const [, , group = 'none'] = process.argv
// Leaves out the network's own vote lock, so that the replica uses the system's.
const { voteLock, ...transport } = new MemoryNetwork({ nodes: [1] }).node(1)

process.removeAllListeners('warning')
subscribe('quorate:warning', (message) => console.log(`waits for ${(message as { lock: string }).lock}`))

const replica = await openReplica({ machine: counter, group, transport, voters: [1] })
await replica.ready()

console.log(voteLock === undefined ? 'MemoryNetwork has no `voteLock` to leave out' : 'holds')
setInterval(() => {}, 1000)
