// A program with a replica on an in-memory disk. The disk outlives the replica, so a node can lose its power
// and come back with what it had stored. The nodes of corosync.conf vote.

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
let opened: Replica<typeof machine> | undefined
let hasCrashed = false

/**
 * A replica that closes would hand over, which needs no disk if it has reserved ballots (R5.46). A crash
 * sends nothing.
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
  if (opened === undefined) throw new Error('No replica is open')
  return opened
}

serve({
  configuredNodes: () => cpgTransport().configuredNodes?.(),
  async open(group: string, policy: QuorumPolicy) {
    hasCrashed = false
    const transport = muteAfterCrash(cpgTransport())
    opened = await openReplica({ machine, group, transport, policy, storage: disk.open() })
    opened.on('warning', (warning) => report(warning))
  },
  /** Ends the replica as a power failure does: what is not on the disk yet is lost. */
  async crash() {
    hasCrashed = true
    disk.crash()
    await replica().close()
  },
  add: (word: string, deadlineMs: number) => replica().with({ deadlineMs }).submit.add(word),
  read: (deadlineMs: number) => replica().read(({ words }) => words.join(' '), { deadlineMs }),
  status() {
    const { primary, members, obstacle, role, voters } = replica().status
    return { primary, members: members.map(({ nodeid }) => nodeid), obstacle, role, voters: voters.nodeids }
  },
  reportFenced: (nodeid: number) => replica().admin.reportFenced(nodeid),
})
