// `quorate kv`: reads and changes keys of the configuration store from the shell.

import { decodeValue, type KeyChange, type KeyValue, StoreClient } from '@quorate/client'
import type { Io } from '@quorate/server/internal/command-line'
import {
  CliError,
  type Command,
  Option,
  plain,
  UsageError,
  wholeNumber,
} from '@quorate/server/internal/command-line'
import { durationUpTo } from '@quorate/server/internal/commands'
import { addConnectionOptions, withClient } from '../connection.ts'
import { followCommand } from './follow.ts'
import { historyCommands } from './history.ts'
import { countKeys, describeValue, previewDeletion } from './output.ts'
import { exportAndImport } from './transfer.ts'

export function kvCommands(cli: Command, io: Io): void {
  const group = cli.command('kv').description('read, change and watch keys')
  const command = (name: string, description: string) =>
    group.command(name).description(description).option('--json', 'print one JSON object per line')
  const ifRevision = [
    '--if-revision <n>',
    'only if the key has this revision',
    wholeNumber({ min: 1 }),
  ] as const

  command('get', 'print the value of a key, exactly as it is')
    .argument('<key>')
    .action((key, { json }, self) =>
      withClient(StoreClient, self, io, async (client) => {
        const found = (await client.get(key)) ?? missing(key)
        await (json ? io.out(JSON.stringify(found)) : io.write(decodeValue(found)))
      }),
    )

  command('put', 'set a key to a value, or to the standard input')
    .argument('<key>')
    .argument('[value]', 'default: the standard input, which may be any file')
    .option('--ttl <duration>', 'delete the key after this time, such as 5m; at most 1d', durationUpTo(1))
    .option(...ifRevision)
    .addOption(new Option('--if-absent', 'only if the key does not exist').conflicts('ifRevision'))
    .action(async (key, given, { json, ttl: ttlMs, ifRevision: revision, ifAbsent }, self) => {
      if (given === undefined && io.isStdinTerminal) throw new UsageError('VALUE is missing.')
      const value = given ?? (await io.input())
      // The user has probably forgotten VALUE. Under cron and systemd, the standard input is usually empty.
      if (given === undefined && value.length === 0) {
        throw new UsageError(
          "VALUE is missing, and the standard input is empty. To set an empty value, give ''.",
        )
      }
      await withClient(StoreClient, self, io, async (client) => {
        const condition = ifAbsent ? 'absent' : revision
        const put = { key, revision: await client.put(key, value, { condition, ttlMs }) }
        await io.out(json ? JSON.stringify(put) : `${key}: revision ${put.revision}`)
      })
    })

  command('delete', 'delete a key, or all keys with a prefix')
    .argument('<key>')
    .option(...ifRevision)
    .addOption(new Option('--prefix', 'delete all keys that start with KEY').conflicts('ifRevision'))
    .option('--dry-run', 'only list the keys that would be deleted')
    .action((key, { json = false, ifRevision: condition, prefix, dryRun }, self) =>
      withClient(StoreClient, self, io, async (client) => {
        if (prefix) {
          const deleted = await client.deletePrefix(key, { dryRun })
          if (dryRun) return previewDeletion(client.list(key), json, io)
          return io.out(json ? JSON.stringify({ prefix: key, deleted }) : `Deleted ${countKeys(deleted)}`)
        }
        if (!(await client.delete(key, { condition, dryRun }))) missing(key)
        if (dryRun) return previewDeletion([{ key }], json, io)
        await io.out(json ? JSON.stringify({ key }) : `${key}: deleted`)
      }),
    )

  command('ls', 'list keys with their values')
    .argument('[prefix]', 'only keys that start with this', '')
    .action((prefix, { json }, self) =>
      withClient(StoreClient, self, io, async (client) => {
        for await (const found of client.list(prefix)) {
          await io.out(json ? JSON.stringify(found) : lineOf(found))
        }
      }),
    )

  command('watch', 'list keys, and then print each change until Ctrl-C')
    .argument('[prefix]', 'only keys that start with this', '')
    .action((prefix, { json }, self) =>
      withClient(
        StoreClient,
        self,
        io,
        async (client) => {
          for await (const change of client.watch(prefix, { signal: io.signal })) {
            if (json) await io.out(JSON.stringify(change))
            else if (change.type !== 'current') await io.out(lineOf(change))
          }
        },
        { role: 'reader', prefixes: { keys: [prefix] } },
      ),
    )

  historyCommands(group, io)
  exportAndImport(group, io)
  followCommand(group, io)

  for (const each of group.commands) addConnectionOptions(each)
}

const missing = (key: string): never => {
  throw new CliError(3, `There is no key '${key}'`)
}

/** Describes a key in one line. Long values are shortened. */
const lineOf = (found: KeyValue | Exclude<KeyChange, { readonly type: 'current' }>): string =>
  plain(found.key) + ('value' in found ? ` = ${describeValue(found)}` : ' deleted')
