// Defines the subcommands of `quorate kv`, which read, change and watch the keys in the store.

import { decodeValue, type KeyChange, type KeyValue, StoreClient } from '@quorate/client'
import {
  CliError,
  type Command,
  type Io,
  Option,
  plain,
  UsageError,
  wholeNumber,
} from '@quorate/server/internal/command-line'
import { addConnectionOptions, withClient } from '../connection.ts'
import { exitCodes } from '../errors.ts'
import { jsonHelp, type OutputOptions } from '../text.ts'
import { addFollowCommand } from './follow.ts'
import { addCompactCommand, addHistoryCommand, addRollbackCommand } from './history.ts'
import { describeValue, formatKeyCount, previewDeletion } from './output.ts'
import { addExportCommand, addImportCommand } from './transfer.ts'
import { parseTtl, ttlHelp } from './ttl-option.ts'

const ifRevisionHelp = 'only if the key has this revision'

export function addKvCommands(cli: Command, io: Io): void {
  const parent = cli.command('kv').description('read, change and watch keys')

  addGetCommand(parent, io)
  addPutCommand(parent, io)
  addDeleteCommand(parent, io)
  addListCommand(parent, io)
  addWatchCommand(parent, io)
  addHistoryCommand(parent, io)
  addRollbackCommand(parent, io)
  addCompactCommand(parent, io)
  addExportCommand(parent, io)
  addImportCommand(parent, io)
  addFollowCommand(parent, io)

  for (const command of parent.commands) addConnectionOptions(command)
}

function addGetCommand(parent: Command, io: Io): void {
  parent
    .command('get')
    .description('print the value of a key, exactly as it is')
    .option('--json', jsonHelp)
    .argument('<key>')
    .action((key, { json }, self) =>
      withClient(StoreClient, self, io, async (client) => {
        const entry = await client.get(key)
        if (entry === null) throw noSuchKeyError(key)

        if (json) {
          await io.out(JSON.stringify(entry))
        } else {
          await io.write(decodeValue(entry))
        }
      }),
    )
}

function addPutCommand(parent: Command, io: Io): void {
  parent
    .command('put')
    .description('set a key to a value, or to the standard input')
    .option('--json', jsonHelp)
    .argument('<key>')
    .argument('[value]', '- or none: the standard input, which may be any file')
    .option('--ttl <duration>', ttlHelp, parseTtl)
    .option('--if-revision <n>', ifRevisionHelp, wholeNumber({ min: 1 }))
    .addOption(new Option('--if-absent', 'only if the key does not exist').conflicts('ifRevision'))
    .action(async (key, valueArgument, { json, ttl: ttlMs, ifRevision, ifAbsent }, self) => {
      const value = await readValue(valueArgument, io)
      const condition = ifAbsent ? 'absent' : ifRevision

      await withClient(StoreClient, self, io, async (client) => {
        const revision = await client.put(key, value, { condition, ttlMs })
        await io.out(json ? JSON.stringify({ key, revision }) : `${key}: revision ${revision}`)
      })
    })
}

async function readValue(argument: string | undefined, io: Io): Promise<string | Uint8Array> {
  if (argument !== undefined && argument !== '-') return argument

  // The standard input is usually empty under cron and systemd, so an empty one is probably a mistake.
  const input = io.isStdinTerminal ? new Uint8Array() : await io.input()
  if (input.length > 0) return input

  if (argument === '-') {
    throw new UsageError(
      'The VALUE - means the standard input, but nothing was piped. To set a dash, run: printf - | quorate kv put KEY',
    )
  }
  if (io.isStdinTerminal) throw new UsageError('VALUE is missing.')
  throw new UsageError("VALUE is missing, and the standard input is empty. To set an empty value, give ''.")
}

function addDeleteCommand(parent: Command, io: Io): void {
  parent
    .command('delete')
    .description('delete a key, or all keys with a prefix')
    .option('--json', jsonHelp)
    .argument('<key>')
    .option('--if-revision <n>', ifRevisionHelp, wholeNumber({ min: 1 }))
    .addOption(new Option('--prefix', 'delete all keys that start with KEY').conflicts('ifRevision'))
    .option('--dry-run', 'only list the keys that would be deleted')
    .action((key, options, self) => {
      const remove = options.prefix ? deletePrefix : deleteKey
      return withClient(StoreClient, self, io, (client) => remove(client, key, options, io))
    })
}

interface DeleteOptions extends OutputOptions {
  readonly ifRevision?: number
  readonly dryRun?: boolean
}

async function deleteKey(
  client: StoreClient,
  key: string,
  { json, ifRevision, dryRun }: DeleteOptions,
  io: Io,
): Promise<void> {
  const existed = await client.delete(key, { condition: ifRevision, dryRun })
  if (!existed) throw noSuchKeyError(key)
  if (dryRun) return previewDeletion([{ key }], { json }, io)

  await io.out(json ? JSON.stringify({ key }) : `${key}: deleted`)
}

async function deletePrefix(
  client: StoreClient,
  prefix: string,
  { json, dryRun }: DeleteOptions,
  io: Io,
): Promise<void> {
  const deleted = await client.deletePrefix(prefix, { dryRun })
  if (dryRun) return previewDeletion(client.list(prefix), { json }, io)

  await io.out(json ? JSON.stringify({ prefix, deleted }) : `Deleted ${formatKeyCount(deleted)}`)
}

function addListCommand(parent: Command, io: Io): void {
  parent
    .command('ls')
    .description('list keys with their values')
    .option('--json', jsonHelp)
    .argument('[prefix]', 'only keys that start with this', '')
    .action((prefix, { json }, self) =>
      withClient(StoreClient, self, io, async (client) => {
        for await (const entry of client.list(prefix)) {
          await io.out(json ? JSON.stringify(entry) : formatEntry(entry))
        }
      }),
    )
}

function addWatchCommand(parent: Command, io: Io): void {
  parent
    .command('watch')
    .description('list keys, and then print each change until Ctrl-C')
    .option('--json', jsonHelp)
    .argument('[prefix]', 'only keys that start with this', '')
    .action((prefix, { json }, self) => {
      async function printChanges(client: StoreClient): Promise<void> {
        for await (const change of client.watch(prefix, { signal: io.signal })) {
          if (json) {
            await io.out(JSON.stringify(change))
          } else if (change.type !== 'current') {
            await io.out(formatEntry(change))
          }
        }
      }

      return withClient(StoreClient, self, io, printChanges, { role: 'reader', prefixes: { keys: [prefix] } })
    })
}

function noSuchKeyError(key: string): CliError {
  return new CliError(exitCodes.notFound, `There is no key '${key}'`)
}

/** Describes a key, or a change to it, in one line. Long values are truncated. */
function formatEntry(entry: KeyValue | Exclude<KeyChange, { readonly type: 'current' }>): string {
  if ('value' in entry) return `${plain(entry.key)} = ${describeValue(entry)}`
  return `${plain(entry.key)} deleted`
}
