// Strangers: nodes that use the group's name although they do not belong to it, because their configuration
// is wrong (docs/protocol, R5.25 to R5.28). Strangers can keep the group from starting an epoch. An operator
// then corrects their configuration.

import {
  type LoopListener,
  noBallot,
  ReplicatedState,
  type StoreId,
  type VoterSet,
} from '@quorate/core/internal/simulation'
import type { StorageRecord } from '@quorate/core/ports'
import type { Place, Subject } from '../world/process.ts'
import { engineOptions, type Group } from './group.ts'
import { watch } from './replica.ts'
import { nodeCount, replicaCount } from './setting.ts'
import { Violation } from './violation.ts'

/**
 * The mistake in a stranger's configuration:
 *
 * - `other-voters`: its voter set contains the group's voters, and also itself.
 * - `own-group`: it is the only voter of a separate group.
 * - `other-group`: it has the right voters, but the storage of another group.
 */
const mistakes = ['other-voters', 'own-group', 'other-group'] as const

/** Returns whether the node is a stranger. Strangers have the highest node ids. */
export const isStranger = ({ setting }: Group, nodeid: number): boolean => nodeid > replicaCount(setting)

/**
 * Starts the process of a stranger. It runs the same code as a replica of the group, and has no clients.
 *
 * A stranger can become a member once an operator has corrected its configuration. With `other-voters`, it
 * also joins a group that has started (R5.28). With `other-group`, it can archive the other group's state on
 * its own, and then join (R5.27). As a member, it can be the first to commit an entry, and pass it on as a
 * donor. So the invariants watch it, too.
 */
export function startStranger(group: Group, place: Place): Subject {
  const { nodeid, pid, clock } = place
  const mistake = group.areStrangersRepaired ? null : place.random.pick(mistakes)
  group.census.count(`stranger started, configuration mistake: ${mistake ?? 'none'}`)
  /** The group that the process can join, if any. */
  const joins = mistake === 'own-group' ? undefined : group
  const voters = votersOf(mistake, nodeid, group.configured)
  const machine = group.programs.newest
  const options = engineOptions(place, group, machine, voters)
  const record = mistake === 'other-group' ? recordOfOtherGroup(place, voters) : null
  const stored = record && { record, snapshot: null, start: { index: 0, chain: 0 as never }, entries: [] }
  const ports = {
    clock,
    send: (bytes: Uint8Array) => place.send(bytes),
    wake() {},
    storage: { stored, write: (_: unknown, done: () => void) => done() },
  }
  const listener: LoopListener = {
    numbered() {},
    outcomes() {},
    expired() {},
    readable() {},
    replayed() {},
    emitted() {},
    machineFailed() {},
    busy() {},
    applied: (index) =>
      joins?.invariants.applied(nodeid, loop.engine.state, index, () => loop.replicated.digest()),
    notice(notice) {
      if (notice.notice === 'adopted') joins?.census.count('stranger takes part')
      joins?.invariants.noticed(nodeid, notice, loop.engine.state)
    },
    stopped(reason, cause) {
      if (cause instanceof Violation) throw cause
      // A stranger may stop only because it finds that it belongs to another group.
      if (reason !== 'other-group') {
        throw new Violation('stopped', `stranger ${nodeid} has stopped (${reason}): ${cause.message}`)
      }
      place.exit()
    },
  }
  const loop = new group.Loop(() => new ReplicatedState(machine, { guard: false }), options, ports, listener)
  joins?.invariants.started(nodeid, loop.engine.state)
  watch(loop, nodeid, (step) => {
    joins?.invariants.stepped(step)
    joins?.faultModel.stepped(step)
  })
  let isStarted = false
  return {
    event(event) {
      if (!isStarted) loop.start({ nodeid, pid })
      isStarted = true
      loop.event(event)
    },
    settle() {
      if (isStarted) loop.flush()
    },
  }
}

export const hasUnrepairedStrangers = ({ setting, areStrangersRepaired }: Group): boolean =>
  setting.strangers > 0 && !areStrangersRepaired

/** Corrects the configuration of all strangers, which restart as learners. */
export function repairStrangers(group: Group): void {
  const { setting, world } = group

  group.areStrangersRepaired = true
  for (let nodeid = replicaCount(setting) + 1; nodeid <= nodeCount(setting); nodeid++) {
    world.cause('crash', nodeid)
  }
}

function votersOf(mistake: (typeof mistakes)[number] | null, nodeid: number, voters: VoterSet): VoterSet {
  if (mistake === 'other-voters') return { ...voters, nodeids: [...voters.nodeids, nodeid] }
  if (mistake === 'own-group') return { nodeids: [nodeid], policy: 'majority' }
  return voters
}

/** Returns the record of a node that has adopted an epoch of another group, and has an empty log. */
function recordOfOtherGroup({ nodeid, random }: Place, voters: VoterSet): StorageRecord {
  const ballot = {
    number: 1 + random.below(50),
    nodeid,
    incarnation: random.bits53() || 1,
  } as typeof noBallot
  const storeId = (random.bits53() || 1) as StoreId
  return {
    storeId,
    source: storeId,
    digest: null,
    group: { random: random.bits53() || 1, generation: noBallot, replaced: [] },
    voters,
    promised: ballot,
    epoch: { ballot, participants: [] },
    blank: false,
    certain: 0,
    commit: 0,
    wallAheadMs: null,
  }
}
