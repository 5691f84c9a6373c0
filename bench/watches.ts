// Measures what open watches cost the commands, and how soon a change arrives.
//
// The table has 200,000 rows. 1,000 watches select 200 rows each, and 10,000 watches select 20. Each command
// changes a random row, so it concerns exactly one watch. All callers and watchers use the same node, and
// share its host's cores.

import { join } from 'node:path'
import { totemSettings } from 'quorate'
import type { Bench, Efforts } from '../scripts/bench/bench.ts'
import { BenchCluster, patientLimits, patientTokenMs } from './support/bench-cluster.ts'
import type { Measured } from './support/callers.ts'
import { diskFolder } from './support/disk-folder.ts'
import { figure, ratio } from './support/figures.ts'
import { LineProgram, sourceCommand } from './support/line-program.ts'
import { port } from './watches/service.ts'

const efforts: Efforts<{ readonly trials: number; readonly teams: number; readonly measureMs: number }> = {
  thorough: { trials: 5, teams: 1_000, measureMs: 5_000 },
  quick: { trials: 2, teams: 1_000, measureMs: 3_000 },
  smoke: { trials: 1, teams: 5, measureMs: 200 },
}

const callers = 64
const moderatePerSecond = 100

interface Trial {
  readonly perSecond: number
  /** Median time from a call to its change, at the highest rate and at the moderate one. */
  readonly busyDelayMs: number
  readonly delayMs: number
  /** Median time from a call to its response, at the moderate rate. */
  readonly responseMs: number
}

export const bench: Bench = {
  description: 'commands without watches, and with 1,000 and 10,000 that each select their own rows',
  needsCluster: true,
  async run({ effort, progress }) {
    const { trials, teams, measureMs } = efforts[effort]
    progress('Starting three nodes, and filling the table ...')
    await using cluster = await BenchCluster.start({
      corosync: true,
      tokenMs: patientTokenMs,
      configure(conf) {
        conf.set('quorate.http.deadlineMs', patientLimits.deadlineMs)
        conf.set('totem.seqno_unchanged_const', totemSettings.seqno_unchanged_const)
      },
    })
    const [caller, watcher] = await start(cluster, teams)
    const write = (perSecond = Number.POSITIVE_INFINITY) =>
      caller.call<Measured>(`write ${callers} ${measureMs} ${perSecond}`)
    const takeDelayMs = async () => (await watcher.call<number | null>('takeDelayMs')) ?? Number.NaN
    const measure = async (command: string): Promise<Trial> => {
      await watcher.call('leave')
      await watcher.call(command)
      await write(moderatePerSecond)
      await takeDelayMs()
      const { p50Us } = await write(moderatePerSecond)
      const delayMs = await takeDelayMs()
      const { perSecond } = await write()
      return { perSecond, busyDelayMs: await takeDelayMs(), delayMs, responseMs: p50Us / 1000 }
    }
    await caller.call('fill')
    await write()
    const alone: number[] = []
    const watched = { 1000: [] as Trial[], 10000: [] as Trial[] }
    const changeCpuMs = { watch: [] as number[], live: [] as number[] }
    for (let trial = 1; trial <= trials; trial++) {
      progress(`Trial ${trial} of ${trials} ...`)
      alone.push((await measure('leave')).perSecond)
      changeCpuMs.watch.push(await watcher.call('changeWatched'))
      changeCpuMs.live.push(await watcher.call('changeLive'))
      watched[1000].push(await measure('watchTeams'))
      watched[10000].push(await measure('watchPersons'))
    }
    const rows = Object.entries(watched).flatMap(([count, all]) => {
      const list = (key: keyof Trial): number[] => all.map((trial) => trial[key])
      return [
        ratio(`commands_${count}_vs_alone`, list('perSecond'), alone, 'higher'),
        ratio(`arrival_${count}_vs_response`, list('delayMs'), list('responseMs')),
        figure(`arrival_${count}_ms`, list('delayMs'), 'ms'),
        figure(`arrival_${count}_busy_ms`, list('busyDelayMs'), 'ms'),
      ]
    })
    return {
      rows: [
        ...rows,
        figure('commands_alone_per_s', alone, '/s', 'higher'),
        ratio('live_cpu_vs_watch', changeCpuMs.live, changeCpuMs.watch),
      ],
      versions: { trials: `${trials}` },
    }
  },
}

/** Starts the nodes. Returns the processes of the callers and of the watchers. */
async function start(cluster: BenchCluster, teams: number): Promise<readonly [LineProgram, LineProgram]> {
  const folder = diskFolder()
  const nodeProgram = new URL('watches/node.ts', import.meta.url)
  const clientProgram = new URL('watches/clients.ts', import.meta.url)
  const url = `http://${cluster.node(1).address}:${port}`
  const nodes = cluster.servers.map(
    (node) => new LineProgram(node, sourceCommand(nodeProgram, join(folder, `${node.id}`)), []),
  )
  const startClients = () =>
    new LineProgram(cluster.client, sourceCommand(clientProgram, url, `${teams}`), [])
  const clients = [startClients(), startClients()] as const
  await Promise.all([...nodes, ...clients].map((each) => each.respond()))
  return clients
}
