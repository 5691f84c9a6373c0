// `quorate kv export` and `import`. A file has one key on each line, as JSON.

import { StoreClient } from '@quorate/client'
import type { Io } from '@quorate/server/internal/command-line'
import { type Command, UsageError } from '@quorate/server/internal/command-line'
import { withClient } from '../connection.ts'
import { describeFile, readFileOrInput } from '../text.ts'
import { addEtcdOptions, readEtcdOptions } from './etcd-options.ts'
import { countKeys, previewDeletion } from './output.ts'
import { sendInParts } from './parts.ts'

export function exportAndImport(group: Command, io: Io): void {
  group
    .command('export')
    .description('print keys as a file for "quorate kv import", all from one revision')
    .argument('[prefix]', 'only keys that start with this', '')
    .action((prefix, _, self) =>
      withClient(StoreClient, self, io, async (client) => {
        let leased = 0
        for await (const { revision: _, expiresAtMs, ...content } of client.list(prefix)) {
          if (expiresAtMs === null) await io.out(JSON.stringify(content))
          else leased += 1
        }
        // A copy of such a key would never expire. If it is a lock, nobody could take it again.
        if (leased > 0) io.problem(`Left out ${countKeys(leased)} with a lease`)
      }),
    )

  const importing = group
    .command('import')
    .description('put the keys of a file, or move those of an etcd here. Other keys stay')
    .argument('[file]', 'a file from "quorate kv export"; - for the standard input')
    .option('--json', 'print one JSON object per line')
    .option(
      '--dry-run',
      'only check that the store would accept all keys, and list those that --replace would delete',
    )
    .action(async (file, { json = false, dryRun }, self) => {
      const preview = (keys: number) =>
        io.out(json ? JSON.stringify({ keys }) : `Would import ${countKeys(keys)}`)
      const etcd = readEtcdOptions(self)
      if ((etcd === null) === (file === undefined)) {
        throw new UsageError('Give either a FILE, or - for the standard input, or --from-etcd.')
      }
      // These modules need the store's package, and loading it would slow down all other commands.
      if (etcd !== null) {
        const { checkImport, importEtcd } = await import('./from-etcd.ts')
        return withClient(StoreClient, self, io, async (client) => {
          if (dryRun) {
            const keys = await checkImport(client, etcd, io)
            if (etcd.replaces) await previewDeletion(client.list(etcd.prefix), json, io)
            return preview(keys)
          }
          const done = await importEtcd(client, etcd, io)
          const what = `${countKeys(done.imported)} and ${done.leases} ${done.leases === 1 ? 'lease' : 'leases'}`
          const revisions = `etcd has revision ${done.sourceRevision}, and the store now has ${done.revision}`
          await io.out(json ? JSON.stringify(done) : `Imported ${what}. ${revisions}`)
        })
      }
      const { parseLines } = await import('./from-file.ts')
      const contents = parseLines(await readFileOrInput(`${file}`, io), describeFile(`${file}`))
      await withClient(StoreClient, self, io, async (client) => {
        const sendFile = (dryRun: boolean) =>
          sendInParts(contents, io, {
            contentOf: (content) => content,
            send: (keys) => client.putAll(keys, { dryRun }),
            advice: dryRun ? null : 'It is safe to repeat it',
          })
        await client.checkRoom(await sendFile(true))
        if (dryRun) return preview(contents.length)
        const { keys: imported } = await sendFile(false)
        await io.out(json ? JSON.stringify({ imported }) : `Imported ${countKeys(imported)}`)
      })
    })
  addEtcdOptions(importing)
}
