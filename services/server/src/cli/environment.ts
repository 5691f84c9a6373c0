// Checks that a node has understood its environment variables. A misspelt option is an error, but a misspelt
// variable would have no effect, and the node would run with the default that its operator meant to replace.

import { findSimilarName } from '@quorate/core/internal'
import leven from 'leven'
import type { Logger } from 'pino'
import { type AnyCommand, createCli, UsageError } from './command-line/index.ts'
import { addNodeOptions } from './command-line/nodes.ts'
import { findMarkedVariable } from './host/settings.ts'

const prefix = 'QUORATE_'

/** Variables with this prefix are left to test runners. */
const testPrefix = 'QUORATE_TEST'

/** A name that differs in more letters is rather meant for something else, such as `QUORATE_JOB_ID`. */
const typosMax = 2

/**
 * Warns about each unknown variable with our prefix. That alone is no error, because the variable may belong to
 * the application, to another release, or to a job that has started this node.
 *
 * @param node the command that runs the node
 * @throws {UsageError} if a variable resembles one of the node's own
 */
export function checkVariables(node: AnyCommand, log: Pick<Logger, 'warn'>): void {
  const nodeVariables = listVariables(node)
  const knownVariables = new Set([...nodeVariables, ...listClientVariables()])

  // The shared prefix would make all names look similar.
  const suffixes = nodeVariables.map((name) => name.slice(prefix.length))

  const misspellings: string[] = []
  for (const name of Object.keys(process.env).sort()) {
    const isOurs = name.toUpperCase().startsWith(prefix) && !name.startsWith(testPrefix)
    if (!isOurs || knownVariables.has(name) || process.env[name] === '') continue

    const suffix = name.slice(prefix.length)
    const similar = findSimilarName(suffix, suffixes)
    if (similar === undefined || leven(suffix.toUpperCase(), similar) > typosMax) {
      log.warn(`This node does not know the variable ${name}, and ignores it. --help lists its variables`)
    } else {
      misspellings.push(`There is no variable ${name}. Did you mean ${prefix}${similar}?`)
    }
  }

  if (misspellings.length > 0) throw new UsageError(misspellings.join(' '))
}

/** @throws {UsageError} if systemd would drop a variable of this `EnvironmentFile` */
export function checkSettingsFile(path: string): void {
  const name = findMarkedVariable(path)
  if (name === undefined) return

  throw new UsageError(
    `${path} starts with a byte order mark, so systemd ignores ${name}. Save the file without the mark.`,
  )
}

function listVariables(command: AnyCommand): string[] {
  return command.options.flatMap(({ envVar }) => envVar ?? [])
}

/** A shell that starts a node often has these variables, too. */
function listClientVariables(): string[] {
  const client = createCli('client', '')
  addNodeOptions(client, '')
  return listVariables(client)
}
