// Measures how long a rolling upgrade pauses a group when `migrate` reshapes every row of an indexed table.
// docs/reference/performance.md has the results.

import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { CorosyncCluster } from '@quorate/testkit'
import type { Bench, BenchContext, Efforts, Row } from '../scripts/bench/bench.ts'
import { relaxedTokenMs } from './support/bench-cluster.ts'
import { createDiskFolder } from './support/disk-folder.ts'
import { LineProgram, normalPriority, sourceCommand } from './support/line-program.ts'
import { row } from './support/results.ts'
import type { WriterStats } from './upgrade/member.ts'

const tableSizes: Efforts<Readonly<Record<string, number>>> = {
  thorough: { small: 200_000, large: 1_000_000 },
  quick: { small: 200_000 },
  smoke: { large: 2000 },
}
const nodeids = [1, 2, 3]

/** A command that takes longer than this counts as a pause. */
const pauseMsMin = 500

/** How long the writer keeps going after each restart, so that it also sees late pauses. */
const afterRestartMs = 2000

const memberSource = new URL('upgrade/member.ts', import.meta.url)

export const bench: Bench = {
  description: 'the pause of a rolling upgrade that migrates a large table, on three real nodes',
  needsCluster: true,

  published: {
    longest_pause_large_ms: 'pause of the commits while a million indexed rows are migrated',
  },

  async run(context) {
    const rows: Row[] = []
    for (const [name, tableSize] of Object.entries(tableSizes[context.effort])) {
      const steps = await measureRollingUpgrade(tableSize, context)
      rows.push(...buildRows(name, steps))
    }
    return { rows, versions: {} }
  },
}

/** The replica processes, one per node. A node keeps its data directory when it is restarted. */
class Group {
  readonly #cluster: CorosyncCluster
  readonly #folder = createDiskFolder()
  readonly #members = new Map<number, LineProgram>()

  constructor(cluster: CorosyncCluster) {
    this.#cluster = cluster
  }

  async start(nodeid: number, { version }: { readonly version: number }): Promise<void> {
    const commandLine = sourceCommand(memberSource, join(this.#folder, `${nodeid}`), `${version}`)

    // With real-time priority, the migrations would starve the Corosync daemons.
    const member = await LineProgram.start(this.#cluster.node(nodeid), commandLine, normalPriority)
    this.#members.set(nodeid, member)
  }

  member(nodeid: number): LineProgram {
    return this.#members.get(nodeid) as LineProgram
  }
}

/** Upgrades a new group one node at a time, and returns the measurements from each step. */
async function measureRollingUpgrade(tableSize: number, { progress }: BenchContext): Promise<WriterStats[]> {
  progress(`Filling a table with ${tableSize} rows ...`)
  await using cluster = await CorosyncCluster.start({ nodes: nodeids.length, tokenMs: relaxedTokenMs })
  const group = new Group(cluster)
  await Promise.all(nodeids.map((nodeid) => group.start(nodeid, { version: 1 })))
  await group.member(1).call(`fill ${tableSize}`)

  const steps: WriterStats[] = []
  for (const nodeid of nodeids) {
    progress(`Upgrading node ${nodeid} ...`)
    steps.push(await upgradeNode(group, nodeid))
  }

  await checkTableSizes(group, tableSize)
  await Promise.all(nodeids.map((nodeid) => group.member(nodeid).stop()))
  return steps
}

/** Restarts a node with the new version, while the next node keeps writing. */
async function upgradeNode(group: Group, nodeid: number): Promise<WriterStats> {
  const writer = group.member((nodeid % nodeids.length) + 1)
  await writer.call('start')

  await group.member(nodeid).stop()
  await group.start(nodeid, { version: 2 })

  // The group switches versions a few rounds after the last restart, and the writer must not miss that pause.
  if (nodeid === nodeids.at(-1)) await writer.call('untilSwitched')
  await sleep(afterRestartMs)

  return writer.call('stop')
}

async function checkTableSizes(group: Group, expected: number): Promise<void> {
  for (const nodeid of nodeids) {
    const actual = await group.member(nodeid).call<number>('rows')
    if (actual !== expected) {
      throw new Error(`Node ${nodeid} has ${actual} rows after the upgrade (expected ${expected})`)
    }
  }
}

function buildRows(name: string, steps: readonly WriterStats[]): Row[] {
  const longestFirstMs = steps.flatMap((step) => step.latenciesMs).sort((a, b) => b - a)
  const pauses = longestFirstMs.filter((latencyMs) => latencyMs > pauseMsMin)
  const lastStep = steps.at(-1) as WriterStats

  return [
    row(`pauses_${name}`, pauses.length, 'pauses'),
    row(`longest_pause_${name}_ms`, longestFirstMs[0] as number, 'ms'),
    row(`second_longest_pause_${name}_ms`, longestFirstMs[1] as number, 'ms'),
    row(`epochs_at_last_node_${name}`, lastStep.epochs, 'epochs'),
  ]
}
