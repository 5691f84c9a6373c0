// Keeps a host in the cluster while another service still depends on its vote, and says how to proceed.
//
// Several services can share one Corosync cluster, each with its own group of voters. The advice depends on
// whether the group can simply drop a voter or has to be restored from a backup, and on whether its service
// has a CLI.

import { RequestError, type ServiceNode } from '@quorate/server'

type OtherGroup = NonNullable<ServiceNode['otherGroups']>[number]

/** @throws {RequestError} `votes-elsewhere` if the node votes in any of the groups */
export function checkNoOtherVotes(groups: readonly OtherGroup[], nodeid: number): void {
  // A group appears once for every node that reports it, so the same message can come up several times.
  const messages = new Set<string>()

  for (const other of groups) {
    if (!other.voters.includes(nodeid)) continue

    const advice = canDropVoter(other) ? adviseDroppingVoter(other, nodeid) : adviseRestore(other, nodeid)
    messages.add(`Node ${nodeid} votes in the group ${other.group}. ${advice}`)
  }

  if (messages.size > 0) throw new RequestError(409, 'votes-elsewhere', [...messages].join('. '))
}

function canDropVoter({ policy, voters }: OtherGroup): boolean {
  return policy === 'majority' && voters.length > 1
}

/**
 * An application that embeds a node with `startNode` has no CLI, and is administered with `quorate` instead.
 * The operator must then name the application's socket, or else the command would act on the wrong group.
 */
function isEmbedded({ cli }: OtherGroup): boolean {
  return cli === 'quorate'
}

function adviseDroppingVoter(group: OtherGroup, nodeid: number): string {
  if (isEmbedded(group)) {
    return (
      `First set $QUORATE_OPERATOR to the socket of that group, and run "quorate members remove ${nodeid}". ` +
      'If that host is up, also stop the application there, and move its data away'
    )
  }

  return (
    `First run "${group.cli} members remove ${nodeid}". ` +
    `If that host is up, also run "${group.cli} uninstall" there, and move its data away`
  )
}

function adviseRestore(group: OtherGroup, nodeid: number): string {
  return (
    'That group cannot give up this voter, so it needs a restore. ' +
    `${adviseBackupAndShutdown(group, nodeid)}. ` +
    "Then move the group's data away on all hosts, restore FILE on one of them, and start the group again: " +
    'see "Restore a backup" in docs/operate/backups.md'
  )
}

function adviseBackupAndShutdown(group: OtherGroup, nodeid: number): string {
  if (isEmbedded(group)) {
    return (
      'First stop its clients, then set $QUORATE_OPERATOR to the socket of that group, ' +
      'and run "quorate backup FILE". ' +
      'Unset the variable, stop the application on all hosts, and repeat this command'
    )
  }

  return (
    `First stop its clients, then run "${group.cli} backup FILE". ` +
    `Run "systemctl stop ${group.cli}" on all hosts and "${group.cli} uninstall" on node ${nodeid}, ` +
    'and repeat this command'
  )
}
