// Condenses what a replica knows about itself into one value, so that no consumer has to combine flags.

import { isQuorum } from '../../model/group.ts'
import type { Loop } from '../loop/loop.ts'
import type { Participation } from '../members/participation.ts'

/**
 * Whether a replica serves commands and linearizable reads. With any value but `serving` and `agreeing`,
 * `status.problems` has a critical problem that says why not, and what to do.
 *
 * - `serving`: the replica is part of a quorum and up to date.
 * - `agreeing`: the members have just changed, and calls wait while they agree on how to continue. This lasts
 *   for at most `timeouts.noQuorumMs`.
 * - `catching-up`: the replica is fetching the entries or the snapshot that it lacks.
 * - `blocked`: the replica is not part of a quorum.
 * - `halted`: the replica is part of a quorum, but the states differ, so it rejects commands.
 * - `down`: the local Corosync is down, or the group cannot be joined. The replica keeps trying.
 * - `stopped`: the replica was closed, or has stopped itself.
 */
export type Availability = 'serving' | 'agreeing' | 'catching-up' | 'blocked' | 'halted' | 'down' | 'stopped'

interface ReplicaParts {
  readonly ended: Error | null
  readonly participation: Participation
  readonly loop: Loop
}

export function findAvailability(parts: ReplicaParts): Availability {
  const { ended, participation, loop } = parts

  if (ended !== null) return 'stopped'
  if (participation.isPrimary) return loop.isHalted ? 'halted' : 'serving'

  // A replica whose group was recovered elsewhere stays blocked, whether or not Corosync is running.
  if (loop.engine.state.isRetired) return 'blocked'
  if (participation.members.length === 0) return participation.hasHeardFromTransport ? 'down' : 'blocked'
  if (participation.catchingUp !== null) return 'catching-up'

  return participation.isBetweenEpochs && mayHaveQuorum(parts) ? 'agreeing' : 'blocked'
}

function mayHaveQuorum({ participation, loop }: ReplicaParts): boolean {
  const { voters, quorum } = loop.engine.state
  if (voters.policy === 'votequorum') return quorum?.quorate === true

  const present = participation.members.map(({ nodeid }) => nodeid)
  return isQuorum(voters, present)
}
