// Chooses the next automatic change of the voters. docs/operations/cluster.md, "Who votes", has the rules for
// operators.

import { z } from 'zod'

/** The default of the setting `voters.max`. */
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

/** The group at one moment. All lists contain node ids in ascending order. */
export interface Situation {
  readonly voters: readonly number[]
  /** The node list, on which all present voters agree. */
  readonly listed: readonly number[]
  /** Voters that are present and up to date. */
  readonly working: readonly number[]
  /** Voters that have been away for `replaceAfterMs`. */
  readonly gone: readonly number[]
  /** Standbys that are listed, up to date, and were not removed by command. */
  readonly standbys: readonly number[]
}

export interface VoterChange {
  readonly add: readonly number[]
  readonly remove: readonly number[]
  /** The end of a sentence that starts with "because". */
  readonly reason: string
}

/**
 * Returns the next change, or `null` if there is nothing to do. A change adds and removes at most one node
 * each. It never lowers the number of failures that the group survives, unless it removes a node that is no
 * longer listed.
 */
export function planChange(situation: Situation, { followNodeList, max }: VoterSettings): VoterChange | null {
  const { voters, listed, working, gone, standbys } = situation
  const standby = standbys.slice(0, 1)
  /** Returns how many further voters may fail after a change; negative without a majority. */
  const tolerance = ({ add, remove }: Omit<VoterChange, 'reason'>): number =>
    [...working, ...add].filter((nodeid) => !remove.includes(nodeid)).length -
    (Math.floor((voters.length + add.length - remove.length) / 2) + 1)

  for (const nodeid of followNodeList ? voters.filter((each) => !listed.includes(each)) : []) {
    const add = voters.length <= max ? standby : []
    const change = { add, remove: [nodeid], reason: `node ${nodeid} has left the node list` }
    if (tolerance(change) >= 0) return change
  }
  for (const nodeid of gone) {
    const change = { add: standby, remove: [nodeid], reason: `node ${nodeid} has been away for too long` }
    // Without a standby, this helps only if the number of voters is even: three of four survive no further
    // failure, and three of three survive one. The node must get its vote back when it returns.
    const canReturn = standby.length > 0 || (followNodeList && voters.length <= max)
    if (canReturn && tolerance(change) > tolerance({ add: [], remove: [] })) return change
  }
  if (!followNodeList || standby.length === 0 || voters.length >= max) return null
  return { add: standby, remove: [], reason: `node ${standby} is in the node list, and up to date` }
}
