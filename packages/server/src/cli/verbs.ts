// The verbs of a service's CLI. `call` and `watch` read and write plain JSON.

import { ServiceError, ServiceRejection } from '@quorate/client'
import { Nodes, plainJson, ServiceCalls } from '@quorate/client/base'
import { listTargets } from '../dispatch/services.ts'
import type { Service } from '../service/define-service.ts'
import { listPrefixKinds } from '../service/define-service.ts'
import type { Kind } from '../service/operation.ts'
import {
  type AnyCommand,
  Argument,
  CliError,
  type Command,
  closedPipeCode,
  formatFor,
  openStdout,
  print,
  UsageError,
} from './command-line/index.ts'
import {
  addNodeOptions,
  explainUnauthorized,
  explainUnavailable,
  findOwnNode,
  readNodeOptions,
} from './command-line/nodes.ts'
import { accessCommands, addConventions, type Shell, statusCommand } from './commands/index.ts'

/** Exit code if the machine has rejected a command. */
const rejected = 3

interface VerbOptions {
  /** The defaults of the CLI's node. */
  readonly port: number
  readonly group: string
}

export function addVerbs(cli: Command, service: Service, { port, group }: VerbOptions): void {
  const addConnectionOptions = (command: AnyCommand): void =>
    addNodeOptions(command, findOwnNode(group, port))
  const targets = service.mounts.flatMap(listTargets)
  const names = (kind: Kind): string[] =>
    targets.filter(({ key }) => key.startsWith(kind)).map(({ name }) => name)
  const addVerb = (verb: string, description: string, choices: readonly string[]) => {
    const command = cli
      .command(verb, { hidden: choices.length === 0 })
      .description(description)
      .addArgument(new Argument('<name>').choices(choices))
      .argument('[input]', `the input as JSON, such as '{"size": 5}' or '"text"'`)
    addConnectionOptions(command)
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
      printEach(command, async function* (calls) {
        const given = parseInput(input)
        const isCommand = names('commands').includes(name)
        yield await (isCommand ? calls.submit(name, given, { idempotencyKey }) : calls.query(name, given))
      }),
    )
  const onStartOver = (): void => void print(process.stderr, 'Changes were missed. The watch starts over\n')
  addVerb('watch', 'print the current state and then each change, as lines of JSON', names('watches')).action(
    (name, input, _, command) =>
      printEach(command, (calls) => calls.watch(name, parseInput(input), { onStartOver })),
  )
  const shell: Shell = {
    prefixKinds: listPrefixKinds(service),
    addConnectionOptions,
    withNodes,
    out: printLine,
    problem: (line) => void print(process.stderr, `${line}\n`),
  }
  statusCommand(cli, shell)
  accessCommands(cli, shell)
  addConventions(cli, service.build)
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

/** Resolves only when the line is written, so that a failure sets the exit code. */
function printLine(line: string): Promise<void> {
  const stdout = openStdout()
  return new Promise((resolve, reject) => {
    stdout.once('error', reject).write(formatFor(stdout, `${line}\n`), (error) => {
      if (error) return reject(error)
      stdout.off('error', reject)
      resolve()
    })
  })
}

function printEach(
  command: AnyCommand,
  results: (calls: ServiceCalls) => AsyncIterable<unknown>,
): Promise<void> {
  return withNodes(command, async (nodes) => {
    for await (const result of results(new ServiceCalls(nodes, undefined, { codec: plainJson })))
      if (result !== undefined) await printLine(JSON.stringify(result))
  })
}

async function withNodes(command: AnyCommand, use: (nodes: Nodes) => Promise<void>): Promise<void> {
  const { urls, ...options } = readNodeOptions(command)
  const nodes = new Nodes(urls, { ...options, onWait: (line) => void print(process.stderr, `${line}\n`) })
  try {
    await use(nodes)
  } catch (error) {
    throw (error as NodeJS.ErrnoException).code === 'EPIPE' ? new CliError(closedPipeCode) : explain(error)
  } finally {
    nodes.close()
  }
}

function explain(error: unknown): unknown {
  if (!(error instanceof ServiceError)) return error
  const { code, message } = error
  if (error instanceof ServiceRejection)
    return new CliError(rejected, code === message ? code : `${code}: ${message}`)
  if (code === 'bad-request') return new UsageError(message)
  if (code === 'unauthorized') return new Error(explainUnauthorized(message))
  return code === 'unavailable' ? new Error(explainUnavailable(error)) : error
}
