// Runs the workloads. Each trial measures the systems one after the other, while the others are idle.

import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Measured } from '../support/callers.ts'
import { servicePort } from '../support/clients/quorate.ts'
import { compile } from '../support/compile.ts'
import { eventually } from '../support/eventually.ts'
import type { LineProgram } from '../support/line-program.ts'
import { clientPort, etcd } from '../support/servers/etcd.ts'
import type { ServerSystem } from '../support/servers/servers.ts'
import { zookeeper } from '../support/servers/zookeeper.ts'
import { startGoClient } from './go-client.ts'
import { Installation } from './installation.ts'
import { missingRestate, restate } from './restate.ts'
import type { Run } from './run.ts'
import { bank, embedded, onShippedNode, withCallersInside } from './shipped.ts'
import {
  backgroundPutsPerSecond,
  floorWorkloads,
  logicWorkloads,
  type SystemName,
  storeWorkloads,
  untunedWorkloads,
  type Workload,
  type Workloads,
} from './workloads.ts'

interface Subject {
  readonly installation: Installation
  readonly client: LineProgram
  /** The process that makes the background puts. */
  readonly writer?: LineProgram
}

type Subjects = Partial<Record<SystemName, Subject>>

const select = ({ selects }: Run, workloads: Workloads) =>
  Object.entries(workloads).filter(([name]) => selects(name))

const withOwnClient = (installation: Installation): Subject => ({ installation, client: installation.client })

export async function measureLogic(run: Run): Promise<void> {
  const { shipped, effort, progress } = run
  const workloads = select(run, logicWorkloads)
  if (workloads.length === 0) return
  const folder = join(run.folder, 'logic')
  const skipped = missingRestate()
  progress(skipped === null ? 'Starting a service, etcd and Restate ...' : `Restate is ${skipped}`)
  await using ours = await Installation.start(bank(shipped), join(folder, 'quorate'))
  await using inside = await Installation.start(embedded(shipped), join(folder, 'embedded'))
  await using theirs = await Installation.start(etcd, join(folder, 'etcd'))
  await using peer = skipped === null ? await Installation.start(restate(run), join(folder, 'restate')) : null
  const subjects: Subjects = {
    client: withOwnClient(ours),
    embedded: withOwnClient(inside),
    etcd: { installation: theirs, client: await startGoClient(run, 'etcd', theirs, clientPort) },
    ...(peer && { restate: withOwnClient(peer) }),
  }
  // The code for a log entry becomes fast only after thousands of entries.
  for (const { client } of Object.values(subjects)) await client.call(`counter 1 ${3 * effort.warmUpMs}`)
  for (const [name, workload] of workloads) await compare(run, subjects, name, workload)
  progress('Checking the balances ...')
  for (const [name, { client }] of Object.entries(subjects)) {
    const check = async (): Promise<true> => {
      const wrong = await client.call<number>('countWrong')
      if (wrong === 0) return true
      throw new Error(`${wrong} balances of "${name}" differ from the sum of their confirmed changes`)
    }
    // Restate confirms a transfer before the credit is applied.
    await (name === 'restate' ? eventually("Restate's credits", check) : check())
  }
}

export async function measureStores(run: Run): Promise<void> {
  const { shipped, folder, effort, results, progress } = run
  const workloads = select(run, storeWorkloads)
  if (workloads.length === 0 && !run.selects('memory_mb')) return
  progress('Starting Quorate, etcd and ZooKeeper ...')
  await using ours = await Installation.start(shipped, join(folder, 'quorate'))
  await using inside = await Installation.start(embedded(shipped), join(folder, 'embedded'))
  await using theirs = await Installation.start(etcd, join(folder, 'etcd'))
  await using keeper = await Installation.start(zookeeper, join(folder, 'zookeeper'))
  progress(`Putting ${effort.keys} keys, and warming up ...`)
  for (const [name, installation] of Object.entries({ client: ours, etcd: theirs, zookeeper: keeper })) {
    await installation.client.call(`putKeys ${effort.keys}`)
    results.add(name as SystemName, 'memory_mb', installation.memoryMb)
    await installation.client.call(`write 1 ${3 * effort.warmUpMs}`)
  }
  await inside.client.call(`write 1 ${3 * effort.warmUpMs}`)
  const withGoClient = async (installation: Installation, port: number): Promise<Required<Subject>> => ({
    installation,
    client: await startGoClient(run, 'etcd', installation, port),
    writer: await startGoClient(run, 'etcd', installation, port),
  })
  const grpc = await withGoClient(ours, servicePort)
  const subjects: Subjects = {
    client: { ...grpc, client: ours.client },
    grpc,
    embedded: withOwnClient(inside),
    etcd: await withGoClient(theirs, clientPort),
    zookeeper: withOwnClient(keeper),
  }
  for (const [name, workload] of workloads) {
    for (const { cluster } of [ours, theirs]) await cluster.delay(workload.delayMs ?? 0)
    await compare(run, subjects, name, workload)
  }
}

