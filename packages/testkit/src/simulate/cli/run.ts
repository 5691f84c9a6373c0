// The `quorate-simulate` CLI. It avoids the server's command-line helpers, because a project that only embeds
// a replica does not have the server package installed.

import { existsSync } from 'node:fs'
import inspector from 'node:inspector'
import { availableParallelism } from 'node:os'
import { Command, CommanderError, InvalidArgumentError, Option } from '@commander-js/extra-typings'
import { describeNeverRan } from '../coverage.ts'
import { UsageError } from './play-seed.ts'
import { defaultShrinkMs, playSeeds } from './run-simulation.ts'
import { formatAllEvents, formatCommands, formatOverview } from './summary.ts'

const exitCodes = { success: 0, failure: 1, usage: 2 }
const defaultSeedCount = 1000
const progressIntervalMs = 5000

const helpHint = 'See quorate-simulate --help.'
const helpFooter = `
FILE is a .js, .mjs, .ts or .mts file whose default export plays the seeds that it receives:

  import { simulate } from '@quorate/testkit'
  export default (seeds) => simulate(machine, { ...seeds, client, invariant })

For a whole service with its clients, it calls simulateService of @quorate/testkit/service instead.

Exit code 0: all runs passed.
1: a run has failed. The output names its seed, and the shortest failing run that was found.
2: the arguments are wrong.`

interface Flags {
  readonly seeds: number
  readonly from: number
  readonly jobs: number
  readonly seed?: number | undefined
  readonly inspect?: boolean | undefined

  /** In seconds. */
  readonly shrink: number

  readonly trace: boolean
  readonly verbose: boolean
}

/** Runs the CLI and returns its exit code. */
export async function run(args: readonly string[]): Promise<number> {
  let exitCode = exitCodes.success
  const command = defineCommand().action(async (file, flags) => {
    exitCode = await execute(file, flags)
  })

  try {
    await command.parseAsync(args, { from: 'user' })
    return exitCode
  } catch (error) {
    return reportError(error)
  }
}

function defineCommand() {
  const seedOption = new Option('--seed <s>', 'plays this seed alone')
    .argParser(integerAtLeast(0))
    .conflicts(['seeds', 'from', 'jobs'])

  return new Command('quorate-simulate')
    .description('Plays simulated runs of your machine or service, on all cores, until one fails.')
    .helpOption('-h, --help', 'show this text')
    .showHelpAfterError(helpHint)
    .exitOverride()
    .argument('<file>', 'module that simulates the machine')
    .option('--seeds <n>', 'number of runs', integerAtLeast(1), defaultSeedCount)
    .option('--from <s>', 'the first seed', integerAtLeast(0), 1)
    .option('--jobs <j>', 'worker processes', integerAtLeast(1), availableParallelism())
    .addOption(seedOption)
    .option('--inspect', 'with --seed: waits for a debugger, and then plays the seed once, in this process')
    .option(
      '--shrink <seconds>',
      'time in which a failed run of a service is shrunk',
      integerAtLeast(0),
      defaultShrinkMs / 1000,
    )
    .option('--trace', 'prints all entries, faults and warnings of a failed run of a service', false)
    .option('--verbose', 'counts all events, including those of the protocol', false)
    .addHelpText('after', helpFooter)
}

function integerAtLeast(min: number): (argument: string) => number {
  return (argument) => {
    // A number with up to 15 digits is always a safe integer.
    if (/^\d{1,15}$/.test(argument) && Number(argument) >= min) return Number(argument)
    throw new InvalidArgumentError(`It must be a whole number of at least ${min}.`)
  }
}

/** Prints an error and returns the matching exit code. */
function reportError(error: unknown): number {
  // Commander prints its own errors. It also throws after showing the help, with an exit code of 0.
  if (error instanceof CommanderError) return error.exitCode === 0 ? exitCodes.success : exitCodes.usage

  if (error instanceof UsageError) {
    console.error(`${error.message}\n${helpHint}`)
    return exitCodes.usage
  }

  console.error((error as Error).message)
  return exitCodes.failure
}

function execute(file: string, flags: Flags): Promise<number> {
  const { seed, inspect } = flags
  if (!existsSync(file)) throw new UsageError(`${file} does not exist.`)
  if (inspect && seed === undefined) throw new UsageError('--inspect needs --seed.')

  if (seed === undefined) return playAndReport(file, flags)

  if (inspect && !isInspectorOpen()) {
    const waitForDebugger = true
    inspector.open(undefined, undefined, waitForDebugger)
  }
  return playAndReport(file, { ...flags, seeds: 1, from: seed, jobs: 1 })
}

/** Besides our own flag, this covers `node --inspect` and editors that attach automatically. */
function isInspectorOpen(): boolean {
  return inspector.url() !== undefined
}

async function playAndReport(file: string, flags: Flags): Promise<number> {
  const isDebugging = flags.seed !== undefined && isInspectorOpen()
  const options = {
    seeds: flags.seeds,
    seed: flags.from,
    jobs: flags.jobs,
    // Shrinking would hit every breakpoint over and over.
    shrinkMs: isDebugging ? 0 : 1000 * flags.shrink,
    hasTrace: flags.trace,
    isInProcess: isDebugging,
  }

  const meter = new ProgressMeter(flags.seeds)
  const timer = isDebugging ? undefined : setInterval(() => console.error(meter.format()), progressIntervalMs)
  const playing = playSeeds(file, options, (seedsPlayed) => meter.update(seedsPlayed))
  const { total, failures } = await playing.finally(() => clearInterval(timer))

  const events = flags.verbose ? formatAllEvents(total.events) : formatOverview(total.events)
  const counts = [...events, ...formatCommands(total.commands)]
  const status = `${meter.format()}, ${total.steps} steps`

  if (failures.length > 0) {
    console.log([...counts, ...failures, `${status}, and a failure`].join('\n'))
    return exitCodes.failure
  }

  console.log([...counts, ...describeNeverRan(total.neverRan), `${status}, all well`].join('\n'))
  return exitCodes.success
}

class ProgressMeter {
  readonly #startMs = performance.now()
  readonly #seedCount: number
  #seedsPlayed = 0

  constructor(seedCount: number) {
    this.#seedCount = seedCount
  }

  update(seedsPlayed: number): void {
    this.#seedsPlayed = seedsPlayed
  }

  format(): string {
    const seedsPerSecond = (1000 * this.#seedsPlayed) / (performance.now() - this.#startMs)
    return `${this.#seedsPlayed} of ${this.#seedCount} seeds, ${seedsPerSecond.toFixed(1)} a second`
  }
}
