// The actions that a hint can name. A hint is written once, and gets its actions spelled for its reader: as
// calls for an application with a bare replica, or as shell commands for the operator of a service.

/** Each action is a clause that can continue a sentence. */
export interface Actions {
  /** Continues the group from the data of one node. */
  readonly recover: string

  /** Gives up the data of one node, so that it joins empty. */
  readonly reset: string

  /** Backs up the state of one particular node. */
  readonly backUp: string

  /** Changes the voters of a group with the policy `majority`. */
  readonly changeVoters: string

  /** Finds the error that a warning carried. */
  readonly findError: string

  /** Sets the voters of a group with the policy `votequorum`, which takes a recovery. */
  recoverVoters(nodeids: readonly number[]): string

  /** Reports that the replica on a node has stopped. */
  reportFenced(nodeid: number): string

  /** Reports to all groups that a host is powered off. */
  reportHostFenced(nodeid: number): string
}

const calls: Actions = {
  recover: 'call recover(storage)',
  reset: 'move the data directory away and restart the replica',
  backUp: 'call backUp(replica, file) there',
  changeVoters: 'change the voters with replica.admin.changeVoters',
  findError: "see the error in the replica's warning",
  recoverVoters: (nodeids) =>
    `stop all replicas, call recover(storage, { voters: [${nodeids.join(', ')}] }) on one voter's node, ` +
    'and move the data directories of the others away',
  reportFenced: (nodeid) => `replica.admin.reportFenced(${nodeid})`,
  reportHostFenced: (nodeid) => `reportFenced(${nodeid}) of each replica`,
}

/** @param cli the name of the CLI whose commands to suggest. Without it, the actions are calls. */
export function spellActions(cli?: string): Actions {
  if (cli === undefined) return calls

  return {
    recover: `run \`${cli} recover\``,
    reset: `run \`${cli} reset --yes\``,
    backUp: `"${cli} backup FILE --url URL", with only that node's URL`,
    changeVoters: `change the voters with "${cli} members"`,
    findError: `see the error in "${cli} events" or in the log of this node`,
    recoverVoters: (nodeids) =>
      `stop the service on all hosts but one voter's, run "${cli} recover --voters ${nodeids.join(',')}" there, ` +
      `and then "${cli} reset --yes" on the others`,
    reportFenced: (nodeid) => `\`${cli} fenced ${nodeid}\``,
    reportHostFenced: (nodeid) => `\`${cli} fenced --all ${nodeid}\``,
  }
}
