// Chooses the next automatic change to the voters, which autopilot.ts then carries out.
//
// The node list is the set of nodes in corosync.conf, and a standby is a node that has all the data but no
// vote. docs/operate/cluster.md explains the rules to operators, under "Who votes".

import { z } from 'zod'

/** Default value of the `voters.max` setting. */
export const defaultVotersMax = 5

export const voterSettings = z.object({
  followNodeList: z
    .boolean()
    .default(true)
    .describe('Whether listed nodes become voters, and voters that leave the node list lose their vote'),
  max: z
    .int()
    .min(1)
    .default(defaultVotersMax)
    .describe('A new group starts with at most this many voters, and no automatic change adds more'),
  replaceAfterMs: z
    .int()
    .min(0)
    .default(300_000)
    .describe('A standby replaces a voter that has been away for this long. 0: never'),
})

export type VoterSettings = Readonly<z.infer<typeof voterSettings>>

/** A snapshot of the group. All lists contain node ids in ascending order. */
export interface Situation {
  readonly voters: readonly number[]

  /** The node list, on which all present voters agree. */
  readonly listed: readonly number[]

  /** Voters that are present and up to date. */
  readonly working: readonly number[]

  /** Voters that have been away for `replaceAfterMs`. */
  readonly gone: readonly number[]

  /** Standbys that are listed and up to date, and that no operator has removed from the voters. */
  readonly standbys: readonly number[]
}

export interface VoterChange {
  readonly add: readonly number[]
  readonly remove: readonly number[]

  /** A clause that follows "because" in the log message. */
  readonly reason: string
}

/**
 * Returns the most urgent change, or `null` if there is nothing to do.
 *
 * A change adds at most one node and removes at most one. It never reduces the number of failures that the
 * group can survive, except to remove a node that is no longer listed.
 */
export function planChange(situation: Situation, settings: VoterSettings): VoterChange | null {
  for (const plan of [planForUnlistedVoter, planForGoneVoter, planPromotion]) {
    const change = plan(situation, settings)
    if (change !== null) return change
  }
  return null
}

/** Removes or replaces a voter that has left the node list, provided that the group keeps its majority. */
function planForUnlistedVoter(
  situation: Situation,
  { followNodeList, max }: VoterSettings,
): VoterChange | null {
  if (!followNodeList) return null

  const { voters, listed, standbys } = situation
  const unlisted = voters.filter((nodeid) => !listed.includes(nodeid))
  const replacement = voters.length <= max ? standbys.slice(0, 1) : []

  for (const nodeid of unlisted) {
    const change = { add: replacement, remove: [nodeid], reason: `node ${nodeid} has left the node list` }
    if (toleranceAfter(situation, change) >= 0) return change
  }
  return null
}

/**
 * Removes or replaces a voter that has been away for too long, provided that this improves fault tolerance.
 *
 * Even without a replacement, it does so if the number of voters is even: three working voters out of four
 * cannot survive another failure, but three out of three can.
 */
function planForGoneVoter(situation: Situation, { followNodeList, max }: VoterSettings): VoterChange | null {
  const { voters, gone, standbys } = situation
  const replacement = standbys.slice(0, 1)

  // A voter that is not replaced must get its vote back when it returns.
  const wouldRegainVote = followNodeList && voters.length <= max
  if (replacement.length === 0 && !wouldRegainVote) return null

  const currentTolerance = toleranceAfter(situation, { add: [], remove: [] })
  for (const nodeid of gone) {
    const change = { add: replacement, remove: [nodeid], reason: `node ${nodeid} has been away for too long` }
    if (toleranceAfter(situation, change) > currentTolerance) return change
  }
  return null
}

/** Gives a standby a vote if there is room for another voter. */
function planPromotion(
  { voters, standbys }: Situation,
  { followNodeList, max }: VoterSettings,
): VoterChange | null {
  const [standby] = standbys
  if (!followNodeList || standby === undefined || voters.length >= max) return null

  return { add: [standby], remove: [], reason: `node ${standby} is in the node list, and up to date` }
}

/** Returns how many more voters could fail after a change. Negative if there would be no majority. */
function toleranceAfter(
  { voters, working }: Situation,
  { add, remove }: Omit<VoterChange, 'reason'>,
): number {
  const voterCount = voters.length + add.length - remove.length
  const majority = Math.floor(voterCount / 2) + 1
  const workingCount = [...working, ...add].filter((nodeid) => !remove.includes(nodeid)).length

  return workingCount - majority
}
