// The results of the storage commands and their human-readable form. `inspect` prints the fields of the
// storage record under their protocol names, which docs/protocol explains.

import {
  asJson,
  asText,
  describeBallot,
  endOf,
  type StateAt,
  type UpgradeCheck,
} from '@quorate/core/internal/tools'
import type { StorageOwner, StorageRecord, Stored } from '@quorate/core/ports'
import type { BackupSummary } from '@quorate/storage'
import { cliName } from '../../../service/cli-name.ts'
import { table } from '../../command-line/index.ts'
import type { Source } from './source.ts'

interface Inspection {
  readonly owner: StorageOwner
  readonly record: StorageRecord
  readonly snapshot: { readonly index: number; readonly bytes: number } | null

  /** Range of the entries in the log. In an empty log, `last` is `first - 1`. */
  readonly log: {
    readonly first: number
    readonly last: number
    readonly entries: number

    /** Size of all payloads. */
    readonly bytes: number
  }

  /** Archives, oldest first. `commit` is the last entry known to be committed. */
  readonly archives: readonly { readonly commit: number; readonly last: number }[]

  /** Total size of the data directory or the backup. */
  readonly diskBytes: number

  /** SHA-256 of a backup; `null` for a data directory. */
  readonly digest: string | null
}

/** Summarizes a data directory or a backup. */
export async function inspectSource(source: Source, signal: AbortSignal): Promise<Inspection> {
  const { stored, diskBytes, digest } = source
  const { owner, record, start, entries } = stored

  const snapshot = await inspectSnapshot(stored, signal)
  const logBytes = entries.reduce((sum, { payload }) => sum + payload.length, 0)
  const archives = await source.archives()

  return {
    owner,
    record,
    diskBytes,
    digest,
    snapshot,
    log: { first: start.index + 1, last: endOf(stored).index, entries: entries.length, bytes: logBytes },
    archives: archives.map((archive) => ({ commit: archive.record.commit, last: endOf(archive).index })),
  }
}

/** Measures the snapshot by reading all of it, which also uncovers any corruption. */
async function inspectSnapshot({ snapshot }: Stored, signal: AbortSignal): Promise<Inspection['snapshot']> {
  if (snapshot === null) return null

  let bytes = 0
  for await (const chunk of snapshot.chunks) {
    signal.throwIfAborted()
    bytes += chunk.length
  }
  return { index: snapshot.index, bytes }
}

export function formatInspection(inspection: Inspection): string {
  const { owner, record, snapshot, log, archives, diskBytes, digest } = inspection
  const archiveRows = archives.map(({ commit, last }, index) => [
    `archive ${index + 1}`,
    `committed up to ${formatNumber(commit)}, log up to ${formatNumber(last)}`,
  ])

  const rows = [
    ['replica', formatOwner(owner)],
    ...formatGroupRows(record),
    ['voters', formatVoters(record.voters)],
    ['store id', `${record.storeId}`],
    ['promised', describeBallot(record.promised)],
    ['epoch', `${describeBallot(record.epoch.ballot)}, of ${formatParticipants(record.epoch.participants)}`],
    ['blank', record.blank ? 'yes' : 'no'],
    ['certain', formatNumber(record.certain)],
    ['commit', formatNumber(record.commit)],
    ['snapshot', formatSnapshot(snapshot)],
    ['log', formatLogRange(log)],
    ...archiveRows,
    ['on disk', `${formatNumber(diskBytes)} bytes`],
  ]
  if (digest !== null) rows.push(['sha256', digest])

  return table(rows)
}

export function formatBackup({ file, bytes, digest, index }: BackupSummary): string {
  return `${file}: ${formatNumber(bytes)} bytes, with the state after entry ${formatNumber(index)}\nsha256 ${digest}`
}

export interface RestoredStorage {
  readonly path: string
  readonly owner: StorageOwner
  readonly voters: StorageRecord['voters']
  readonly group: StorageRecord['group']
  readonly index: number
}

