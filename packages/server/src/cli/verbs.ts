// The verbs of a service's CLI. `call` and `watch` read and write plain JSON.

import { ServiceRejection } from '@quorate/client'
import { plainJson, ServiceCalls } from '@quorate/client/internal'
import { listTargets } from '../dispatch/services.ts'
import type { Service } from '../service/define-service.ts'
import { listPrefixKinds } from '../service/define-service.ts'
import type { Kind } from '../service/operation.ts'
import {
  type AnyCommand,
  Argument,
  CliError,
  type Command,
  type Io,
  UsageError,
} from './command-line/index.ts'
import { addConventions, createShell, operatorCommands } from './commands/index.ts'
import { installCommands } from './commands/install/commands.ts'
import type { Shell } from './commands/shell.ts'

/** Exit code if the machine has rejected a command. */
const rejected = 3

interface VerbOptions {
  /** The defaults of the CLI's node. */
  readonly port: number
  readonly group: string
  /** Port of the direct channel of an installed node. */
  readonly directPort: number
}

export function addVerbs(cli: Command, service: Service, options: VerbOptions, io: Io): void {
  const { port, group, directPort } = options
  const info = {
    name: cli.name(),
    group,
    port,
    prefixKinds: listPrefixKinds(service),
    startHint: `"${cli.name()} --dev" starts three nodes for a trial`,
    loadMachine: async () => ({ machine: service.machine }),
  }
  const shell = createShell(info, io)
  const targets = service.mounts.flatMap(listTargets)
  const names = (kind: Kind): string[] =>
    targets.filter(({ key }) => key.startsWith(kind)).map(({ name }) => name)
  const addVerb = (verb: string, description: string, choices: readonly string[]) => {
    const command = cli
      .command(verb, { hidden: choices.length === 0 })
      .description(description)
      .addArgument(new Argument('<name>').choices(choices))
      .argument('[input]', `the input as JSON, such as '{"size": 5}' or '"text"'`)
    shell.addConnectionOptions(command)
    return command
  }
  addVerb('call', 'submit a command or ask a query, and print the result as JSON', [
    ...names('commands'),
    ...names('queries'),
  ])
    .option(
      '--idempotency-key <key>',
      'apply the command only once, however often it is called with this key',
    )
    .addHelpText(
      'after',
      `\nExit codes: 0 done, 2 wrong arguments or input, ${rejected} rejected by the service, 1 other errors.`,
    )
    .action((name, input, { idempotencyKey }, command) =>
      printEach(command, shell, async function* (calls) {
        const given = parseInput(input)
        const isCommand = names('commands').includes(name)
        yield await (isCommand ? calls.submit(name, given, { idempotencyKey }) : calls.query(name, given))
      }),
    )
  const onStartOver = (): void => io.problem('The watch starts over with the current state')
  addVerb('watch', 'print the current state and then its changes, as lines of JSON', names('watches')).action(
    (name, input, _, command) =>
      printEach(command, shell, (calls) => calls.watch(name, parseInput(input), { onStartOver })),
  )
  operatorCommands(cli, shell)
  installCommands(cli, shell, directPort, { machineVersion: service.machine.version, version: service.build })
  addConventions(cli, service.build)
  cli.hook('preSubcommand', rejectNodeOptions)
}

/** A verb would ignore these options. So `--group other uninstall` would remove the default service. */
function rejectNodeOptions(cli: AnyCommand, verb: AnyCommand): void {
  const given = cli.options.find((option) => cli.getOptionValueSource(option.attributeName()) === 'cli')
  if (given === undefined) return
  const command = `${cli.name()} ${verb.name()}`
  throw new UsageError(
    `${given.long ?? given.short} is an option for running a node. Write the options of "${command}" after it: see "${command} --help".`,
  )
}

function parseInput(text: string | undefined): unknown {
  try {
    return text === undefined ? undefined : JSON.parse(text)
  } catch {
    throw new UsageError(
      `The input must be JSON (got ${text}). A string needs double quotes, as in '"text"'.`,
    )
  }
}

function printEach(
  command: AnyCommand,
  shell: Shell,
  results: (calls: ServiceCalls) => AsyncIterable<unknown>,
): Promise<void> {
  return shell.withNodes(command, async (nodes) => {
    try {
      for await (const result of results(new ServiceCalls(nodes, undefined, { codec: plainJson }))) {
        if (result !== undefined) await shell.out(JSON.stringify(result))
      }
    } catch (error) {
      if (!(error instanceof ServiceRejection)) throw error
      const { code, message } = error
      throw new CliError(rejected, code === message ? code : `${code}: ${message}`)
    }
  })
}
