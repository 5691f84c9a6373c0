// Checks that a node has understood its environment variables. A misspelt option is an error, but a misspelt
// variable would have no effect, and the node would run with the default that its operator meant to replace.

import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { findSimilarName } from '@quorate/core/internal'
import leven from 'leven'
import type { Logger } from 'pino'
import { type AnyCommand, createCli, UsageError } from './command-line/index.ts'
import { addNodeOptions } from './command-line/nodes.ts'
import { findDroppedLines, locateSettings } from './host/settings.ts'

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

/**
 * Checks the settings file of a service's unit. Only root can read that file, so the unit passes a copy as a
 * credential (see debian/quorate.service). A node without that credential has nothing to check.
 *
 * @throws {UsageError} if systemd has dropped one of the node's own settings. Other lines only cause a warning
 */
export function checkSettingsFile(
  service: string,
  log: Pick<Logger, 'warn'>,
  env: NodeJS.ProcessEnv = process.env,
): void {
  const credentials = env['CREDENTIALS_DIRECTORY']
  if (credentials === undefined) return

  const copy = join(credentials, 'environment-file')
  if (!existsSync(copy)) return

  const droppedLines = findDroppedLines(readFileSync(copy), env)
  if (droppedLines.length === 0) return

  const problems = droppedLines.map(({ line, reason }) => `line ${line}: ${reason}.`)
  const message = [`systemd drops a part of ${locateSettings(service)}.`, ...problems].join('\n')
  if (droppedLines.some(({ losesSetting }) => losesSetting)) throw new UsageError(message)

  log.warn(message)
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
