// The command line of all Quorate CLIs: commander, with one style of help, errors and exit codes.
// https://github.com/tj/commander.js

import { isUtf8 } from 'node:buffer'
import { existsSync, readFileSync } from 'node:fs'
import { constants } from 'node:os'
import { types } from 'node:util'
import { Command, CommanderError, InvalidArgumentError, type Option } from '@commander-js/extra-typings'
import type { Io } from './io.ts'
import { print } from './text.ts'

export { Argument, type Command, InvalidArgumentError, Option } from '@commander-js/extra-typings'
export { type Io, openProcessIo, sameSignalMs } from './io.ts'
export { quote } from './shell-words.ts'
export { plain, print, table } from './text.ts'

export type AnyCommand = Command<unknown[], Record<string, unknown>>

/**
 * A failure with its own exit code. `runCli` prints the message, unless it is empty, and returns the code.
 */
export class CliError extends Error {
  readonly exitCode: number

  constructor(exitCode: number, message = '') {
    super(message)
    this.exitCode = exitCode
  }
}

/** A mistake in the arguments that only the action can find. `runCli` reports it and returns 2. */
export class UsageError extends CliError {
  constructor(message: string) {
    super(2, message)
  }
}

/**
 * A CLI with `--help`. Add arguments, options and commands, and then call {@link runCli}.
 *
 * @param name the command that starts the CLI, for the help and the errors
 */
export function createCli(name: string, description: string): Command {
  return new Command(name)
    .description(description)
    .helpOption('-h, --help', 'show this text')
    .enablePositionalOptions() // Options after the name of a command belong to that command.
    .exitOverride()
}

/** Receives what a CLI prints. Each message ends with a line feed. */
export interface CliOutput {
  out(text: string): void
  err(text: string): void
}

const standardOutput: CliOutput = {
  out: (text) => print(process.stdout, text),
  err: (text) => print(process.stderr, text),
}

/** Runs a CLI with the arguments of this process. Sets the exit code if the CLI fails. */
export async function main(cli: AnyCommand): Promise<void> {
  const code = await runCli(cli, process.argv.slice(2))
  if (code !== 0) process.exitCode = code
}

/** Like `runCli`, for commands that use `io`. Returns 128 + N if signal N has interrupted the command. */
export async function runWithIo(cli: AnyCommand, args: readonly string[], io: Io): Promise<number> {
  try {
    // `serve` ignores `io.signal`. If a signal arrived while `serve` was being loaded, the node must not
    // start.
    io.signal.throwIfAborted()
    return await runCli(cli, args, {
      // Ignore errors: `io` reports output that cannot be written.
      out: (text) => void io.out(text.trimEnd()).catch(() => undefined),
      err: (text) => io.problem(text.trimEnd()),
    })
  } catch (error) {
    if (!io.signal.aborted || error !== io.signal.reason) throw error
    return 128 + constants.signals[io.signal.reason as NodeJS.Signals]
  }
}

/**
 * If a block with `using` throws and its cleanup fails too, a `SuppressedError` hides the cause. Returns that
 * cause.
 */
export const findFirstError = (error: unknown): unknown =>
  error instanceof Error && 'suppressed' in error ? findFirstError(error.suppressed) : error

/**
 * Returns the exit code: 0 for success, 2 for wrong arguments, 1 for other errors, or that of a `CliError`.
 */
export async function runCli(
  cli: AnyCommand,
  args: readonly string[],
  { out, err }: CliOutput = standardOutput,
): Promise<number> {
  for (const each of commandsOf(cli)) {
    each
      .configureOutput({ writeOut: out, writeErr: err })
      .showHelpAfterError(seeHelp(each))
      .helpCommand(false)
  }
  let running = cli
  cli.hook('preAction', (_, command) => {
    running = command
    handleDashes(command, args)
    rejectEmpty(command)
    rejectOtherEncodings(args)
  })
  try {
    await cli.parseAsync([...args], { from: 'user' })
    return 0
  } catch (thrown) {
    const error = findFirstError(thrown)
    if (error instanceof CommanderError) return error.exitCode === 0 ? 0 : 2 // commander has printed it.
    // Under jest, the errors of Node.js are not instances of `Error`.
    if (!(error instanceof Error || types.isNativeError(error))) throw error
    if (error.message !== '') err(`${error.message}\n`)
    if (error instanceof UsageError) err(`${seeHelp(running)}\n`)
    return error instanceof CliError ? error.exitCode : 1
  }
}

