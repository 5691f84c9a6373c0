// The CLI `quorate-simulate`. It does without the server's helpers for command lines, because a bare
// replica's project lacks them.

import { existsSync } from 'node:fs'
import inspector from 'node:inspector'
import { availableParallelism } from 'node:os'
import { Command, CommanderError, InvalidArgumentError, Option } from '@commander-js/extra-typings'
import { describeNeverRan } from '../coverage.ts'
import type { ReplicaEventKind } from '../replicas/census.ts'
import type { WorldEventKind } from '../world/statistics.ts'
import { UsageError } from './play-seed.ts'
import { defaultShrinkMs, playSeeds } from './run-simulation.ts'

const progressMs = 5000

const notes = `
FILE is a .js, .mjs, .ts or .mts file whose default export plays the seeds that it receives:

  import { simulate } from '@quorate/testkit'
  export default (seeds) => simulate(machine, { ...seeds, client, invariant })

For a whole service with its clients, it calls simulateService of @quorate/testkit/service instead.

Exit code 0: all runs passed.
1: a run has failed. The output names its seed, and the shortest failing run that was found.
2: the arguments are wrong.`

interface SimulateArguments {
  readonly file: string
  readonly seeds: number
  readonly from: number
  readonly jobs: number
  readonly verbose: boolean
  /** In seconds. */
  readonly shrink: number
  readonly trace: boolean
  readonly isDebugged: boolean
}

const seeHelp = 'See quorate-simulate --help.'

const atLeast =
  (min: number) =>
  (text: string): number => {
    if (/^\d{1,15}$/.test(text) && Number(text) >= min) return Number(text)
    throw new InvalidArgumentError(`It must be a whole number of at least ${min}.`)
  }

/** Returns the exit code. */
export async function run(args: readonly string[]): Promise<number> {
  let exitCode = 0
  const cli = new Command('quorate-simulate')
    .description('Plays simulated runs of your machine or service, on all cores, until one fails.')
    .helpOption('-h, --help', 'show this text')
    .showHelpAfterError(seeHelp)
    .exitOverride()
    .argument('<file>', 'module that simulates the machine')
    .option('--seeds <n>', 'number of runs', atLeast(1), 1000)
    .option('--from <s>', 'the first seed', atLeast(0), 1)
    .option('--jobs <j>', 'worker processes', atLeast(1), availableParallelism())
    .addOption(
      new Option('--seed <s>', 'plays this seed alone')
        .argParser(atLeast(0))
        .conflicts(['seeds', 'from', 'jobs']),
    )
    .option('--inspect', 'with --seed: waits for a debugger, and then plays the seed once, in this process')
    .option(
      '--shrink <seconds>',
      'time in which a failed run of a service is shrunk',
      atLeast(0),
      defaultShrinkMs / 1000,
    )
    .option('--trace', 'prints all entries, faults and warnings of a failed run of a service', false)
    .option('--verbose', 'counts all events, including those of the protocol', false)
    .addHelpText('after', notes)
    .action(async (file, { seed, inspect, ...options }) => {
      if (!existsSync(file)) throw new UsageError(`${file} does not exist.`)
      const one = seed === undefined ? {} : { seeds: 1, from: seed, jobs: 1 }
      if (inspect && seed === undefined) throw new UsageError('--inspect needs --seed.')
      if (inspect && inspector.url() === undefined) inspector.open(undefined, undefined, true)
      // This also covers `node --inspect`, and editors that attach automatically.
      const isDebugged = seed !== undefined && inspector.url() !== undefined
      exitCode = await play({ file, ...options, ...one, isDebugged })
    })
  try {
    await cli.parseAsync(args, { from: 'user' })
    return exitCode
  } catch (error) {
    // commander has already printed its own errors.
    if (error instanceof CommanderError) return error.exitCode === 0 ? 0 : 2
    console.error(`${(error as Error).message}${error instanceof UsageError ? `\n${seeHelp}` : ''}`)
    return error instanceof UsageError ? 2 : 1
  }
}

async function play({
  file,
  seeds,
  from,
  jobs,
  verbose,
  shrink,
  trace,
  isDebugged,
}: SimulateArguments): Promise<number> {
  const beganAt = performance.now()
  let runs = 0
  const progress = (): string => {
    const speed = (1000 * runs) / (performance.now() - beganAt)
    return `${runs} of ${seeds} seeds, ${speed.toFixed(1)} a second`
  }
  const timer = isDebugged ? undefined : setInterval(() => console.error(progress()), progressMs)
  // Shrinking would hit each breakpoint again and again.
  const options = {
    seeds,
    seed: from,
    jobs,
    shrinkMs: isDebugged ? 0 : 1000 * shrink,
    hasTrace: trace,
    isInProcess: isDebugged,
  }
  const { total, failures } = await playSeeds(file, options, (count) => {
    runs = count
  }).finally(() => clearInterval(timer))
  // Only `simulate` counts the events of the overview.
  const seen =
    verbose || !('write confirmed' in total.events) ? details(total.events) : overview(total.events)
  const commands = Object.entries(total.commands).map(
    ([name, { submitted, succeeded }]) =>
      `${String(succeeded).padStart(12)}  of ${submitted} calls of ${name} have succeeded`,
  )
  const end = failures.length > 0 ? 'and a failure' : 'all well'
  console.log(
    [
      ...seen,
      ...commands,
      ...(failures.length > 0 ? failures : describeNeverRan(total.neverRan)),
      `${progress()}, ${total.steps} steps, ${end}`,
    ].join('\n'),
  )
  return failures.length > 0 ? 1 : 0
}

const subjects: Readonly<
  Record<string, Readonly<Partial<Record<ReplicaEventKind | WorldEventKind, string>>>>
> = {
  Commands: {
    'write confirmed': 'completed',
    'command rejected': 'of them rejected',
    'outcome unknown': 'without a known outcome',
  },
  Reads: { 'read confirmed': 'completed' },
  Timers: { 'timer fired inside the machine': 'log entries at which timers fired' },
  Faults: {
    'process crashed': 'processes crashed',
    'process hung': 'hung',
    'daemon died': 'daemons died',
    'power lost': 'nodes lost power',
    'disk lost': 'disks lost',
    'connectivity changed': 'new or changed network partitions',
  },
}

/** Returns a few lines that say what the clients did, and which faults occurred. */
function overview(events: Readonly<Record<string, number>>): string[] {
  return Object.entries(subjects).map(([subject, kinds]) => {
    const counts = Object.entries(kinds).map(([kind, words]) => `${events[kind] ?? 0} ${words}`)
    return `${subject.padEnd(9)} ${counts.join(', ')}`
  })
}

/** Returns a line for each kind of event that occurred, including those of the protocol. */
function details(events: Readonly<Record<string, number>>): string[] {
  const occurred = Object.entries(events)
    .filter(([, times]) => times > 0)
    .sort()
  return occurred.map(([kind, times]) => `${String(times).padStart(12)}  ${kind}`)
}
