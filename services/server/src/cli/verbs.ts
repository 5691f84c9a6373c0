// Adds the subcommands, or verbs, to a service's CLI. Without a verb, the CLI runs a node (see serve.ts).
//
// `call` and `watch` are defined here, and expose the service's own operations as plain JSON. The other verbs
// are the same for every service and live in commands/.

import { ServiceRejection } from '@quorate/client'
import { plainJson, ServiceCalls } from '@quorate/client/internal'
import { listTargets } from '../dispatch/services.ts'
import { listPrefixKinds, type Service } from '../service/define-service.ts'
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
import { addInstallCommands } from './commands/install/commands.ts'
import type { ServiceInfo, Shell } from './commands/shell.ts'

/** The exit code for a command that the state machine rejected. */
const rejectedExitCode = 3

/** The defaults of the service's nodes. */
interface VerbOptions {
  readonly port: number
  readonly group: string

  /** The port on which installed nodes connect directly to each other. */
  readonly directPort: number
}

interface OperationVerb {
  readonly name: string
  readonly description: string

  /** The operations to choose from. If there are none, the verb is hidden from the help. */
  readonly operations: readonly string[]
}

export function addVerbs(cli: Command, service: Service, options: VerbOptions, io: Io): void {
  const { port, group, directPort } = options
  const serviceInfo: ServiceInfo = {
    name: cli.name(),
    group,
    port,
    prefixKinds: listPrefixKinds(service),
    startHint: `"${cli.name()} --dev" starts three nodes for a trial`,
    loadMachine: async () => ({ machine: service.machine }),
  }
  const shell = createShell(serviceInfo, io)

  addCallVerb(cli, service, shell)
  addWatchVerb(cli, service, shell)
  operatorCommands(cli, shell)
  addInstallCommands(cli, shell, directPort, {
    machineVersion: service.machine.version,
    version: service.build,
  })

  addConventions(cli, service.build)
  cli.hook('preSubcommand', rejectNodeOptions)
}

function addCallVerb(cli: Command, service: Service, shell: Shell): void {
  const commands = listOperations(service, 'commands')
  const queries = listOperations(service, 'queries')
  const verb = addOperationVerb(cli, shell, {
    name: 'call',
    description: 'submit a command or ask a query, and print the result as JSON',
    operations: [...commands, ...queries],
  })

  verb
    .option(
      '--idempotency-key <key>',
      'apply the command only once, however often it is called with this key',
    )
    .addHelpText(
      'after',
      `\nExit codes: 0 done, 2 wrong arguments or input, ${rejectedExitCode} rejected by the service, 1 other errors.`,
    )
    .action((name, inputJson, { idempotencyKey }) =>
      printResults(verb, shell, async function* (calls) {
        const input = await readInput(inputJson, shell)
        if (commands.includes(name)) {
          yield await calls.submit(name, input, { idempotencyKey })
        } else {
          yield await calls.query(name, input)
        }
      }),
    )
}

function addWatchVerb(cli: Command, service: Service, shell: Shell): void {
  const verb = addOperationVerb(cli, shell, {
    name: 'watch',
    description: 'print the current state and then its changes, as lines of JSON',
    operations: listOperations(service, 'watches'),
  })

  const onStartOver = (): void => shell.problem('The watch starts over with the current state')
  verb.action((name, inputJson) =>
    printResults(verb, shell, async function* (calls) {
      yield* calls.watch(name, await readInput(inputJson, shell), { onStartOver })
    }),
  )
}

/** Adds a verb whose arguments are an operation's name and its input. The caller supplies the action. */
function addOperationVerb(cli: Command, shell: Shell, { name, description, operations }: OperationVerb) {
  const verb = cli
    .command(name, { hidden: operations.length === 0 })
    .description(description)
    .addArgument(new Argument('<name>').choices(operations))
    .argument('[input]', `the input as JSON, such as '{"size": 5}' or '"text"'; - is the standard input`)

  shell.addConnectionOptions(verb)
  return verb
}

function listOperations(service: Service, kind: Kind): string[] {
  const targets = service.mounts.flatMap(listTargets)
  return targets.filter(({ key }) => key.startsWith(kind)).map(({ name }) => name)
}

/**
 * Rejects node options in front of a verb, which would silently ignore them. For example,
 * `--group other uninstall` would remove the default service.
 */
function rejectNodeOptions(cli: AnyCommand, verb: AnyCommand): void {
  const misplaced = cli.options.find((option) => cli.getOptionValueSource(option.attributeName()) === 'cli')
  if (misplaced === undefined) return

  const invocation = `${cli.name()} ${verb.name()}`
  throw new UsageError(
    `${misplaced.long ?? misplaced.short} is an option for running a node. Write the options of "${invocation}" after it: see "${invocation} --help".`,
  )
}

async function readInput(argument: string | undefined, shell: Shell): Promise<unknown> {
  if (argument === undefined) return undefined

  const bytes = argument === '-' ? await shell.input() : Buffer.from(argument)
  try {
    return JSON.parse(new TextDecoder('utf-8', { fatal: true }).decode(bytes))
  } catch {
    // The input may contain a secret, so the message does not quote it.
    throw new UsageError(`The input must be JSON. A string needs double quotes, as in '"text"'.`)
  }
}

/** Connects to the nodes, and prints each result of `invoke` as a line of JSON. */
function printResults(
  verb: AnyCommand,
  shell: Shell,
  invoke: (calls: ServiceCalls) => AsyncIterable<unknown>,
): Promise<void> {
  return shell.withNodes(verb, async (nodes) => {
    const calls = new ServiceCalls(nodes, undefined, { codec: plainJson })

    try {
      for await (const result of invoke(calls)) {
        if (result !== undefined) await shell.out(JSON.stringify(result))
      }
    } catch (error) {
      if (!(error instanceof ServiceRejection)) throw error

      const { code, message } = error
      throw new CliError(rejectedExitCode, code === message ? code : `${code}: ${message}`)
    }
  })
}