export function formatRestore({ path, owner, voters, group, index }: RestoredStorage): string {
  const otherVoters = voters.nodeids.filter((nodeid) => nodeid !== owner.nodeid)
  const nextStep =
    otherVoters.length === 0
      ? 'Start its replica.'
      : `Restore on this node only. Start its replica, and one with an empty data directory on each other node (${otherVoters.join(', ')}). The group starts when all of them run.`

  return [
    `${path}: storage ${formatOwner(owner)}, with the state after entry ${formatNumber(index)}`,
    `new group id ${group?.random}`,
    `voters ${formatVoters(voters)}`,
    `The group keeps this policy. Each node needs it, too: QUORATE_POLICY=${voters.policy}`,
    `${nextStep} Never start a replica of the old group again.`,
    `Warning: tokens and certificates that were revoked after this backup are valid again. Check "${cliName()} token ls".`,
  ].join('\n')
}

export function formatReplayJson({ index, state, digest, timeMs, versions }: StateAt): string {
  return JSON.stringify({ index, digest, timeMs, versions, state: asJson(state) })
}

export function formatReplay(
  { index, state, digest, timeMs, versions }: StateAt,
  record: StorageRecord,
): string {
  const time = formatClusterTime(timeMs, record)
  return `index ${index}, digest ${digest}, time ${time}, version ${versions.machine}\n${asText(state)}`
}

export function formatUpgradeCheck({ replayed, from, to }: UpgradeCheck): string {
  const migration =
    from === to ? `needs no migration of version ${to}` : `migrates it from version ${from} to ${to}`
  const replay =
    replayed === 0
      ? 'The data has no log, so no reducer has run. To test the reducers, check a "backup --storage" of a stopped node'
      : `Entries that it has replayed: ${formatNumber(replayed)}`

  return `This build opens the data, and ${migration}.\n${replay}.`
}

/** Formats a cluster time as a date on the replica's own clock, or as `-` before the first entry. */
export function formatClusterTime(timeMs: number, { wallAheadMs }: StorageRecord): string {
  if (timeMs === 0) return '-'
  return new Date(timeMs + (wallAheadMs ?? 0)).toISOString()
}

export function formatParticipants(participants: StorageRecord['epoch']['participants']): string {
  if (participants.length === 0) return 'nobody'

  return participants
    .map(({ nodeid, pid, role }) => (role === 'voter' ? `${nodeid}:${pid}` : `${nodeid}:${pid} (${role})`))
    .join(', ')
}

function formatOwner({ group, nodeid, machine }: StorageOwner): string {
  return `of group '${group}' on node ${nodeid}, machine '${machine}'`
}

function formatGroupRows({ group, replacedAtMs }: StorageRecord): string[][] {
  if (group === null) return [['group id', 'none']]

  const rows = [
    ['group id', `${group.random}`],
    ['origin', `${group.origin}`],
    ['recovered', group.startedMs === 0 ? 'never' : formatTime(group.startedMs)],
  ]
  if (replacedAtMs !== null) {
    rows.push(['replaced', `by a group that was recovered at ${formatTime(replacedAtMs)}`])
  }
  return rows
}

/** Falls back to the number, because a peer can name a time beyond the range of `Date`. */
function formatTime(timeMs: number): string {
  return new Date(timeMs).toJSON() ?? `${timeMs} ms`
}

function formatVoters({ nodeids, policy, next }: StorageRecord['voters']): string {
  const current = `${nodeids.join(', ')} by ${policy}`
  return next === undefined ? current : `${current}, changing to ${next.join(', ')}`
}

function formatSnapshot(snapshot: Inspection['snapshot']): string {
  if (snapshot === null) return 'none'
  return `after entry ${formatNumber(snapshot.index)}, ${formatNumber(snapshot.bytes)} bytes`
}

function formatLogRange({ first, last, entries, bytes }: Inspection['log']): string {
  if (entries === 0) return `no entry after ${formatNumber(last)}`

  const range = `${formatNumber(first)} to ${formatNumber(last)}`
  const noun = entries === 1 ? 'entry' : 'entries'
  return `${range}: ${formatNumber(entries)} ${noun}, ${formatNumber(bytes)} bytes`
}

function formatNumber(value: number): string {
  return value.toLocaleString('en-US')
}
