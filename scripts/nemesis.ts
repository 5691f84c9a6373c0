// `npm run nemesis`: runs replicas on real Corosync daemons under random faults, and checks what clients saw.
// Design: docs/internals/fault-testing.md.

import { spawnSync } from 'node:child_process'
import {
  createCli,
  main,
  Option,
  positiveNumber,
  UsageError,
  wholeNumber,
} from '@quorate/server/internal/command-line'
import { withInitSettings } from '@quorate/test-support/init-settings'
import { temporaryFolder } from '@quorate/test-support/temporary-folder'
import { unpackCorosync } from '@quorate/test-support/unpack-corosync'
import { clusterUnavailable, runNemesis } from '@quorate/testkit'
import { all } from '../test/nemesis/all/workload.ts'
import { startBalancer } from '../test/nemesis/balancer.ts'
import { jobs } from '../test/nemesis/jobs/workload.ts'
import { locks } from '../test/nemesis/locks/workload.ts'
import { registers } from '../test/nemesis/registers/workload.ts'
import { store } from '../test/nemesis/store/workload.ts'
import type { WorkloadKind } from '../test/nemesis/workload.ts'
import { explainEvidence, judgeEvidence, keepEvidence } from './nemesis/evidence.ts'
import { faultParser } from './parse-fault.ts'

const workloads = { registers, locks, jobs, store, all }

interface NemesisOptions {
  readonly service: keyof typeof workloads
  readonly durationMs: number
  readonly seed: number
  readonly nodes: number
  readonly storage: boolean
  readonly changesVoters: boolean
  readonly hasBalancer: boolean

  /** One of the workload's seeded faults. */
  readonly fault: string | undefined
}

interface OutputOptions {
  readonly keep?: boolean | undefined
  readonly json?: boolean | undefined
}

const notes = `
Exit code 0 means:
  registers  The history is linearizable. No confirmed command is missing, and none was applied twice.
             The replicas are equal.
  locks      No two clients held the same lock at the same time, and no lock is stuck.
  jobs       Every job ran as its policy says, and the commands of one run never overlapped.
  store      The history is linearizable, and each watch has reported exactly the changes of its keys.
  all        All of this for locks, jobs and store concurrently, and each backup is true. In a run of at least
             40 minutes, the heap of node 1 grows by less than 0.1 MB a minute after the first 30.
             Compiled code does not count.
For locks and jobs, it also means that no single fault has ended work on another host.
Otherwise the exit code is 1, and history and logs are kept. Needs Linux, but no root.`

const cli = createCli(
  'npm run nemesis --',
  'Runs replicas on real Corosync daemons under random faults, and checks what clients saw.',
)
  .option('--minutes <m>', 'how long faults occur', positiveNumber, 1)
  .option('--seed <s>', 'determines the faults; default: random', wholeNumber({ max: 2 ** 32 - 1 }))
  .option('--nodes <n>', 'number of nodes', wholeNumber({ min: 3, max: 9 }), 3)
  .option('--storage', 'replicas have disks, so all processes may be killed together')
  .addOption(
    new Option(
      '--change-voters',
      'also changes the voters of the registers at random; implies --storage',
    ).implies({ storage: true }),
  )
  .addOption(
    new Option('--service <name>', 'what runs on the nodes; only registers can run without disks')
      .choices(Object.keys(workloads) as NemesisOptions['service'][])
      .default('registers' as const),
  )
  .option('--balancer', "puts a service's clients behind one address of nginx, which knows nothing of faults")
  .option('--fault <fault>', 'adds this bug on purpose; the run should then fail sooner or later')
  .option('--list-faults', 'prints the faults that --fault accepts for this service')
  .option('--keep', 'keeps history and logs even if the run passes')
  .option('--judge <folder>', 'judges the history that an earlier run has kept (only for registers)')
  .option('--json', 'prints one JSON object on stdout, and the progress on stderr (use npm run --silent)')
  .addHelpText('after', notes)
  .action(async ({ service, minutes, nodes, storage = false, judge, listFaults, keep, json, ...options }) => {
    if (listFaults) return console.log(workloads[service].seededFaults.join('\n'))

    if (json) console.log = console.error // Only the JSON object goes to stdout.
    if (judge !== undefined) return recheckHistory(judge, { json })

    const changesVoters = options.changeVoters === true
    if (service !== 'registers' && changesVoters) {
      throw new UsageError('--change-voters works only with registers.')
    }
    if (service !== 'registers' && storage) {
      throw new UsageError(`Leave --storage out: the service ${service} always has disks.`)
    }

    const hasBalancer = options.balancer === true
    if (service === 'registers' && hasBalancer) {
      throw new UsageError('--balancer needs a --service with clients, such as locks.')
    }

    const seed = options.seed ?? Math.floor(Math.random() * 2 ** 31)
    const parseFault = faultParser<string>(workloads[service].seededFaults)
    const fault = options.fault === undefined ? undefined : parseFault(options.fault)
    const durationMs = minutes * 60_000
    const run = { service, durationMs, seed, nodes, storage, changesVoters, hasBalancer, fault }

    await checkPrerequisites(run)
    exitOnSignals()
    await runAndReport(run, { keep, json })
  })

