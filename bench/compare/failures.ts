// Measures how quickly each system recovers when a node is killed: failover, catch-up and restart. Every
// trial starts with a fresh installation.

import { rmSync } from 'node:fs'
import { join } from 'node:path'
import type { Row } from '../../scripts/bench/bench.ts'
import { medianRow, ratioRow } from '../support/results.ts'
import { etcd } from '../support/servers/etcd.ts'
import type { ServerSystem } from '../support/servers/servers.ts'
import { Installation } from './installation.ts'
import type { Run } from './run.ts'
import { systemEntries } from './workloads.ts'

interface RecoveryTimes {
  /** Time from killing the leader until another node accepts a write. */
  readonly failoverS: number

  /** Time from restarting the killed node until it serves a read, if it has missed only a few writes. */
  readonly rejoinS: number

  /** The same time if the node has missed `missedMb`. The difference is the time for the transfer. */
  readonly catchUpS: number
}

/** Times from restarting a server until it serves a read, before and after a period of heavy load. */
interface RestartTimes {
  readonly emptyS: number
  readonly busyS: number
}

/**
 * Adds each system's recovery times to `run.results`. Returns extra rows that show how long Quorate takes to
 * catch up through Corosync's ring alone, when the direct channel between its nodes is blocked.
 */
export async function measureFailures(run: Run): Promise<Row[]> {
  const { shipped, effort, results, progress } = run
  const ringCatchUpS: number[] = []

  for (let trial = 1; trial <= effort.slowTrials; trial++) {
    progress(`Killing nodes, trial ${trial} of ${effort.slowTrials} ...`)
    const ringOnly = await measureLeaderCrash(run, shipped, { blocksDirectChannel: true })
    ringCatchUpS.push(ringOnly.catchUpS)

    for (const [name, system] of systemEntries<ServerSystem>({ client: shipped, etcd })) {
      const { failoverS, rejoinS, catchUpS } = await measureLeaderCrash(run, system)
      results.add(name, 'fail_over_s', failoverS)
      results.add(name, 'rejoin_s', rejoinS)
      results.add(name, 'catch_up_s', catchUpS)
    }
  }

  return [
    medianRow('ring_catch_up_s', ringCatchUpS, 's'),
    ratioRow('client_catch_up_vs_ring', results.get('client', 'catch_up_s'), ringCatchUpS),
  ]
}

async function measureLeaderCrash(
  { effort, folder }: Run,
  system: ServerSystem,
  { blocksDirectChannel = false } = {},
): Promise<RecoveryTimes> {
  await using installation = await startFresh(system, join(folder, 'failures'))
  const { cluster, client } = installation
  const leader = cluster.node(await client.call<number>('leader'))
  const survivorIds = cluster.servers.filter((node) => node !== leader).map(({ id }) => id)

  const timeCrash = async (): Promise<number> => {
    const killed = installation.kill(leader)
    const recovered = client.call(`untilRecovered ${survivorIds.join(' ')}`)
    const [seconds] = await Promise.all([secondsUntil(recovered), killed])
    return seconds
  }

  const timeReturn = async (missedMb: number): Promise<number> => {
    const upToDate = client.call(`untilUpToDate ${leader.id} ${missedMb}`)
    const restarted = installation.restart(leader)
    const [seconds] = await Promise.all([secondsUntil(upToDate), restarted])
    return seconds
  }

  const failoverS = await timeCrash()
  await client.call(`fill ${survivorIds[0]} 0`)
  const rejoinS = await timeReturn(0)

  await timeCrash()
  await client.call(`fill ${survivorIds[0]} ${effort.missedMb}`)
  if (blocksDirectChannel) await cluster.impair({ traffic: 'direct', lossRatio: 1 })
  const catchUpS = await timeReturn(effort.missedMb)

  return { failoverS, rejoinS, catchUpS }
}

/** Adds each system's restart times to `run.results`. Returns an extra row comparing Quorate's two times. */
export async function measureRestarts(run: Run): Promise<Row[]> {
  const { shipped, effort, results, progress } = run

  for (let trial = 1; trial <= effort.slowTrials; trial++) {
    progress(`Restarting servers, trial ${trial} of ${effort.slowTrials} ...`)
    for (const [name, system] of systemEntries<ServerSystem>({ client: shipped, etcd })) {
      const { emptyS, busyS } = await measureFollowerRestarts(run, system)
      results.add(name, 'restart_empty_s', emptyS)
      results.add(name, 'restart_busy_s', busyS)
    }
  }

  const busyTrials = results.get('client', 'restart_busy_s')
  const emptyTrials = results.get('client', 'restart_empty_s')
  return [ratioRow('client_restart_busy_vs_empty', busyTrials, emptyTrials)]
}

async function measureFollowerRestarts({ effort, folder }: Run, system: ServerSystem): Promise<RestartTimes> {
  await using installation = await startFresh(system, join(folder, 'restarts'))
  const leaderId = await installation.client.call<number>('leader')

  const emptyS = await timeFollowerRestart(installation, leaderId)
  await installation.client.call(`write 64 ${effort.busyMs}`)
  const busyS = await timeFollowerRestart(installation, leaderId)

  return { emptyS, busyS }
}

/** Restarts only the server. Corosync keeps running, as it does in a rolling upgrade. */
async function timeFollowerRestart(
  { cluster, client, servers }: Installation,
  leaderId: number,
): Promise<number> {
  const follower = cluster.node(leaderId === 3 ? 2 : 3)

  // A fill of 0 MB writes just the marker that `untilUpToDate` waits for.
  await client.call(`fill ${leaderId} 0`)
  await servers.kill(follower)

  servers.start([follower])
  return secondsUntil(client.call(`untilUpToDate ${follower.id} 0`))
}

function startFresh(system: ServerSystem, folder: string): Promise<Installation> {
  rmSync(folder, { recursive: true, force: true })
  return Installation.start(system, folder)
}

async function secondsUntil(event: Promise<unknown>): Promise<number> {
  const startMs = performance.now()
  await event
  return (performance.now() - startMs) / 1000
}
