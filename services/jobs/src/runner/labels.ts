// Publishes this node's labels, which say what it can run, in two ways. Offering them to the replica
// determines which attempts the node can get. Announcing them to the machine determines which jobs with
// `nodes: every` get a run on this node, and makes the labels visible to users.

import { hostname } from 'node:os'
import type { JobsReplica } from '../machine/machine.ts'

/**
 * Returns whether the jobs are on hold, which they are from a restore until an operator resumes the group,
 * because the old group may still be running the same jobs.
 */
export function isOnHold({ state, status }: Pick<JobsReplica, 'state' | 'status'>): boolean {
  return state.groupId !== null && status.groupId !== null && state.groupId !== status.groupId
}

/** Keeps the group informed of this node's labels, across outages and restores. */
export class LabelPublisher {
  readonly #replica: JobsReplica
  #labels: readonly string[] = []

  constructor(replica: JobsReplica) {
    this.#replica = replica

    replica.on('current', () => this.publish(this.#labels))
    replica.on('halt', ({ isHalted }) => isHalted || this.#announce())
    replica.on('warning', ({ notice }) => {
      if (notice === 'archived') this.#offer()
    })
    replica.subscribe(
      ({ groupId }) => groupId,
      () => this.#offer(),
    )
  }

  /** Replaces this node's labels. */
  publish(labels: readonly string[]): void {
    this.#labels = labels
    this.#offer()
    this.#announce()
  }

  #offer(): void {
    const replica = this.#replica
    const { groupId, ended } = replica.status

    // The labels can still change after the replica was closed, when an application disconnects.
    if (ended !== null) return

    // If the group is running another version of the machine, that version sets the labels.
    if (replica.hasQuorum && !replica.hasState) return

    // A node without state offers nothing yet, because it may be about to receive a restored state.
    const mayRunJobs = groupId !== null && replica.hasState && groupId === replica.state.groupId
    replica.setLabels(mayRunJobs ? this.#labels : [])
  }

  #announce(): void {
    const input = { labels: this.#labels, host: hostname(), groupId: this.#replica.status.groupId }

    // This fails if the replica is closed, cut off or halted. The next `current` or `halt` event repeats it.
    this.#replica.submit.announce(input).catch(() => {})
  }
}
