// Measures how long a rolling upgrade pauses a group, if `migrate` reshapes each row of an indexed table.
// docs/core/versions.md has the results.

import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { CorosyncCluster } from '@quorate/testkit'
import type { Bench, BenchContext, Efforts, Row } from '../scripts/bench/bench.ts'
import { patientTokenMs } from './support/bench-cluster.ts'
import { diskFolder } from './support/disk-folder.ts'
import { row } from './support/figures.ts'
import { LineProgram, sourceCommand } from './support/line-program.ts'
import type { Observed } from './upgrade/member.ts'

const rowCounts: Efforts<readonly number[]> = {
  thorough: [200_000, 1_000_000],
  quick: [200_000],
  smoke: [2000],
}
const nodeids = [1, 2, 3]
/** A command that takes longer than this counts as a pause. */
const pauseMsMin = 500
/** Time for which the client continues after each restart, so that it also sees late pauses. */
const afterRestartMs = 2000

export const bench: Bench = {
  description: 'the pause of a rolling upgrade that migrates a large table, on three real nodes',
  needsCluster: true,
  async run(context) {
    const rows: Row[] = []
    for (const count of rowCounts[context.effort]) rows.push(...(await upgrade(count, context)))
    return { rows, versions: {} }
  },
}

async function upgrade(count: number, { progress }: BenchContext): Promise<Row[]> {
  progress(`Filling a table with ${count} rows ...`)
  await using cluster = await CorosyncCluster.start({ nodes: nodeids.length, tokenMs: patientTokenMs })
  const folder = diskFolder()
  const members = new Map<number, LineProgram>()
  const member = (nodeid: number) => members.get(nodeid) as LineProgram
  const start = (nodeid: number, version: number): Promise<string> => {
    const program = new URL('upgrade/member.ts', import.meta.url)
    const command = sourceCommand(program, join(folder, `${nodeid}`), `${version}`)
    // With real-time priority, the migrations would starve the daemons.
    members.set(nodeid, new LineProgram(cluster.node(nodeid), command, []))
    return member(nodeid).respond()
  }
  await Promise.all(nodeids.map((nodeid) => start(nodeid, 1)))
  await member(1).call(`fill ${count}`)
  const steps: Observed[] = []
  for (const nodeid of nodeids) {
    progress(`Upgrading node ${nodeid} ...`)
    const client = member((nodeid % nodeids.length) + 1)
    await client.call('start')
    await member(nodeid).end()
    await start(nodeid, 2)
    // The switch follows some rounds after the last restart. Without this wait, the client could miss its
    // pause.
    if (nodeid === nodeids.at(-1)) await client.call('untilSwitched')
    await sleep(afterRestartMs)
    steps.push(await client.call<Observed>('stop'))
  }
  for (const nodeid of nodeids) {
    const found = await member(nodeid).call<number>('rows')
    if (found !== count) {
      throw new Error(`Node ${nodeid} has ${found} rows after the upgrade, and not ${count}`)
    }
  }
  await Promise.all(nodeids.map((nodeid) => member(nodeid).end()))
  const latenciesMs = steps.flatMap((step) => step.latenciesMs).sort((a, b) => b - a)
  return [
    row(`pauses_${count}`, latenciesMs.filter((ms) => ms > pauseMsMin).length, 'pauses'),
    row(`longest_pause_${count}_ms`, latenciesMs[0] as number, 'ms'),
    row(`second_longest_pause_${count}_ms`, latenciesMs[1] as number, 'ms'),
    row(`epochs_at_last_node_${count}`, (steps.at(-1) as Observed).epochs, 'epochs'),
  ]
}
