// Starts simulated replicas outside of a world: their timers never fire, and their messages go nowhere.

import type { ProcessContext } from '../world/process.ts'
import { Random } from '../world/random.ts'
import type { Group } from './group.ts'
import { Replica } from './replica.ts'

export function createIdleContext(nodeid: number): ProcessContext {
  return {
    nodeid,
    pid: nodeid,
    random: new Random(nodeid),
    storage: null,
    clock: { monotonicMs: () => 0, wallMs: () => 0, setTimer: () => () => {} },
    send: () => true,
    sendTo() {},
    exit() {
      throw new Error('The replica exited.')
    },
  }
}

/** Starts a replica, and delivers a view that contains all voters. */
export function startIdleReplica(nodeid: number, group: Group): Replica {
  const replica = Replica.start(createIdleContext(nodeid), group)

  const { nodeids } = group.setting.voters
  replica.event({
    type: 'view',
    cause: 'ring',
    members: nodeids.map((voter) => ({ nodeid: voter, pid: voter })),
    left: [],
    ring: { nodeid: 1, seq: 1n },
    nodeids,
    quorate: true,
  })

  return replica
}
