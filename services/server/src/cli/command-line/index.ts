// The foundation of every Quorate CLI. It wraps commander (https://github.com/tj/commander.js) so that help,
// error messages and exit codes are consistent, and adds a few argument checks and value parsers.

import { isUtf8 } from 'node:buffer'
import { existsSync, readFileSync } from 'node:fs'
import { Command, CommanderError, InvalidArgumentError, type Option } from '@commander-js/extra-typings'
import { isSuppressedError, reasonOf } from '@quorate/util'
import { exitCodeForSignal, exitCodes } from './exit-codes.ts'
import type { Io } from './io.ts'
import { rewriteParserError } from './parser-errors.ts'
import { print } from './text.ts'

export { Argument, type Command, InvalidArgumentError, Option } from '@commander-js/extra-typings'
export { type Io, openProcessIo, sameSignalMs } from './io.ts'
export { quote } from './shell-words.ts'
export { plain, print, table } from './text.ts'

export type AnyCommand = Command<unknown[], Record<string, unknown>>

/** A failure with its own exit code. `runCli` prints the message, if any, and returns the code. */
export class CliError extends Error {
  readonly exitCode: number

  constructor(exitCode: number, message = '') {
    super(message)
    this.exitCode = exitCode
  }
}

/** A mistake in the arguments that commander cannot detect. `runCli` adds a pointer to `--help`. */
export class UsageError extends CliError {
  constructor(message: string) {
    super(exitCodes.usage, message)
  }
}

/**
 * Creates an empty CLI with `--help`. Add arguments, options and commands to it, then call {@link runCli}.
 *
 * @param name the command that starts the CLI, as shown in help and error messages
 */
export function createCli(name: string, description: string): Command {
  return new Command(name)
    .description(description)
    .helpOption('-h, --help', 'show this text')
    .enablePositionalOptions() // Options after the name of a command belong to that command.
    .exitOverride()
}

/** Receives a CLI's output. Every message ends with a newline. */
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
  if (code !== exitCodes.success) process.exitCode = code
}

/** Like `runCli`, for commands that use `io`. Returns 128 + N if signal N interrupted the command. */
export async function runWithIo(cli: AnyCommand, args: readonly string[], io: Io): Promise<number> {
  try {
    // `serve` ignores `io.signal`, but must not start a node if a signal arrived while it was loading.
    io.signal.throwIfAborted()

    return await runCli(cli, args, {
      // Write errors can be ignored here because `io` reports them itself.
      out: (text) => void io.out(text.trimEnd()).catch(() => undefined),
      err: (text) => io.problem(text.trimEnd()),
    })
  } catch (error) {
    const wasInterrupted = io.signal.aborted && error === io.signal.reason
    if (!wasInterrupted) throw error

    return exitCodeForSignal(io.signal.reason)
  }
}

/**
 * Unwraps the original error from a `SuppressedError`, which a `using` block throws when both its body and
 * its cleanup fail. Returns any other error unchanged.
 */
export function findFirstError(error: unknown): unknown {
  return isSuppressedError(error) ? findFirstError(error.suppressed) : error
}

/**
 * Runs a CLI, prints any error, and returns the exit code: 0 for success, 2 for invalid arguments, a
 * `CliError`'s own code, or 1 for any other error.
 */
export async function runCli(
  cli: AnyCommand,
  args: readonly string[],
  { out, err }: CliOutput = standardOutput,
): Promise<number> {
  for (const command of flattenCommands(cli)) {
    const takesArguments = command.registeredArguments.length > 0
    const outputError = (message: string): void => err(rewriteParserError(message, takesArguments))

    command
      .configureOutput({ writeOut: out, writeErr: err, outputError })
      .showHelpAfterError(formatHelpHint(command))
      .helpCommand(false)
  }

  let activeCommand = cli
  cli.hook('preAction', (_, command) => {
    activeCommand = command
    handleDoubleDash(command, args)
    rejectEmptyValues(command)
    rejectFileContents(command)
    rejectInvalidUtf8(args)
  })

  try {
    await cli.parseAsync([...args], { from: 'user' })
    return exitCodes.success
  } catch (error) {
    return reportError(error, activeCommand, err)
  }
}

/** Prints an error and returns its exit code. Rethrows any other value, such as the name of a signal. */
function reportError(error: unknown, command: AnyCommand, printError: CliOutput['err']): number {
  if (isSuppressedError(error)) {
    try {
      return reportError(error.suppressed, command, printError)
    } finally {
      printError(`The cleanup has failed, too: ${reasonOf(error.error)}\n`)
    }
  }

  // Commander has already printed its message. It also throws after `--help`, with exit code 0.
  if (error instanceof CommanderError) return error.exitCode === 0 ? exitCodes.success : exitCodes.usage

  // Under jest, errors raised by Node.js itself are not instances of `Error`.
  if (!(error instanceof Error || Error.isError(error))) throw error

  if (error.message !== '') printError(`${error.message}\n`)
  if (error instanceof UsageError) printError(`${formatHelpHint(command)}\n`)
  return error instanceof CliError ? error.exitCode : exitCodes.failure
}

/**
 * Rejects empty options and empty required arguments, which would otherwise mean "the current directory" or
 * "everything". A variadic argument is checked only after another argument, and then only its first word.
 */
