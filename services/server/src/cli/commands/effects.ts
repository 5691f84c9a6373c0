// The `effects` command, which lists the work that the machine has started outside its log, and not yet finished.

import type { EffectInfo } from '@quorate/client'
import { formatRoughDuration } from '@quorate/client/base'
import { type Command, emptyValueError, table } from '../command-line/index.ts'
import { GroupClient } from './group-client.ts'
import { type OutputOptions, type Shell, withClient } from './shell.ts'

/** The most that a node lists at a time. */
const listedMax = 200

const effectsHelp = `
An effect is listed from its start until its outcome is recorded. NODE is "waiting" between two attempts, and
while no node has a handler, the labels or the room for it. It needs the role operator, and lists at most
${listedMax} effects.`

export function addEffectsCommand(cli: Command, shell: Shell): void {
  const subcommand = cli
    .command('effects')
    .description('list the open effects, with their attempts and last errors')
    .argument('[text]', 'list only those whose key contains this text')
    .option('--json', 'print the effects as JSON, with their inputs')
    .addHelpText('after', effectsHelp)
    .action((search, options, command) => {
      if (search === '') throw emptyValueError('<text>')
      return withClient(GroupClient, command, shell, (client) => printEffects(client, search, options, shell))
    })

  shell.addConnectionOptions(subcommand)
}

async function printEffects(
  { admin }: GroupClient,
  search: string | undefined,
  { json }: OutputOptions,
  shell: Shell,
): Promise<void> {
  const { items, isCut } = await admin.query.effects({ search, limit: listedMax })

  await shell.out(json ? JSON.stringify(items) : formatEffects(items))
  if (isCut) shell.problem('The list is incomplete. To narrow it, add a part of the key.')
}

function formatEffects(effects: readonly EffectInfo[]): string {
  if (effects.length === 0) return 'There are no such open effects.'

  return table([['NAME', 'KEY', 'NODE', 'ATTEMPT', 'AGE', 'LAST ERROR'], ...effects.map(formatEffect)])
}

function formatEffect({ name, key, node, attempt, startedMs, lastError }: EffectInfo): string[] {
  const age = startedMs === null ? '-' : formatRoughDuration(Date.now() - startedMs)
  return [name, key, `${node ?? 'waiting'}`, `${attempt}`, age, lastError ?? '-']
}
