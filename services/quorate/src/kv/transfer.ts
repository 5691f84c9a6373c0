// `quorate kv export` and `import`. A file has one key on each line, as JSON.

import { type KeyContent, ServiceError, StoreClient } from '@quorate/client'
import { type Command, ProgramError, UsageError } from '@quorate/server/command-line'
import { withClient } from '../connection.ts'
import type { Io } from '../io.ts'
import { describeFile, readFileOrInput } from '../text.ts'
import { addEtcdOptions, readEtcdOptions } from './etcd-options.ts'
import { countKeys } from './output.ts'

export function exportAndImport(group: Command, io: Io): void {
  group
    .command('export')
    .description('print keys as a file for "quorate kv import", all from one revision')
    .argument('[prefix]', 'only keys that begin with this', '')
    .action((prefix, _, self) =>
      withClient(StoreClient, self, io, async (client) => {
        let leased = 0
        for await (const { version: _, expiresAtMs, ...content } of client.list(prefix))
          if (expiresAtMs === null) await io.out(JSON.stringify(content))
          else leased += 1
        reportLeased(leased, io)
      }),
    )

  const importing = group
    .command('import')
    .description('put the keys of a file, or of an etcd. Other keys stay')
    .argument('[file]', 'a file from "quorate kv export"; - for the standard input')
    .option('--json', 'print one JSON object per line')
    .action(async (file, { json }, self) => {
      const etcd = readEtcdOptions(self)
      if ((etcd === null) === (file === undefined))
        throw new UsageError('Give either a FILE, or - for the standard input, or --from-etcd.')
      // These modules need the store's package, and loading it would slow down all other commands.
      const contents =
        etcd === null
          ? (await import('./from-file.ts')).parseLines(
              await readFileOrInput(`${file}`, io),
              describeFile(`${file}`),
            )
          : (await import('./from-etcd.ts')).readEtcd(etcd, io.signal, (leased) => reportLeased(leased, io))
      await withClient(StoreClient, self, io, async (client) => {
        const imported = await putInParts(client, contents, io)
        await io.out(json ? JSON.stringify({ imported }) : `Imported ${countKeys(imported)}`)
      })
    })
  addEtcdOptions(importing)
}

/** A copy of such a key would never expire. If it is a lock, nobody could take it again. */
function reportLeased(count: number, io: Io): void {
  if (count > 0) io.problem(`Left out ${countKeys(count)} with a lease`)
}

/** A transaction takes no further key beyond these. */
const part = { keysMax: 1_000, bytesMax: 1024 * 1024 }

/** Returns the number of keys. */
async function putInParts(
  client: StoreClient,
  contents: Iterable<KeyContent> | AsyncIterable<KeyContent>,
  io: Io,
): Promise<number> {
  let imported = 0
  const put = async (keys: readonly KeyContent[]): Promise<void> => {
    try {
      await client.putAll(keys)
      imported += keys.length
      io.progress?.(countKeys(imported))
    } catch (error) {
      if (!(error instanceof ServiceError && error.code === 'too-large')) throw error
      if (keys.length === 1) throw new ProgramError(1, `'${keys[0]?.key}' is too large. ${error.message}`)
      // The limits of this store are lower than the defaults.
      await put(keys.slice(0, keys.length >> 1))
      await put(keys.slice(keys.length >> 1))
    }
  }
  let [keys, bytes] = [[] as KeyContent[], 0]
  try {
    for await (const content of contents) {
      const size = Buffer.byteLength(content.key) + Buffer.byteLength(content.value)
      if (keys.length === part.keysMax || (keys.length > 0 && bytes + size > part.bytesMax)) {
        await put(keys)
        ;[keys, bytes] = [[], 0]
      }
      keys.push(content)
      bytes += size
    }
    if (keys.length > 0) await put(keys)
  } catch (error) {
    if (imported > 0) io.problem(`The import has ended after ${countKeys(imported)}. It is safe to repeat it`)
    throw error
  } finally {
    io.progress?.('')
  }
  return imported
}
