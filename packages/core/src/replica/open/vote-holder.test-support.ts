// A process with one voting replica, for vote-lock.test.ts. It runs until it is killed.

import { subscribe } from 'node:diagnostics_channel'
import { MemoryNetwork } from '../../in-process/memory-network.ts'
import { counter } from '../cluster.test-support.ts'
import { openReplica } from './open-replica.ts'

const group = process.argv[2] ?? 'none'

// Leave out the network's in-memory vote lock, so that the replica uses the operating system's lock.
const { voteLock, ...transport } = new MemoryNetwork({ nodes: [1] }).node(1)

// The replica warns while another process holds the lock. Report that on stdout instead of stderr.
process.removeAllListeners('warning')
subscribe('quorate:warning', (message) => console.log(`waits for ${(message as { lock: string }).lock}`))

const replica = await openReplica({ machine: counter, group, transport, voters: [1] })
await replica.ready()

console.log(voteLock === undefined ? 'MemoryNetwork has no `voteLock` to leave out' : 'holds')

// Keep the process alive.
setInterval(() => {}, 1000)
