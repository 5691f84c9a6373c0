// Tells the group what this node can run.

import { hostname } from 'node:os'
import type { JobsReplica } from '../machine/machine.ts'

/**
 * True after a restore, until an operator resumes the group. The old group may still be running the same
 * jobs.
 */
export const isOnHold = ({ state, status }: Pick<JobsReplica, 'state' | 'status'>): boolean =>
  state.groupId !== null && status.groupId !== null && state.groupId !== status.groupId

/**
 * Returns a function that replaces the labels of this node. They are needed twice. `setLabels` determines
 * which attempts this node can get. `announce` determines which jobs with `nodes: every` get a run on this
 * node, and shows the labels to people.
 */
export function labelSetter(replica: JobsReplica): (labels: readonly string[]) => void {
  let labels: readonly string[] = []
  const offer = (): void => {
    const { groupId, ended } = replica.status
    // An application can disconnect after the replica was closed. If the group runs another version, that
    // sets the labels.
    if (ended !== null || (replica.hasQuorum && !replica.hasState)) return
    // A node that has no state yet may be about to receive a restored one.
    const isResumed = groupId !== null && replica.hasState && groupId === replica.state.groupId
    replica.setLabels(isResumed ? labels : [])
  }
  const announce = (): void => {
    offer()
    // The command fails if the replica is closed or cut off. It is sent again at the event `current`.
    replica.submit.announce({ labels, host: hostname(), groupId: replica.status.groupId }).catch(() => {})
  }
  replica.on('current', announce)
  replica.on('warning', ({ notice }) => notice === 'archived' && offer())
  replica.subscribe(({ groupId }) => groupId, offer)
  return (given) => {
    labels = given
    announce()
  }
}
