// Tells the group what this node can run.

import { hostname } from 'node:os'
import type { JobsReplica } from '../machine/machine.ts'

/** Returns a function that replaces the labels of this node. */
export function labelSetter(replica: JobsReplica): (labels: readonly string[]) => void {
  let labels: readonly string[] = []
  const announce = (): void => {
    // The command fails if the replica is closed or cut off. It is sent again at the event `current`.
    replica.submit.announce({ labels, host: hostname() }).catch(() => {})
  }
  replica.on('current', announce)
  return (given) => {
    // This function is also called when an application disconnects, which can happen after the replica was closed.
    // `replica.setLabels` would then throw.
    if (replica.status.ended !== null) return
    // The labels are needed twice. `setLabels` determines which attempts this node can get. `announce` determines
    // which jobs with `nodes: every` get a run on this node, and shows the labels to people.
    replica.setLabels(given)
    labels = given
    announce()
  }
}
