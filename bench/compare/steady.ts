// The steady-state part of the comparison, in which no node fails. Each `measure…` function starts the
// systems for one family of workloads, warms them up, and adds their measurements to `run.results`.

import { join } from 'node:path'
import { servicePort } from '../support/clients/quorate.ts'
import { compile } from '../support/compile.ts'
import { etcd, clientPort as etcdPort } from '../support/servers/etcd.ts'
import { startGoClient } from './go-client.ts'
import { Installation } from './installation.ts'
import type { Run } from './run.ts'
import { bankSystem, embeddedSystem, selfDrivenSystem, shippedCommand } from './shipped.ts'
import { type NamedWorkload, runTrials, type Target, type Targets } from './trials.ts'
import {
  logicWorkloads,
  pinnedWorkloads,
  storeWorkloads,
  systemEntries,
  type Workloads,
} from './workloads.ts'

/** Corosync's default for the number of rotations after which an idle token is held. */
const untunedTotem = { seqno_unchanged_const: 30 }

/** Measures application logic: a counter, and transfers between accounts. */
export async function measureLogic(run: Run): Promise<void> {
  const { shipped, effort, progress } = run
  const workloads = selectWorkloads(run, logicWorkloads)
  if (workloads.length === 0) return

  progress('Starting a service and etcd ...')
  const folder = join(run.folder, 'logic')
  await using quorate = await Installation.start(bankSystem(shipped), join(folder, 'quorate'))
  await using embedded = await Installation.start(embeddedSystem(shipped), join(folder, 'embedded'))
  await using etcdInstallation = await Installation.start(etcd, join(folder, 'etcd'))

  const targets: Targets = {
    client: defaultTarget(quorate),
    embedded: defaultTarget(embedded),
    etcd: await startGrpcTarget(run, etcdInstallation, etcdPort),
  }

  // The code that handles a log entry only becomes fast after thousands of entries.
  await callEach(targets, `counter 1 ${3 * effort.warmUpMs}`)
  for (const workload of workloads) await runTrials(run, targets, workload)

  progress('Checking the balances ...')
  await checkBalances(targets)
}

async function checkBalances(targets: Targets): Promise<void> {
  for (const [name, { client }] of Object.entries(targets)) {
    const wrongCount = await client.call<number>('countWrong')
    if (wrongCount !== 0) {
      throw new Error(`${wrongCount} balances of "${name}" differ from the sum of their confirmed changes`)
    }
  }
}

/** Measures the key-value stores: memory, reads, writes, locks and watches. */
export async function measureStores(run: Run): Promise<void> {
  const { shipped, folder, effort, results, progress } = run
  const workloads = selectWorkloads(run, storeWorkloads)
  if (workloads.length === 0 && !run.selects('memory_mb')) return

  progress('Starting Quorate and etcd ...')
  await using quorate = await Installation.start(shipped, join(folder, 'quorate'))
  await using embedded = await Installation.start(embeddedSystem(shipped), join(folder, 'embedded'))
  await using etcdInstallation = await Installation.start(etcd, join(folder, 'etcd'))

  progress(`Putting ${effort.keys} keys, and warming up ...`)
  const warmUpCommand = `write 1 ${3 * effort.warmUpMs}`
  const stores = { client: quorate, etcd: etcdInstallation }
  for (const [name, store] of systemEntries<Installation>(stores)) {
    await store.client.call(`putKeys ${effort.keys}`)
    results.add(name, 'memory_mb', store.readMemoryMb())
    await store.client.call(warmUpCommand)
  }
  await embedded.client.call(warmUpCommand)

  const grpc = await startGrpcTargetWithWriter(run, quorate, servicePort)
  const targets: Targets = {
    // Both of Quorate's interfaces share one installation and one background writer.
    client: { ...grpc, client: quorate.client },
    grpc,
    embedded: defaultTarget(embedded),
    etcd: await startGrpcTargetWithWriter(run, etcdInstallation, etcdPort),
  }

  for (const workload of workloads) {
    const { delayMs = 0 } = workload
    await quorate.cluster.setDelay(delayMs)
    await etcdInstallation.cluster.setDelay(delayMs)

    if (workload.systems.includes('minimal_c')) {
      await runTrialsWithFloor(run, targets, workload)
    } else {
      await runTrials(run, targets, workload)
    }
  }
}

/**
 * Measures a workload that includes the minimal programs. They run only during this workload, so that their
 * daemons take no CPU time from the others.
 */
async function runTrialsWithFloor(run: Run, stores: Targets, workload: NamedWorkload): Promise<void> {
  const { shipped, folder, effort, progress } = run

  progress('Starting the two minimal programs ...')
  const cSystem = selfDrivenSystem([compile(new URL('minimal.c', import.meta.url), folder)])
  const nodeSystem = selfDrivenSystem(shippedCommand(shipped, 'minimal.ts'))
  await using minimalC = await Installation.start(cSystem, join(folder, 'minimal-c'))
  await using minimalNode = await Installation.start(nodeSystem, join(folder, 'minimal-node'))

  const floor: Targets = { minimal_c: defaultTarget(minimalC), minimal_node: defaultTarget(minimalNode) }
  await callEach(floor, `write 1 ${6 * effort.warmUpMs}`)
  await runTrials(run, { ...stores, ...floor }, workload)
}

/** Measures what the tuning of `quorate cluster init` gains, with everything else being equal. */
export async function measureTuning(run: Run): Promise<void> {
  const { shipped, effort, progress } = run
  const workloads = selectWorkloads(run, pinnedWorkloads)
  if (workloads.length === 0) return

  progress('Starting Quorate on a tuned and on an untuned Corosync ...')
  const folder = join(run.folder, 'pinned')
  await using tuned = await Installation.start(shipped, join(folder, 'tuned'))
  await using untuned = await Installation.start(shipped, join(folder, 'untuned'), { totem: untunedTotem })

  // Untuned real-time daemons keep passing the token, and would take both cores from everything else. Pinning
  // makes any cluster on this host faster, so the tuned one gets it too.
  untuned.pinDaemons()
  tuned.pinDaemons()

  const targets: Targets = { tuned: defaultTarget(tuned), untuned: defaultTarget(untuned) }
  await callEach(targets, `write 64 ${3 * effort.warmUpMs}`)
  for (const workload of workloads) await runTrials(run, targets, workload)
}

/** Applies `--only`. */
function selectWorkloads({ selects }: Run, workloads: Workloads): NamedWorkload[] {
  return Object.entries(workloads)
    .filter(([name]) => selects(name))
    .map(([name, workload]) => ({ name, ...workload }))
}

/** Returns a target that uses the client with which the installation was started. */
function defaultTarget(installation: Installation): Target {
  return { installation, client: installation.client }
}

/** Returns a target that uses etcd's Go client. */
async function startGrpcTarget(run: Run, installation: Installation, port: number): Promise<Target> {
  return { installation, client: await startGoClient(run, installation, port) }
}

async function startGrpcTargetWithWriter(
  run: Run,
  installation: Installation,
  port: number,
): Promise<Target> {
  const target = await startGrpcTarget(run, installation, port)
  return { ...target, backgroundWriter: await startGoClient(run, installation, port) }
}

async function callEach(targets: Targets, command: string): Promise<void> {
  for (const { client } of Object.values(targets)) await client.call(command)
}
