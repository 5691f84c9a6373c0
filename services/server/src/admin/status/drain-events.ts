// Adds an event to the timeline whenever any node in the group is drained or resumed.

import type { DrainEnd, ReplicaStatus } from '@quorate/core'
import { cliName } from '../../service/cli-name.ts'
import type { Timeline } from './timeline.ts'

export class DrainRecorder {
  readonly #timeline: Timeline

  /**
   * The drains last seen, by node id. The map starts empty, so drains from before this node started are
   * recorded too.
   */
  #drains = new Map<number, DrainEnd>()

  constructor(timeline: Timeline) {
    this.#timeline = timeline
  }

  /** Records how the drains changed since the last call. Does nothing while this node has no majority. */
  recordChanges({ drains, primary }: ReplicaStatus): void {
    if (!primary) return

    const previous = this.#drains
    const current = new Map(drains.map(({ nodeid, until }) => [nodeid, until]))
    this.#drains = current

    for (const node of new Set([...previous.keys(), ...current.keys()])) {
      if (current.get(node) === previous.get(node)) continue

      const until = current.get(node) ?? null
      const message = describeChange(node, until)
      this.#timeline.record({ kind: 'drain', level: 'info', message, facts: { node, until } })
    }
  }
}

function describeChange(node: number, until: DrainEnd | null): string {
  switch (until) {
    case 'resume':
      return `Node ${node} is drained, and takes no new work until "${cliName()} node resume"`
    case 'restart':
      return `Node ${node} is stopping, and takes no new work`
    case null:
      return `Node ${node} is resumed, and takes work again`
  }
}
