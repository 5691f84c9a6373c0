// The command `config`, for `quorate` and for the CLI of every other service.

import type { Setting } from '@quorate/client'
import type { Nodes } from '@quorate/client/base'
import { connectAdmin } from '@quorate/client/internal'
import { describeSource } from '@quorate/client/internal/shared'
import { CliError, type Command, plain, table, UsageError } from '../command-line/index.ts'
import type { Shell } from './shell.ts'

const notes = `
A setting of the group changes on all nodes immediately, and survives restarts. A setting of one node changes on the
node that responds, until its Corosync restarts: choose the node with --url, and keep the value in corosync.conf.`

const nameHelp = 'name of the setting, as in "config ls"'
const staleHelp = 'show what the node last knew, even if it has no majority'

export function configCommands(cli: Command, shell: Shell): void {
  const group = cli
    .command('config')
    .description('show and change the settings of the group and its nodes')
    .addHelpText('after', notes)

  group
    .command('ls')
    .description('list the settings with their values and meanings, the advanced ones last')
    .argument('[prefix]', 'list only the names that start with this, such as "locks."', '')
    .option('--changed', 'list only the settings that were set')
    .option('--stale', staleHelp)
    .option('--json', 'print the settings as a JSON array')
    .action((prefix, { changed, stale, json }, self) =>
      shell.withNodes(self, async (nodes) => {
        const fitting = await listSettings(nodes, prefix, stale)
        if (fitting.length === 0) throw new CliError(3, `No setting starts with '${prefix}'`)
        const shown = fitting.filter(
          ({ source, rejection }) => !changed || source !== 'default' || rejection !== null,
        )
        await shell.out(json ? JSON.stringify(shown) : formatSettings(shown))
        if (!json) for (const setting of shown) warnOfRejection(setting)
      }),
    )

  group
    .command('get')
    .description('print the value of a setting')
    .argument('<name>', nameHelp)
    .option('--stale', staleHelp)
    .option('--json', 'print the setting with its default, source and meaning as JSON')
    .action((name, { stale, json }, self) =>
      shell.withNodes(self, async (nodes) => {
        const setting = await getSetting(nodes, name, stale)
        await shell.out(json ? JSON.stringify(setting) : `${setting.value ?? ''}`)
        if (!json) warnOfRejection(setting)
      }),
    )

  group
    .command('set')
    .description('change a setting')
    .argument('<name>', nameHelp)
    .argument(
      '<value>',
      'a duration such as 10m, a size such as 2GiB, a number in the unit of the name, yes or no, or a string',
    )
    .option('--json', 'print the setting as JSON')
    .addHelpText('after', notes)
    .action((name, value, { json }, self) =>
      shell.withNodes(self, async (nodes) => {
        const setting = await changeSetting(nodes, name, value, shell)
        await shell.out(json ? JSON.stringify(setting) : describeChange(setting))
      }),
    )

  group
    .command('unset')
    .description('restore the default of a setting')
    .argument('<name>', nameHelp)
    .option('--json', 'print the setting as JSON')
    .addHelpText('after', notes)
    .action((name, { json }, self) =>
      shell.withNodes(self, async (nodes) => {
        const setting = await changeSetting(nodes, name, undefined, shell)
        await shell.out(json ? JSON.stringify(setting) : describeChange(setting))
      }),
    )

  for (const each of group.commands) shell.addConnectionOptions(each)

  function warnOfRejection({ rejection }: Setting): void {
    if (rejection !== null) shell.problem(plain(`This node rejects a value in its map. ${rejection}`))
  }
}

/**
 * Returns the settings whose names start with `prefix`.
 *
 * @throws {ServiceError} no node responds, or it rejects
 */
export const listSettings = (nodes: Nodes, prefix: string, stale = false): Promise<readonly Setting[]> =>
  connectAdmin(nodes).query.settings({ prefix }, { stale })

async function getSetting(nodes: Nodes, name: string, stale = false): Promise<Setting> {
  if (name === '') throw new UsageError('The name is empty. "config ls" lists all settings.')
  return connectAdmin(nodes).query.setting({ name }, { stale })
}

/** A change of one node's setting never fails over to another node. */
async function changeSetting(
  nodes: Nodes,
  name: string,
  value: string | undefined,
  { problem }: Shell,
): Promise<Setting> {
  const { node, source, key } = await getSetting(nodes, name, true)
  if (node !== null && nodes.all.length > 1) {
    throw new UsageError(`${name} is a setting of one node. Choose that node with a single --url.`)
  }
  const { submit } = connectAdmin(nodes)
  const target = { name, node: node ?? undefined }
  const changed = await (value === undefined
    ? submit.unsetSetting(target)
    : submit.setSetting({ ...target, value }))
  // Rule 3 of docs/guides/configuration.md
  if (source === 'file') {
    problem(
      plain(
        `The previous value came from corosync.conf. Edit or delete ${key} there on all hosts, or the next reload undoes this change. Adding or removing a host also causes a reload.`,
      ),
    )
  }
  return changed
}

function formatSettings(settings: readonly Setting[]): string {
  const basic = settings.filter(({ isAdvanced }) => !isAdvanced)
  const advanced = settings.filter(({ isAdvanced }) => isAdvanced)
  if (advanced.length === 0) return formatTable(basic)
  const rest = `Advanced settings:\n${formatTable(advanced)}`
  return basic.length === 0 ? rest : `${formatTable(basic)}\n\n${rest}`
}

const formatTable = (settings: readonly Setting[]): string =>
  table([
    ['NAME', 'VALUE', 'DEFAULT', 'SOURCE', 'SCOPE', 'MEANING'],
    ...settings.map((setting) => [
      setting.name,
      `${setting.value ?? '-'}`,
      `${setting.default ?? '-'}`,
      describeSource(setting),
      setting.node === null ? 'group' : `node ${setting.node}`,
      setting.description,
    ]),
  ])

function describeChange({ name, key, value, source, node }: Setting): string {
  const state =
    value === null
      ? `${name} has no value`
      : `${name} is ${value}${source === 'default' ? ' (the default)' : ''}`
  if (node === null) return plain(`${state} on all nodes`)
  const keep =
    source === 'default'
      ? `If corosync.conf has ${key}, delete it there, too`
      : `To keep it when Corosync restarts, put ${key} into corosync.conf`
  return plain(`${state} on node ${node} only. ${keep}`)
}
