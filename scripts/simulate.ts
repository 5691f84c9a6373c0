// `npm run simulate`: runs the protocol in simulated clusters with faults. See docs/internals/fault-testing.md.

import { availableParallelism } from 'node:os'
import { createCli, main, Option, UsageError, wholeNumber } from '@quorate/server/internal/command-line'
import { simulateFile } from '@quorate/testkit/internal/simulation'
import { seededFaultNames } from '../packages/core/seeded-faults/catalogue.ts'
import { faultParser } from './parse-fault.ts'
import { replay } from './simulate/replay.ts'
import { playSeededFaults } from './simulate/seeded-faults.ts'
import { playSeeds } from './simulate/seeds.ts'

const notes = `
Each seed determines the settings that you do not give.

npm run simulate -- --machine FILE ...   plays runs of your own machine; see --machine --help`

/** Options that determine the setting of a run. */
const settings = [
  new Option('--nodes <n>', 'number of voters at the start').choices(['1', '2', '3', '5', '7'] as const),
  new Option('--standbys <n>', 'further nodes that can become voters').argParser(wholeNumber()),
  new Option('--changes <yes|no>', 'whether the voters change; not with the policy votequorum').choices([
    'yes',
    'no',
  ] as const),
  new Option('--learners <n>', 'nodes that never vote').argParser(wholeNumber()),
  new Option('--no-disks', 'replicas without disks; not with the policy votequorum'),
  new Option('--policy <policy>', 'quorum policy').choices(['majority', 'votequorum'] as const),
  new Option(
    '--operator <kind>',
    'when an operator recovers the group (asked: only if the group cannot continue otherwise; hasty: also without need)',
  ).choices(['never', 'asked', 'hasty'] as const),
  new Option('--strangers <n>', 'nodes with a wrong configuration').argParser(wholeNumber()),
  new Option('--upgrade <yes|no>', 'whether versions of the machine change under load').choices([
    'yes',
    'no',
  ] as const),
  new Option('--steps <n>', 'steps of the faulty phase').argParser(wholeNumber()),
] as const

const parseSeededFault = faultParser(seededFaultNames)
const parseYesNo = (value?: 'yes' | 'no'): boolean | undefined =>
  value === undefined ? undefined : value === 'yes'
const settingNames = settings.map((option) => option.attributeName())

// Commander infers the types of the options only if they are added one by one.
const [nodes, standbys, changes, learners, disks, policy, operator, strangers, upgrade, steps] = settings

const cli = createCli('npm run simulate --', 'Plays the protocol in simulated clusters with faults.')
  .option('--seeds <n>', 'number of runs', wholeNumber({ min: 1 }), 1000)
  .option('--from <s>', 'the first seed', wholeNumber(), 1)
  .option('--jobs <j>', 'worker processes', wholeNumber({ min: 1 }), availableParallelism())
  .addOption(
    new Option('--seed <s>', 'plays this seed alone, and shrinks the run if it fails')
      .argParser(wholeNumber())
      .conflicts(['seeds', 'from', 'jobs']),
  )
  .option('--trace', 'with --seed: prints the end of the trace')
  .addOption(nodes)
  .addOption(standbys)
  .addOption(changes)
  .addOption(learners)
  .addOption(disks)
  .addOption(policy)
  .addOption(operator)
  .addOption(strangers)
  .addOption(upgrade)
  .addOption(steps)
  .option(
    '--fault <fault>',
    'plays with this seeded fault, which breaks a rule of the protocol',
    parseSeededFault,
  )
  .option('--list-faults', 'prints the names of all seeded faults')
  .addOption(
    new Option(
      '--seeded-faults [faults...]',
      'plays with each of these faults (default: all) until a run fails because of it',
    )
      .argParser((name, names: string[] | true = []) => [
        ...(names === true ? [] : names),
        parseSeededFault(name),
      ])
      .conflicts(['fault', 'seed', 'seeds', 'from', 'trace', ...settingNames]),
  )
  .option('--json', 'prints one JSON object and nothing else (use npm run --silent)')
  .addHelpText('after', notes)
  .action(async (options) => {
    const { seed, trace = false, json = false, jobs, fault, seededFaults } = options
    if (options.listFaults) return console.log(seededFaultNames.join('\n'))
    if (seededFaults !== undefined) {
      return playSeededFaults({ faults: seededFaults === true ? [] : seededFaults, jobs, json })
    }

    if (trace && seed === undefined) {
      throw new UsageError('--trace shows one run. Name its seed: --seed X --trace.')
    }
    if (!options.disks && options.policy === 'votequorum') {
      throw new UsageError(
        'The policy votequorum needs disks. Leave --no-disks out, or use --policy majority.',
      )
    }

    const choice = {
      nodes: options.nodes === undefined ? undefined : Number(options.nodes),
      standbys: options.standbys,
      changes: parseYesNo(options.changes),
      learners: options.learners,
      steps: options.steps,
      policy: options.policy,
      operator: options.operator,
      upgrade: parseYesNo(options.upgrade),
      strangers: options.strangers,
      ...(!options.disks && { disks: false }),
    }

    if (seed !== undefined) return replay({ seed, choice, fault, trace, json })
    return playSeeds({
      seeds: options.seeds,
      from: options.from,
      jobs,
      choice,
      fault,
      replayOptions: formatReplayOptions(),
      json,
    })
  })

/** Returns the options that a command needs, besides `--seed`, to play one of the runs again. */
function formatReplayOptions(): string {
  let args = ''

  for (const option of cli.options) {
    const name = option.attributeName()
    const affectsRun = settingNames.includes(name) || name === 'fault'
    if (!affectsRun || cli.getOptionValueSource(name as never) !== 'cli') continue

    const value = cli.getOptionValue(name)
    args += typeof value === 'boolean' ? ` ${option.long}` : ` ${option.long} ${value}`
  }

  return args
}

const [first, ...others] = process.argv.slice(2)
if (first === '--machine') process.exitCode = await simulateFile(others)
else await main(cli)
