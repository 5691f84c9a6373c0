// Compares Quorate with etcd and ZooKeeper, and with the limits of Corosync's ring and the disk. docs/performance.md
// explains the figures.

import { rmSync } from 'node:fs'
import { join } from 'node:path'
import type { Bench, BenchContext, Efforts } from '../scripts/bench/bench.ts'
import { failuresOf, failuresOfQuorate, megabytes } from './compare/failures.ts'
import type { Effort, Figures } from './compare/loads.ts'
import { report } from './compare/report.ts'
import { rowsOf } from './compare/rows.ts'
import { steadyTrials, type Trial } from './compare/steady.ts'
import { type CompiledPeer, compilePeer, packageVersion, requirePackages } from './support/compile.ts'
import { diskFolder } from './support/disk-folder.ts'
import { schedulingClass } from './support/line-program.ts'
import { etcd } from './support/servers/etcd.ts'
import type { OtherSystem } from './support/servers/servers.ts'
import { zookeeper } from './support/servers/zookeeper.ts'

const efforts: Efforts<Effort> = {
  thorough: { trials: 5, wakeMs: 2000, warmUpMs: 10_000, measureMs: 500 },
  quick: { trials: 1, wakeMs: 2000, warmUpMs: 4000, measureMs: 300 },
  smoke: { trials: 1, wakeMs: 100, warmUpMs: 200, measureMs: 100 },
}

export const bench: Bench = {
  description: 'Quorate, etcd and ZooKeeper compared: writes, reads, locks, fail-over, catching up',
  needsCluster: true,
  async run(context) {
    const effort = efforts[context.effort]
    requirePackages([...etcd.packages, ...zookeeper.packages, 'gcc', 'libc6-dev'])
    const trials = await measure(effort, context)
    return { rows: rowsOf(trials), versions: versions(trials.length) }
  },
  report,
}

async function measure(effort: Effort, context: BenchContext): Promise<Trial[]> {
  const folder = diskFolder()
  const { program } = compilePeer(folder, context.progress) as CompiledPeer
  const trials: Trial[] = []
  for (const [place, steady] of (
    await steadyTrials([program, 'raw'], join(folder, 'steady'), effort, context)
  ).entries()) {
    const announce = (system: string): void =>
      context.progress(`Killing nodes of ${system}, trial ${place + 1} of ${effort.trials} ...`)
    const own = join(folder, 'failures')
    const failuresOfOther = (system: OtherSystem): Promise<Figures> => {
      announce(system.name)
      return failuresOf(system, join(own, system.name))
    }
    announce('Quorate')
    const { inside, http } = await failuresOfQuorate(own)
    trials.push({
      ...steady,
      inside: { ...steady.inside, ...inside },
      http: { ...steady.http, ...http },
      etcd: { ...steady.etcd, ...(await failuresOfOther(etcd)) },
      zookeeper: { ...steady.zookeeper, ...(await failuresOfOther(zookeeper)) },
    })
    rmSync(own, { recursive: true })
  }
  return trials
}

function versions(trials: number): Record<string, string> {
  return {
    trials: String(trials),
    corosync: packageVersion('corosync'),
    etcd: packageVersion('etcd-server'),
    zookeeper: packageVersion('libzookeeper-java'),
    java: packageVersion('default-jre-headless'),
    scheduling: schedulingClass,
    'catching up': `${megabytes} MB`,
    writes: 'confirmed when a majority has them on disk',
  }
}
