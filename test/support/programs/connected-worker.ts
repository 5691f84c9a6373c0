// A worker thread that opens a handle of each kind and leaves them all open. Depending on `workerData`, it
// then throws, exits, or waits for worker-owner.ts to terminate it.

import { parentPort, workerData } from 'node:worker_threads'
import { CmapConnection } from '@quorate/cmap-config'
import { Cpg, cpgTransport, Quorum, VoteQuorum } from '@quorate/cpg-transport'

const cpg = await Cpg.open()
await cpg.join('left open')

const quorum = await Quorum.open()
await quorum.track()

await VoteQuorum.open()
await CmapConnection.open()
await cpgTransport().join('left open, too', () => {})

if (workerData === 'throw') throw new Error('thrown by the worker')
if (workerData === 'exit') process.exit(7)
parentPort?.postMessage('open')
