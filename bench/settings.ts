// Measures how long a change in one node's CMAP takes to reach the reducers of all replicas. It has to be
// noticed on that node, committed as a log entry with a disk write, and applied everywhere.

import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { CorosyncCluster } from '@quorate/testkit'
import type { Bench, Efforts } from '../scripts/bench/bench.ts'
import { createDiskFolder } from './support/disk-folder.ts'
import { LineProgram, normalPriority, sourceCommand } from './support/line-program.ts'
import { medianRow, row } from './support/results.ts'

const changeCounts: Efforts<number> = { thorough: 50, quick: 10, smoke: 1 }

/** Settings change rarely, so each change starts from an idle group, and there is no warm-up. */
const idleMs = 500

const memberSource = new URL('settings/member.ts', import.meta.url)

export const bench: Bench = {
  description: 'the time from a change in CMAP until all replicas use it, on three real nodes',
  needsCluster: true,

  published: {
    change_ms: "time from a change in one node's CMAP until all three replicas use it",
  },

  async run({ effort, progress }) {
    const folder = createDiskFolder()

    progress('Starting three nodes ...')
    await using cluster = await CorosyncCluster.start({ nodes: 3 })
    const members = await Promise.all(
      cluster.nodes.map((node) => {
        const commandLine = sourceCommand(memberSource, join(folder, `node-${node.id}`))
        return LineProgram.start(node, commandLine, normalPriority)
      }),
    )

    progress(`Changing a setting ${changeCounts[effort]} times ...`)
    const durationsMs: number[] = []
    for (let value = 1; value <= changeCounts[effort]; value++) {
      await sleep(idleMs)
      durationsMs.push(await measureChangeMs(members, value))
    }
    await Promise.all(members.map((member) => member.stop()))

    const rows = [
      medianRow('change_ms', durationsMs, 'ms'),
      row('slowest_change_ms', Math.max(...durationsMs), 'ms'),
    ]
    return { rows, versions: {} }
  },
}

/** The members' times are comparable, because all nodes share this host's monotonic clock. */
async function measureChangeMs(members: readonly LineProgram[], value: number): Promise<number> {
  const origin = members[value % members.length] as LineProgram

  const changedMs = await origin.call<number>(`set ${value}`)
  const appliedMs = await Promise.all(members.map((member) => member.call<number>(`untilApplied ${value}`)))

  return Math.max(...appliedMs) - changedMs
}
