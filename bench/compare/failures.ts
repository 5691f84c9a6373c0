// Measures fail-over, catching up and restarts when a node is killed. Each system is newly started for each
// trial.

import { rmSync } from 'node:fs'
import { join } from 'node:path'
import type { Row } from '../../scripts/bench/bench.ts'
import { figure, ratio } from '../support/figures.ts'
import { etcd } from '../support/servers/etcd.ts'
import type { ServerSystem } from '../support/servers/servers.ts'
import { zookeeper } from '../support/servers/zookeeper.ts'
import { Installation } from './installation.ts'
import type { Run } from './run.ts'
import type { SystemName } from './workloads.ts'

/** Returns the rows that compare catching up with and without the direct channel. */
export async function measureFailures(run: Run): Promise<Row[]> {
  const { shipped, effort, results, progress } = run
  const ringS: number[] = []
  for (let trial = 1; trial <= effort.slowTrials; trial++) {
    progress(`Killing nodes, trial ${trial} of ${effort.slowTrials} ...`)
    ringS.push((await killLeader(run, shipped, { blocksDirect: true })).catch_up_s)
    for (const [name, system] of Object.entries({ client: shipped, etcd, zookeeper })) {
      for (const [result, seconds] of Object.entries(await killLeader(run, system))) {
        results.add(name as SystemName, result, seconds)
      }
    }
  }
  return [
    figure('ring_catch_up_s', ringS, 's'),
    ratio('client_catch_up_vs_ring', results.get('client', 'catch_up_s'), ringS),
  ]
}

async function killLeader({ effort, ...run }: Run, system: ServerSystem, { blocksDirect = false } = {}) {
  const folder = join(run.folder, 'failures')
  rmSync(folder, { recursive: true, force: true })
  await using installation = await Installation.start(system, folder)
  const { cluster, client } = installation
  const leader = cluster.node(await client.call<number>('leader'))
  const others = cluster.servers.filter((node) => node !== leader).map(({ id }) => id)
  const fail_over_s = await countSeconds(
    installation.kill(leader),
    client.call(`untilRecovered ${others.join(' ')}`),
  )
  await client.call(`fill ${others[0]} ${effort.missedMb}`)
  if (blocksDirect) await cluster.impair({ traffic: 'direct', lossRatio: 1 })
  const upToDate = client.call(`untilUpToDate ${leader.id} ${effort.missedMb}`)
  return { fail_over_s, catch_up_s: await countSeconds(installation.restart(leader), upToDate) }
}

/** Returns the row that compares a restart after load with that of an empty server. */
export async function measureRestarts(run: Run): Promise<Row[]> {
  const { shipped, effort, results, progress } = run
  for (let trial = 1; trial <= effort.slowTrials; trial++) {
    progress(`Restarting servers, trial ${trial} of ${effort.slowTrials} ...`)
    for (const [name, system] of Object.entries({ client: shipped, etcd })) {
      for (const [result, seconds] of Object.entries(await restartFollower(run, system))) {
        results.add(name as SystemName, result, seconds)
      }
    }
  }
  return [
    ratio(
      'client_restart_busy_vs_empty',
      results.get('client', 'restart_busy_s'),
      results.get('client', 'restart_empty_s'),
    ),
  ]
}

/** Corosync keeps running, as it does in a rolling upgrade. */
async function restartFollower({ effort, ...run }: Run, system: ServerSystem) {
  const folder = join(run.folder, 'restarts')
  rmSync(folder, { recursive: true, force: true })
  await using installation = await Installation.start(system, folder)
  const { cluster, client, servers } = installation
  const leader = await client.call<number>('leader')
  const follower = cluster.node(leader === 3 ? 2 : 3)
  const restart = async (): Promise<number> => {
    await client.call(`fill ${leader} 0`)
    await servers.kill(follower)
    return countSeconds(
      Promise.resolve(servers.start([follower])),
      client.call(`untilUpToDate ${follower.id} 0`),
    )
  }
  const restart_empty_s = await restart()
  await client.call(`write 64 ${effort.busyMs}`)
  return { restart_empty_s, restart_busy_s: await restart() }
}

/** Returns the time from now until `effect` has finished. */
async function countSeconds(cause: Promise<unknown>, effect: Promise<unknown>): Promise<number> {
  const beginMs = performance.now()
  const [, endMs] = await Promise.all([cause, effect.then(() => performance.now())])
  return (endMs - beginMs) / 1000
}