export async function measureFloor(run: Run): Promise<void> {
  const { shipped, effort, progress } = run
  const workloads = select(run, floorWorkloads)
  if (workloads.length === 0) return
  progress('Starting an embedded replica and the two minimal programs ...')
  const start = (name: string, system: ServerSystem) =>
    Installation.start(system, join(run.folder, 'floor', name))
  const inC = compile(new URL('minimal.c', import.meta.url), run.folder)
  await using inside = await start('embedded', embedded(shipped))
  await using c = await start('c', withCallersInside([inC]))
  await using node = await start('node', withCallersInside(onShippedNode(shipped, 'minimal.ts')))
  const subjects: Subjects = {
    embedded: withOwnClient(inside),
    minimal_c: withOwnClient(c),
    minimal_node: withOwnClient(node),
  }
  for (const { client } of Object.values(subjects)) await client.call(`write 1 ${6 * effort.warmUpMs}`)
  for (const [name, workload] of workloads) await compare(run, subjects, name, workload)
}

export async function measureUntuned(run: Run): Promise<void> {
  const { shipped, effort, progress } = run
  const workloads = select(run, untunedWorkloads)
  if (workloads.length === 0) return
  const folder = join(run.folder, 'untuned')
  const totem = { seqno_unchanged_const: 30 }
  progress("Starting etcd, and Quorate with Corosync's default rotations ...")
  await using ours = await Installation.start(shipped, join(folder, 'quorate'), { totem })
  await using inside = await Installation.start(embedded(shipped), join(folder, 'embedded'), { totem })
  await using theirs = await Installation.start(etcd, join(folder, 'etcd'))
  // Otherwise, three rotating daemons with real-time priority would take both cores from all other processes.
  for (const each of [ours, inside]) each.pinDaemons()
  const subjects: Subjects = {
    client: withOwnClient(ours),
    embedded: withOwnClient(inside),
    etcd: { installation: theirs, client: await startGoClient(run, 'etcd', theirs, clientPort) },
  }
  for (const { client } of Object.values(subjects)) await client.call(`write 64 ${3 * effort.warmUpMs}`)
  for (const [name, workload] of workloads) await compare(run, subjects, name, workload)
}

async function compare(run: Run, subjects: Subjects, name: string, workload: Workload): Promise<void> {
  const { effort, results, progress } = run
  progress(`${name} ...`)
  const order = workload.systems.filter((system) => system in subjects)
  // A longer window would hide the slow start after a rest.
  const measureMs = workload.isAfterRest ? Math.min(effort.measureMs, 1000) : effort.measureMs
  for (const system of order) await warmUp(run, subjects[system] as Subject, workload)
  for (let trial = 1; trial <= effort.trials; trial++) {
    if (workload.isAfterRest) await sleep(effort.restMs)
    // The order alternates, because a system may still be busy with its garbage when the next one starts.
    for (const system of order.reverse()) {
      const subject = subjects[system] as Subject
      // A system that was idle is slow at first.
      if (!workload.isAfterRest) await drive(subject, workload, measureMs / 5)
      const { cpuMs: beforeMs, followerCpuMs } = subject.installation
      const [{ count, perSecond, p50Us, p99Us }, puts] = await drive(subject, workload, measureMs)
      results.add(system, name, name.endsWith('_ms') ? p50Us / 1000 : perSecond)
      const { cpu, followerCpu, tail, backgroundPuts } = workload
      if (tail) results.add(system, tail, p99Us / 1000)
      if (followerCpu) {
        results.add(
          system,
          followerCpu,
          (1000 * (subject.installation.followerCpuMs - followerCpuMs)) / count,
        )
      }
      // The CPU time of an embedded replica cannot be told from that of its callers.
      if (cpu && system !== 'embedded') {
        results.add(system, cpu, (1000 * (subject.installation.cpuMs - beforeMs)) / count)
      }
      if (backgroundPuts && puts) results.add(system, backgroundPuts, puts.perSecond)
    }
  }
}

/** A system is warm once this many rounds in a row have not beaten its best rate by `gain`. */
const steady = { rounds: 2, gain: 1.05, roundsMax: 12 }

async function warmUp({ effort, progress }: Run, subject: Subject, workload: Workload): Promise<void> {
  let best = 0
  let flatRounds = 0
  for (let round = 0; round < steady.roundsMax; round++) {
    const [{ perSecond }] = await drive(subject, workload, effort.warmUpMs)
    flatRounds = perSecond > steady.gain * best ? 0 : flatRounds + 1
    if (flatRounds === steady.rounds) return
    best = Math.max(best, perSecond)
  }
  progress(`A rate still rises after ${steady.roundsMax} rounds of warm-up`)
}

const drive = (
  { client, writer }: Subject,
  { command, callers, perSecond, backgroundPuts }: Workload,
  ms: number,
) =>
  Promise.all([
    client.call<Measured>([command, callers, ms, perSecond ?? []].flat().join(' ')),
    backgroundPuts ? writer?.call<Measured>(`write 64 ${ms} ${backgroundPutsPerSecond}`) : undefined,
  ])
