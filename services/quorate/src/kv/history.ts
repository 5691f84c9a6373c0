// `quorate kv history`, `rollback` and `compact`.

import { decodeValue, type KeyRevision, StoreClient } from '@quorate/client'
import type { Io } from '@quorate/server/internal/command-line'
import { CliError, type Command, table, wholeNumber } from '@quorate/server/internal/command-line'
import { collect, withClient } from '../connection.ts'
import { describeValue } from './output.ts'

const json = ['--json', 'print one JSON object per line'] as const
const positive = wholeNumber({ min: 1 })

export function historyCommands(group: Command, io: Io): void {
  group
    .command('history')
    .description('show when a key was changed, and by whom, the newest change first')
    .argument('<key>')
    .option('--limit <n>', 'show at most N changes', positive, 20)
    .option(...json)
    .action((key, { json, limit }, self) =>
      withClient(StoreClient, self, io, async (client) => {
        const changes = await collect(client.history(key), limit)
        if (changes.length === 0) rejectUnknown(key)
        const lines = json
          ? changes.map((change) => JSON.stringify(change))
          : table([['REVISION', 'TIME', 'BY', 'VALUE'], ...changes.map(showChange)]).split('\n')
        for (const line of lines) await io.out(line)
      }),
    )

  group
    .command('rollback')
    .description('undo the last change of a key, or return it to an earlier revision')
    .argument('<key>')
    .option('--to <n>', 'a revision that "quorate kv history" shows', positive)
    .option(...json)
    .action((key, { json, to }, self) =>
      withClient(StoreClient, self, io, async (client) => {
        const { last, wanted } = await findRollback(client.history(key), key, to)
        // Nobody's change may be lost between reading the history and now.
        const condition = last.value === null ? 'absent' : last.revision
        const { value, encoding } = wanted
        if (value === null) {
          await client.delete(key, { condition })
          return io.out(json ? JSON.stringify({ key, revision: null }) : `${key}: deleted`)
        }
        const revision = await client.put(key, decodeValue({ value, encoding }), {
          condition,
          keepLease: true,
        })
        await io.out(json ? JSON.stringify({ key, revision }) : `${key}: revision ${revision}`)
      }),
    )

  group
    .command('compact')
    .description('drop the history of all keys, to make room. The current values stay')
    .option('--revision <n>', 'keep the history from this revision on (default: the current one)', positive)
    .option(...json)
    .option('--dry-run', 'only check the revision, and show it')
    .action(({ json, revision, dryRun }, self) =>
      withClient(StoreClient, self, io, async (client) => {
        const compacted = await client.compact(revision, { dryRun })
        const text = dryRun ? 'Would drop the history before' : 'The history now starts at'
        await io.out(json ? JSON.stringify({ compacted }) : `${text} revision ${compacted}`)
      }),
    )
}

function showChange({ revision, timeMs, by, value, encoding }: KeyRevision): string[] {
  const gone = by === null ? '(expired)' : '(deleted)'
  const time = new Date(timeMs).toISOString().replace(/\.\d+/, '')
  return [`${revision}`, time, by ?? '-', value === null ? gone : describeValue({ value, encoding })]
}

function rejectUnknown(key: string): never {
  throw new CliError(3, `There is no key '${key}', and no history of it`)
}

/**
 * Returns the last change of a key, and what the key was at revision `to`. Default: before the last change.
 */
async function findRollback(
  history: AsyncIterable<KeyRevision>,
  key: string,
  to: number | undefined,
): Promise<{ last: KeyRevision; wanted: Pick<KeyRevision, 'value' | 'encoding'> }> {
  let last: KeyRevision | undefined
  for await (const change of history) {
    last ??= change
    if (to === undefined ? change !== last : change.revision === to) return { last, wanted: change }
    if (to === undefined && change.created) return { last, wanted: { value: null } }
    if (to !== undefined && change.revision < to) break
  }
  if (last === undefined) rejectUnknown(key)
  const problem = to === undefined ? 'no earlier revision' : `no revision ${to}`
  throw new CliError(
    3,
    `The history of '${key}' has ${problem}. "quorate kv history" shows what was not compacted`,
  )
}