async function checkPrerequisites({ hasBalancer }: NemesisOptions): Promise<void> {
  await unpackCorosync()
  if (hasBalancer && spawnSync('nginx', ['-v']).error) {
    throw new Error('--balancer needs nginx. On Debian: apt-get install nginx-light')
  }

  const reason = clusterUnavailable()
  if (reason !== null) throw new Error(`The nemesis runs on a cluster of real daemons. ${reason}`)
}

/** The handlers need not stop the cluster, because the kernel kills its processes when this process exits. */
function exitOnSignals(): void {
  for (const [signal, code] of Object.entries({ SIGINT: 130, SIGTERM: 143 })) {
    process.on(signal, () => {
      console.error(`${signal}: stopping the cluster.`)
      process.exit(code)
    })
  }
}

async function runAndReport(options: NemesisOptions, { keep, json }: OutputOptions): Promise<void> {
  const { service, seed, nodes, storage, changesVoters, hasBalancer, durationMs, fault } = options
  console.log(describeRun(options))

  const kind: WorkloadKind = workloads[service]
  const setting = {
    seed,
    durationMs,
    folder: temporaryFolder('nemesis'),
    hasStorage: storage,
    changesVoters,
    seededFault: fault,
  }

  const report = await runNemesis({
    cluster: withInitSettings({ ...kind.cluster, nodes }),
    durationMs,
    log: console.log,
    createWorkload: (cluster, journal) => {
      const balancer = hasBalancer ? startBalancer(cluster, journal, setting.folder) : null
      return kind.create({ ...setting, cluster, journal, balancer })
    },
  })

  if (json) process.stdout.write(`${JSON.stringify(report.result)}\n`)
  console.log(`\n${report.summary}`)

  const passed = report.result.verdict === 'ok'
  if (keep || kind.keepsEvidence || !passed) console.log(`\n${explainEvidence(keepEvidence(report))}`)
  if (passed) return

  process.exitCode = 1
  console.log(`To repeat the same faults: ${formatCommand(options)}`)
}

function describeRun({ service, seed, nodes, storage, hasBalancer, durationMs }: NemesisOptions): string {
  let workload: string = service
  if (service === 'registers') workload += storage ? ' with storage' : ' without storage'
  if (hasBalancer) workload += ' behind a balancer'

  return `Seed ${seed}, ${nodes} nodes, ${workload}, ${durationMs / 60_000} min.`
}

/** Returns the command that repeats a run. */
function formatCommand(options: NemesisOptions): string {
  const { service, durationMs, seed, nodes, storage, changesVoters, hasBalancer, fault } = options

  const words = [`npm run nemesis -- --minutes ${durationMs / 60_000} --seed ${seed} --nodes ${nodes}`]
  if (service !== 'registers') words.push(`--service ${service}`)
  if (storage) words.push(changesVoters ? '--change-voters' : '--storage')
  if (hasBalancer) words.push('--balancer')
  if (fault !== undefined) words.push(`--fault ${fault}`)

  return words.join(' ')
}

function recheckHistory(folder: string, { json }: OutputOptions): void {
  const violations = judgeEvidence(folder)
  const verdict = violations.length > 0 ? 'violation' : 'ok'

  if (json) process.stdout.write(`${JSON.stringify({ verdict, violations })}\n`)
  console.log([...violations, `Verdict         ${verdict}`].join('\n'))
  if (verdict !== 'ok') process.exitCode = 1
}

await main(cli)