function rejectEmptyValues(command: AnyCommand): void {
  for (const [index, argument] of command.registeredArguments.entries()) {
    const isLeadingList = argument.variadic && index === 0
    if (!argument.required || isLeadingList) continue

    const [firstWord = ''] = [command.processedArgs[index]].flat()
    if (firstWord === '') throw emptyValueError(`<${argument.name()}>`)
  }

  for (const option of command.options) {
    const name = option.attributeName()
    if (command.getOptionValueSource(name) !== 'cli') continue

    const values = [command.getOptionValue(name)].flat()
    if (values.includes('')) throw emptyValueError(`${option.long}`)
  }
}

export function emptyValueError(name: string): UsageError {
  return new UsageError(`${name} is empty. Is a shell variable unset?`)
}

/** Rejects a file's contents in place of its path, as in `--key "$(cat key.pem)"`, before an error quotes them. */
function rejectFileContents(command: AnyCommand): void {
  const reject = (name: string, value: unknown): void => {
    if (typeof value !== 'string' || !value.includes('\n')) return
    throw new UsageError(`${name} must be a path, and not the contents of a file (got several lines).`)
  }

  for (const [index, argument] of command.registeredArguments.entries()) {
    if (argument.name() === 'file') reject('<file>', command.processedArgs[index])
  }
  for (const option of command.options.filter(({ flags }) => flags.endsWith('<file>'))) {
    reject(`${option.long}`, command.getOptionValue(option.attributeName()))
  }
}

/**
 * Rejects an argument that is not valid UTF-8. Node.js replaces invalid bytes with U+FFFD, so the argument
 * would name something other than what the user meant.
 */
function rejectInvalidUtf8(args: readonly string[]): void {
  const index = args.findIndex((arg) => arg.includes('\ufffd'))
  if (index === -1) return

  // The user may really have passed U+FFFD, which only the raw bytes can tell.
  const rawArgsPath = '/proc/self/cmdline'
  if (existsSync(rawArgsPath) && !isUtf8(readFileSync(rawArgsPath))) {
    throw new UsageError(`Argument ${index + 1} must be UTF-8 text. Convert it, for example with iconv.`)
  }
}

/** Corrects commander's handling of `--` for commands of the form `job add NAME -- COMMAND...`. */
function handleDoubleDash(command: AnyCommand, args: readonly string[]): void {
  const { args: positionals, registeredArguments, processedArgs } = command
  const [nameArgument, listArgument] = registeredArguments
  if (!listArgument?.variadic) return

  // `job add -- -x -- COMMAND` adds a job named `-x`, but commander makes the second `--` part of COMMAND.
  if (positionals[1] === '--') {
    const words = processedArgs[1] as string[]
    words.shift()
    return
  }

  // `job add -- pg_dump -f FILE` is missing the name, but commander would name the job `pg_dump`.
  const dashesIndex = args.indexOf('--')
  const areAllAfterDashes = dashesIndex !== -1 && args.length - dashesIndex - 1 === positionals.length
  if (areAllAfterDashes) throw new UsageError(`Write the ${nameArgument?.description} before --`)
}

function flattenCommands(root: AnyCommand): AnyCommand[] {
  return [root, ...root.commands.flatMap(flattenCommands)]
}

function formatHelpHint(command: AnyCommand): string {
  return `See ${fullName(command)} --help.`
}

function fullName(command: AnyCommand): string {
  return command.parent === null ? command.name() : `${fullName(command.parent)} ${command.name()}`
}

/**
 * Lets an environment variable supply an option, such as `QUORATE_TLS_CERT` for `--tls-cert`. The command
 * line takes precedence, and an empty variable counts as unset. A flag such as `--insecure` is enabled only
 * by `true` or `1`.
 *
 * @param option an option that has not been added to a command yet
 */
export function readEnvironment<T extends Pick<Option, 'name' | 'isBoolean'> & { env(name: string): T }>(
  option: T,
): T {
  const name = `QUORATE_${option.name().replaceAll('-', '_').toUpperCase()}`
  const value = process.env[name]

  // Commander uses any variable that exists, whatever its value, so delete those that should count as unset.
  const isDisabledFlag = option.isBoolean() && !/^(true|1)$/i.test(value ?? '')
  if (value === '' || isDisabledFlag) delete process.env[name]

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

/** Parses a value or a path for which `-` would look like a pipe, although the command does not use one. */
export function notDash(text: string): string {
  if (text !== '-') return text

  throw new InvalidArgumentError('A dash means the standard input or output, which cannot be used here.')
}

/** Splits the value of an option into its items, which commas or spaces separate. An item can be empty. */
export function splitList(text: string): string[] {
  return text.trim().split(/\s*,\s*|\s+/)
}

/** Parses a list of node ids, such as `1,2,3`. */
export function nodeids(text: string): number[] {
  return splitList(text).map(wholeNumber({ min: 1 }))
}

/** Parses a decimal number greater than zero. */
export function positiveNumber(text: string): number {
  const value = Number(text)
  if (/^\d+(\.\d+)?$/.test(text) && value > 0) return value

  throw new InvalidArgumentError('It must be a number above 0.')
}