/**
 * Rejects an empty option or required argument. It would stand for the current folder, or for everything. In
 * a list that follows another argument, only the first word is required.
 */
function rejectEmpty(command: AnyCommand): void {
  const fail = (name: string): never => {
    throw new UsageError(`${name} is empty. Is a shell variable unset?`)
  }
  for (const [place, argument] of command.registeredArguments.entries()) {
    const [first = ''] = [command.processedArgs[place]].flat()
    if (argument.required && first === '' && !(argument.variadic && place === 0)) fail(`<${argument.name()}>`)
  }
  for (const option of command.options) {
    const name = option.attributeName()
    const values = [command.getOptionValue(name)].flat()
    if (command.getOptionValueSource(name) === 'cli' && values.includes('')) fail(`${option.long}`)
  }
}

/**
 * Rejects an argument that is not UTF-8. Node.js has replaced its bytes by U+FFFD, so it would name something
 * else.
 */
function rejectOtherEncodings(args: readonly string[]): void {
  const changed = args.find((arg) => arg.includes('\ufffd'))
  const given = '/proc/self/cmdline'
  if (changed !== undefined && existsSync(given) && !isUtf8(readFileSync(given))) {
    throw new UsageError(`The argument '${changed}' must be UTF-8 text. Convert it, for example with iconv.`)
  }
}

/**
 * Rejects `job add -- pg_dump -f FILE`, which lacks the job's name. Commander would use `pg_dump` as the
 * name. Removes the second `--` from `job add -- -x -- COMMAND`, which adds a job named `-x`. Commander would
 * treat this `--` as the first word of COMMAND.
 */
function handleDashes(
  { args: given, registeredArguments, processedArgs }: AnyCommand,
  args: readonly string[],
): void {
  const [first, second] = registeredArguments
  if (!second?.variadic) return
  const dashes = args.indexOf('--')
  const areAllAfterDashes = dashes !== -1 && args.length - dashes - 1 === given.length
  if (given[1] === '--') (processedArgs[1] as string[]).shift()
  else if (areAllAfterDashes) throw new UsageError(`Write the ${first?.description} before --`)
}

const commandsOf = (cli: AnyCommand): AnyCommand[] => [cli, ...cli.commands.flatMap(commandsOf)]

const seeHelp = (command: AnyCommand): string => `See ${fullName(command)} --help.`

const fullName = (command: AnyCommand): string =>
  command.parent === null ? command.name() : `${fullName(command.parent)} ${command.name()}`

/**
 * Lets an environment variable stand in for an option: `QUORATE_TLS_CERT` for `--tls-cert`. The command line
 * takes precedence. An empty variable counts as not set. An option that takes no value, such as `--insecure`,
 * is only set by `true` or `1`.
 *
 * @param option must not have been added to a command yet
 */
export function readEnvironment<T extends Pick<Option, 'name' | 'isBoolean'> & { env(name: string): T }>(
  option: T,
): T {
  const name = `QUORATE_${option.name().replaceAll('-', '_').toUpperCase()}`
  const value = process.env[name]
  if (value === '' || (option.isBoolean() && !/^(true|1)$/i.test(value ?? ''))) delete process.env[name]
  return option.env(name)
}

/** Returns a parser for an option whose value is a whole number from `min` to `max`. */
export function wholeNumber({
  min = 0,
  max = Number.MAX_SAFE_INTEGER,
}: {
  readonly min?: number
  readonly max?: number
} = {}): (text: string) => number {
  return (text) => {
    const value = Number(text)
    if (/^\d+$/.test(text) && value >= min && value <= max) return value
    const range = max === Number.MAX_SAFE_INTEGER ? `of at least ${min}` : `from ${min} to ${max}`
    throw new InvalidArgumentError(`It must be a whole number ${range}.`)
  }
}

/** Parses a list of node ids, such as `1,2,3`. */
export const nodeids = (text: string): number[] => text.split(',').map(wholeNumber({ min: 1 }))

export function positiveNumber(text: string): number {
  if (/^\d+(\.\d+)?$/.test(text) && Number(text) > 0) return Number(text)
  throw new InvalidArgumentError('It must be a number above 0.')
}
