// The `config` command, which shows and changes settings. A setting applies either to the whole group or to a
// single node, in which case it lives in that node's Corosync map (see docs/framework/settings.md).

import type { Setting } from '@quorate/client'
import type { Nodes } from '@quorate/client/base'
import { connectAdmin } from '@quorate/client/internal'
import { describeSource } from '@quorate/client/internal/shared'
import { exitCodes } from '../command-line/exit-codes.ts'
import { CliError, type Command, notDash, plain, table, UsageError } from '../command-line/index.ts'
import type { OutputOptions, Shell } from './shell.ts'

const scopeHelp = `
A setting of the group changes on all nodes immediately, and survives restarts. A setting of one node changes on the
node that responds, until its Corosync restarts: choose the node with --url, and keep the value in corosync.conf.`

const nameHelp = 'name of the setting, as in "config ls"'
const staleHelp = 'show what the node last knew, even if it has no majority'

interface ReadOptions extends OutputOptions {
  readonly stale?: boolean
}

interface ListOptions extends ReadOptions {
  readonly changed?: boolean
}

export function addConfigCommands(cli: Command, shell: Shell): void {
  const parent = cli
    .command('config')
    .description('show and change the settings of the group and its nodes')
    .addHelpText('after', scopeHelp)

  parent
    .command('ls')
    .description('list the settings with their values and meanings, the advanced ones last')
    .argument('[prefix]', 'list only the names that start with this, such as "locks."', '')
    .option('--changed', 'list only the settings that were set')
    .option('--stale', staleHelp)
    .option('--json', 'print the settings as a JSON array')
    .action((prefix, options, command) =>
      shell.withNodes(command, (nodes) => printSettings(nodes, prefix, options, shell)),
    )

  parent
    .command('get')
    .description('print the value of a setting')
    .argument('<name>', nameHelp)
    .option('--stale', staleHelp)
    .option('--json', 'print the setting with its default, source and meaning as JSON')
    .action((name, options, command) =>
      shell.withNodes(command, (nodes) => printSetting(nodes, name, options, shell)),
    )

  parent
    .command('set')
    .description('change a setting')
    .argument('<name>', nameHelp)
    .argument(
      '<value>',
      'a duration such as 10m, a size such as 2GiB, a number in the unit of the name, yes or no, or a string',
      notDash,
    )
    .option('--json', 'print the setting as JSON')
    .addHelpText('after', scopeHelp)
    .action((name, value, { json }, command) =>
      shell.withNodes(command, async (nodes) => {
        const setting = await changeSetting(nodes, name, value, shell)
        await shell.out(json ? JSON.stringify(setting) : describeChange(setting))
      }),
    )

  parent
    .command('unset')
    .description('restore the default of a setting')
    .argument('<name>', nameHelp)
    .option('--json', 'print the setting as JSON')
    .addHelpText('after', scopeHelp)
    .action((name, { json }, command) =>
      shell.withNodes(command, async (nodes) => {
        const setting = await changeSetting(nodes, name, undefined, shell)
        await shell.out(json ? JSON.stringify(setting) : describeChange(setting))
      }),
    )

  for (const command of parent.commands) shell.addConnectionOptions(command)
}

async function printSettings(
  nodes: Nodes,
  prefix: string,
  options: ListOptions,
  shell: Shell,
): Promise<void> {
  const matches = await listSettings(nodes, prefix, options.stale)
  if (matches.length === 0) throw new CliError(exitCodes.notFound, `No setting starts with '${prefix}'`)

  const settings = options.changed ? matches.filter(wasSet) : matches
  if (options.json) return shell.out(JSON.stringify(settings))

  await shell.out(formatSettings(settings))
  for (const setting of settings) warnIfRejected(setting, shell)
}

async function printSetting(nodes: Nodes, name: string, options: ReadOptions, shell: Shell): Promise<void> {
  const setting = await getSetting(nodes, name, options)
  if (options.json) return shell.out(JSON.stringify(setting))

  await shell.out(`${setting.value ?? ''}`)
  warnIfRejected(setting, shell)
}

/** Returns whether somebody has set a value, even one that the node rejects. */
function wasSet({ source, rejection }: Setting): boolean {
  return source !== 'default' || rejection !== null
}

function warnIfRejected({ rejection }: Setting, shell: Shell): void {
  if (rejection !== null) shell.problem(plain(`This node rejects a value in its map. ${rejection}`))
}

/**
 * Returns the settings whose names start with `prefix`.
 *
 * @throws {ServiceError} if no node responds, or the request is rejected
 */
export function listSettings(nodes: Nodes, prefix: string, stale = false): Promise<readonly Setting[]> {
  return connectAdmin(nodes).query.settings({ prefix }, { stale })
}

async function getSetting(nodes: Nodes, name: string, { stale = false }: ReadOptions): Promise<Setting> {
  if (name === '') throw new UsageError('The name is empty. "config ls" lists all settings.')
  return connectAdmin(nodes).query.setting({ name }, { stale })
}

/** Sets a value, or restores the default if `value` is `undefined`. Returns the updated setting. */
async function changeSetting(
  nodes: Nodes,
  name: string,
  value: string | undefined,
  { problem }: Shell,
): Promise<Setting> {
  const { node, source, key } = await getSetting(nodes, name, { stale: true })

  // A change to a single node's setting must never fail over to a different node.
  if (node !== null && nodes.all.length > 1) {
    throw new UsageError(`${name} is a setting of one node. Choose that node with a single --url.`)
  }

  const { submit } = connectAdmin(nodes)
  const target = { name, node: node ?? undefined }
  const request = value === undefined ? submit.unsetSetting(target) : submit.setSetting({ ...target, value })
  const updated = await request

  // See rule 3 in docs/framework/settings.md.
  if (source === 'file') {
    problem(
      plain(
        `The previous value came from corosync.conf. Edit or delete ${key} there on all hosts, or the next reload undoes this change. Adding or removing a host also causes a reload.`,
      ),
    )
  }

  return updated
}

function formatSettings(settings: readonly Setting[]): string {
  const basic = settings.filter(({ isAdvanced }) => !isAdvanced)
  const advanced = settings.filter(({ isAdvanced }) => isAdvanced)
  if (advanced.length === 0) return formatTable(basic)

  const advancedSection = `Advanced settings:\n${formatTable(advanced)}`
  return basic.length === 0 ? advancedSection : `${formatTable(basic)}\n\n${advancedSection}`
}

function formatTable(settings: readonly Setting[]): string {
  const header = ['NAME', 'VALUE', 'DEFAULT', 'SOURCE', 'SCOPE', 'MEANING']
  const rows = settings.map((setting) => [
    setting.name,
    `${setting.value ?? '-'}`,
    `${setting.default ?? '-'}`,
    describeSource(setting),
    setting.node === null ? 'group' : `node ${setting.node}`,
    setting.description,
  ])

  return table([header, ...rows])
}

function describeChange(setting: Setting): string {
  const { key, source, node } = setting
  if (node === null) return plain(`${describeValue(setting)} on all nodes`)

  const advice =
    source === 'default'
      ? `If corosync.conf has ${key}, delete it there, too`
      : `To keep it when Corosync restarts, put ${key} into corosync.conf`
  return plain(`${describeValue(setting)} on node ${node} only. ${advice}`)
}

function describeValue({ name, value, source }: Setting): string {
  if (value === null) return `${name} has no value`
  if (source === 'default') return `${name} is ${value} (the default)`
  return `${name} is ${value}`
}
