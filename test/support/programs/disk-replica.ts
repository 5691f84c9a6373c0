// A child process with a replica on an in-memory disk. The disk outlives the replica, so a node can lose
// power and come back with what it had stored. The voters are the nodes in corosync.conf.

import {
  defineMachine,
  MemoryDisk,
  openReplica,
  type QuorumPolicy,
  type Replica,
  type Transport,
} from '@quorate/core'
import { cpgTransport } from '@quorate/cpg-transport'
import { report, serve } from '../remote.ts'

const machine = defineMachine({
  name: 'words',
  version: 1,
  initial: () => ({ words: [] as string[] }),
  reducers: {
    add(state, word: string) {
      state.words.push(word)
    },
  },
})

const disk = new MemoryDisk()
let currentReplica: Replica<typeof machine> | undefined
let hasCrashed = false

/**
 * Drops outgoing messages after a simulated crash. A real crash sends nothing, but closing the replica would
 * start a handover, which works even without a disk if the replica has reserved ballots (R5.46).
 */
function muteAfterCrash(transport: Transport): Transport {
  return {
    ...transport,
    async join(...args) {
      const channel = await transport.join(...args)
      const send = channel.send.bind(channel)
      channel.send = (bytes) => hasCrashed || send(bytes)
      return channel
    },
  }
}

function replica(): Replica<typeof machine> {
  if (currentReplica === undefined) throw new Error('No replica is open')
  return currentReplica
}

serve({
  configuredNodes: () => cpgTransport().configuredNodes?.(),

  async open(group: string, policy: QuorumPolicy) {
    hasCrashed = false
    const transport = muteAfterCrash(cpgTransport())
    currentReplica = await openReplica({ machine, group, transport, policy, storage: disk.open() })
    currentReplica.on('warning', (warning) => report(warning))
  },

  /** Simulates a power failure, which loses everything that has not reached the disk yet. */
  async crash() {
    hasCrashed = true
    disk.crash()
    await replica().close()
  },

  untilReady: (deadlineMs: number) => replica().ready({ deadlineMs }),
  add: (word: string, deadlineMs: number) => replica().with({ deadlineMs }).submit.add(word),
  read: (deadlineMs: number) => replica().read(({ words }) => words.join(' '), { deadlineMs }),

  status() {
    const { primary, members, obstacle, role, voters } = replica().status
    return { primary, members: members.map(({ nodeid }) => nodeid), obstacle, role, voters: voters.nodeids }
  },

  reportFenced: (nodeid: number) => replica().admin.reportFenced(nodeid),
})
