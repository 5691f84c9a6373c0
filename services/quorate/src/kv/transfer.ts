// Defines `quorate kv export` and `quorate kv import`. An export has one JSON object per line and key, and an
// import reads either such a file or a running etcd.
//
// from-etcd.ts and from-file.ts are loaded on demand, because they need the store's package, which would slow
// down the start of every other command.

import { StoreClient } from '@quorate/client'
import { type AnyCommand, type Command, type Io, UsageError } from '@quorate/server/internal/command-line'
import { withClient } from '../connection.ts'
import { describeFile, formatCount, jsonHelp, type OutputOptions, readFileOrInput } from '../text.ts'
import { addEtcdOptions, type EtcdOptions, readEtcdOptions } from './etcd-options.ts'
import type { EtcdImport } from './from-etcd.ts'
import { formatKeyCount, previewDeletion } from './output.ts'
import { sendKeysInParts } from './parts.ts'

interface ImportOptions extends OutputOptions {
  readonly dryRun?: boolean
}

export function addExportCommand(parent: Command, io: Io): void {
  parent
    .command('export')
    .description('print keys as a file for "quorate kv import", all from one revision')
    .argument('[prefix]', 'only keys that start with this', '')
    .option('--stale', 'print what the node last knew, even if it has no majority or the states differ')
    .action((prefix, { stale = false }, self) =>
      withClient(StoreClient, self, io, (client) => exportKeys(client, prefix, stale, io)),
    )
}

async function exportKeys(client: StoreClient, prefix: string, stale: boolean, io: Io): Promise<void> {
  let leasedCount = 0

  for await (const { revision: _revision, expiresAtMs, ...content } of client.list(prefix, { stale })) {
    if (expiresAtMs === null) {
      await io.out(JSON.stringify(content))
    } else {
      // A copy of a leased key would never expire. If the key is a lock, nobody could ever acquire it again.
      leasedCount += 1
    }
  }

  if (leasedCount > 0) io.problem(`Left out ${formatKeyCount(leasedCount)} with a lease`)
}

export function addImportCommand(parent: Command, io: Io): void {
  const command = parent
    .command('import')
    .description('put the keys of a file, or move those of an etcd here. Other keys stay')
    .argument('[file]', 'a file from "quorate kv export"; - for the standard input')
    .option('--json', jsonHelp)
    .option(
      '--dry-run',
      'only check that the store would accept all keys, and list those that --replace would delete',
    )
    .action(async (file, options, self) => {
      const etcd = readEtcdOptions(self)
      if (etcd !== null && file === undefined) return importFromEtcd(self, etcd, options, io)
      if (etcd === null && file !== undefined) return importFromFile(self, file, options, io)

      throw new UsageError('Give either a FILE, or - for the standard input, or --from-etcd.')
    })

  addEtcdOptions(command)
}

async function importFromEtcd(
  command: AnyCommand,
  etcd: EtcdOptions,
  { json, dryRun }: ImportOptions,
  io: Io,
): Promise<void> {
  const { checkImport, importEtcd } = await import('./from-etcd.ts')

  await withClient(StoreClient, command, io, async (client) => {
    if (dryRun) {
      const keyCount = await checkImport(client, etcd, io)
      if (etcd.replace) await previewDeletion(client.list(etcd.prefix), { json }, io)
      return previewImport(keyCount, { json }, io)
    }

    const result = await importEtcd(client, etcd, io)
    await io.out(json ? JSON.stringify(result) : describeEtcdImport(result))
  })
}

function describeEtcdImport({ imported, leases, sourceRevision, revision }: EtcdImport): string {
  return (
    `Imported ${formatKeyCount(imported)} and ${formatCount(leases, 'lease')}. ` +
    `etcd has revision ${sourceRevision}, and the store now has ${revision}`
  )
}

async function importFromFile(
  command: AnyCommand,
  file: string,
  { json, dryRun }: ImportOptions,
  io: Io,
): Promise<void> {
  const { parseExportFile } = await import('./from-file.ts')
  const entries = parseExportFile(await readFileOrInput(file, io), describeFile(file))

  await withClient(StoreClient, command, io, async (client) => {
    // An import is not atomic, so have the store check everything before the first write.
    const size = await sendKeysInParts(entries, io, {
      progressLabel: 'Checked',
      contentOf: (entry) => entry,
      send: (part) => client.putAll(part, { dryRun: true }),
    })
    await client.checkRoom(size)
    if (dryRun) return previewImport(entries.length, { json }, io)

    const { keys: imported } = await sendKeysInParts(entries, io, {
      progressLabel: 'Imported',
      contentOf: (entry) => entry,
      send: (part) => client.putAll(part, { dryRun: false }),
      recoveryAdvice: 'It is safe to repeat it',
    })
    await io.out(json ? JSON.stringify({ imported }) : `Imported ${formatKeyCount(imported)}`)
  })
}

function previewImport(keyCount: number, { json }: OutputOptions, io: Io): Promise<void> {
  return io.out(json ? JSON.stringify({ keys: keyCount }) : `Would import ${formatKeyCount(keyCount)}`)
}
