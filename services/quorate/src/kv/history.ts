// Defines the commands that work with the history of keys: `quorate kv history`, `rollback` and `compact`.
//
// A key's history lists its changes from newest to oldest. A change with the value `null` is a deletion.

import { decodeValue, type KeyRevision, StoreClient } from '@quorate/client'
import { needsTtl, planRevert, type Revert } from '@quorate/client/internal'
import { CliError, type Command, type Io, table, wholeNumber } from '@quorate/server/internal/command-line'
import { collect, withClient } from '../connection.ts'
import { exitCodes } from '../errors.ts'
import { formatTimestamp, jsonHelp } from '../text.ts'
import { describeValue } from './output.ts'
import { parseTtl, ttlHelp } from './ttl-option.ts'

const defaultHistoryLength = 20
const parsePositive = wholeNumber({ min: 1 })

export function addHistoryCommand(parent: Command, io: Io): void {
  parent
    .command('history')
    .description('show when a key was changed, and by whom, the newest change first')
    .argument('<key>')
    .option('--limit <n>', 'show at most N changes', parsePositive, defaultHistoryLength)
    .option('--json', jsonHelp)
    .action((key, { json, limit }, self) =>
      withClient(StoreClient, self, io, async (client) => {
        const changes = await collect(client.history(key), limit)
        if (changes.length === 0) throw noHistoryError(key)

        const lines = json ? changes.map((change) => JSON.stringify(change)) : formatHistoryLines(changes)
        for (const line of lines) await io.out(line)
      }),
    )
}

export function addRollbackCommand(parent: Command, io: Io): void {
  parent
    .command('rollback')
    .description('undo the last change of a key, or return it to an earlier revision')
    .argument('<key>')
    .option('--to <n>', 'a revision that "quorate kv history" shows', parsePositive)
    .option('--ttl <duration>', ttlHelp, parseTtl)
    .option('--json', jsonHelp)
    .action((key, { json, to, ttl }, self) =>
      withClient(StoreClient, self, io, async (client) => {
        const rollback =
          to === undefined ? await planUndo(client, key) : await planRollbackTo(client, key, to)
        const revision = await applyRollback(client, key, rollback, ttl)

        const message = revision === null ? `${key}: deleted` : `${key}: revision ${revision}`
        await io.out(json ? JSON.stringify({ key, revision }) : message)
      }),
    )
}

export function addCompactCommand(parent: Command, io: Io): void {
  parent
    .command('compact')
    .description('drop the history of all keys, to make room. The current values stay')
    .option(
      '--revision <n>',
      'keep the history from this revision on (default: the current one)',
      parsePositive,
    )
    .option('--json', jsonHelp)
    .option('--dry-run', 'only check the revision, and show it')
    .action(({ json, revision, dryRun }, self) =>
      withClient(StoreClient, self, io, async (client) => {
        const compacted = await client.compact(revision, { dryRun })

        if (json) return io.out(JSON.stringify({ compacted }))
        if (dryRun) return io.out(`Would drop the history before revision ${compacted}`)
        return io.out(`The history now starts at revision ${compacted}`)
      }),
    )
}

function formatHistoryLines(changes: readonly KeyRevision[]): string[] {
  const header = ['REVISION', 'TIME', 'BY', 'VALUE']
  const rows = changes.map((change) => [
    `${change.revision}`,
    formatTimestamp(change.timeMs),
    change.by ?? '-',
    describeChange(change),
  ])

  return table([header, ...rows]).split('\n')
}

function describeChange({ by, value, encoding }: KeyRevision): string {
  if (value !== null) return describeValue({ value, encoding })
  return by === null ? '(expired)' : '(deleted)'
}

/** Plans to undo the key's latest change. */
async function planUndo(client: StoreClient, key: string): Promise<Revert> {
  let latest: KeyRevision | undefined

  for await (const change of client.history(key)) {
    if (latest !== undefined) return { latest, target: change }

    // Undoing a key's creation deletes it, and needs no earlier revision.
    latest = change
    if (latest.created) return { latest, target: { value: null } }
  }

  if (latest === undefined) throw noHistoryError(key)
  throw missingRevisionError(`The history of '${key}' has no earlier revision`)
}

async function planRollbackTo(client: StoreClient, key: string, revision: number): Promise<Revert> {
  let latest: KeyRevision | undefined

  for await (const change of client.history(key)) {
    latest ??= change
    if (change.revision === revision) return { latest, target: change }
    if (change.revision < revision) break
  }

  if (latest === undefined) throw noHistoryError(key)
  throw missingRevisionError(`The history of '${key}' has no revision ${revision}`)
}

/** Returns the key's new revision, or `null` if the rollback deleted it. */
async function applyRollback(
  client: StoreClient,
  key: string,
  rollback: Revert,
  ttlMs: number | undefined,
): Promise<number | null> {
  if (ttlMs === undefined && needsTtl(rollback)) {
    const problem = `That value of '${key}' had a TTL, whose length the history does not record`
    throw new CliError(exitCodes.failure, `${problem}. Give it a new one, such as --ttl 5m`)
  }

  const options = planRevert(rollback, ttlMs)
  const { value, encoding } = rollback.target
  if (value !== null) return client.put(key, decodeValue({ value, encoding }), options)

  if (ttlMs !== undefined) {
    throw new CliError(exitCodes.failure, `This rollback would delete '${key}', so leave out --ttl`)
  }
  await client.delete(key, { condition: options.condition })
  return null
}

function noHistoryError(key: string): CliError {
  return new CliError(exitCodes.notFound, `There is no key '${key}', and no history of it`)
}

function missingRevisionError(message: string): CliError {
  return new CliError(exitCodes.notFound, `${message}. "quorate kv history" shows what was not compacted`)
}
