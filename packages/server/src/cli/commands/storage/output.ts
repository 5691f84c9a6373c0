// Results of the commands for data directories, as objects and as text.

import {
  asJson,
  asText,
  describeBallot,
  endOf,
  type StateAt,
  type UpgradeCheck,
} from '@quorate/core/internal/tools'
import type { StorageOwner, StorageRecord } from '@quorate/core/ports'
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
  /** Size of all files of the storage, or of the backup. */
  readonly diskBytes: number
  /** SHA-256 of a backup; `null` for a data directory. */
  readonly digest: string | null
}

/** Inspects a data directory or a backup. Reads the whole snapshot to find damage in it. */
export async function inspection(
  { stored, archives, diskBytes, digest }: Source,
  signal: AbortSignal,
): Promise<Inspection> {
  const { owner, record, snapshot, start, entries } = stored
  let snapshotBytes = 0
  for await (const { length } of snapshot?.chunks ?? []) {
    signal.throwIfAborted()
    snapshotBytes += length
  }
  const bytes = entries.reduce((sum, { payload }) => sum + payload.length, 0)
  return {
    owner,
    record,
    diskBytes,
    digest,
    snapshot: snapshot && { index: snapshot.index, bytes: snapshotBytes },
    log: { first: start.index + 1, last: endOf(stored).index, entries: entries.length, bytes },
    archives: (await archives()).map((archive) => ({
      commit: archive.record.commit,
      last: endOf(archive).index,
    })),
  }
}

export function inspectionText({ owner, record, snapshot, log, ...rest }: Inspection): string {
  const { group, promised, epoch, blank, certain, commit, storeId } = record
  const generation = group && describeBallot(group.generation)
  return table([
    ['replica', ownerText(owner)],
    ['group id', group === null ? 'none' : `${group.random}, generation ${generation}`],
    ['voters', votersText(record.voters)],
    ['store id', `${storeId}`],
    ['promised', describeBallot(promised)],
    ['epoch', `${describeBallot(epoch.ballot)}, of ${participantsText(epoch.participants)}`],
    ['blank', blank ? 'yes' : 'no'],
    ['certain', count(certain)],
    ['commit', count(commit)],
    [
      'snapshot',
      snapshot === null ? 'none' : `after entry ${count(snapshot.index)}, ${count(snapshot.bytes)} bytes`,
    ],
    ['log', logText(log)],
    ...rest.archives.map((archive, i) => [
      `archive ${i + 1}`,
      `committed up to ${count(archive.commit)}, log up to ${count(archive.last)}`,
    ]),
    ['on disk', `${count(rest.diskBytes)} bytes`],
    ...(rest.digest === null ? [] : [['sha256', rest.digest]]),
  ])
}

export const backupText = ({ file, bytes, digest, index }: BackupSummary): string =>
  `${file}: ${count(bytes)} bytes, with the state after entry ${count(index)}\nsha256 ${digest}`

export interface RestoredStorage {
  readonly path: string
  readonly owner: StorageOwner
  readonly voters: StorageRecord['voters']
  readonly group: StorageRecord['group']
  readonly index: number
}

export function restoreText({ path, owner, voters, group, index }: RestoredStorage): string {
  const { nodeids } = voters
  const others = nodeids.filter((nodeid) => nodeid !== owner.nodeid)
  const start =
    others.length === 0
      ? 'Start its replica.'
      : `Start its replica, and one with an empty data directory on each other node (${others.join(', ')}). The group starts when all of them run.`
  return [
    `${path}: storage ${ownerText(owner)}, with the state after entry ${count(index)}`,
    `new group id ${group?.random}`,
    `voters ${votersText(voters)}`,
    `The group keeps this policy. Each node needs it, too: QUORATE_POLICY=${voters.policy}`,
    `${start} Never start a replica of the old group again.`,
    `Warning: tokens and certificates that were revoked after this backup are valid again. Check "${cliName()} token ls".`,
  ].join('\n')
}

export function replayText(
  { index, state, digest, timeMs, versions }: StateAt,
  record: StorageRecord,
  json: boolean,
): string {
  if (json) return JSON.stringify({ index, digest, timeMs, versions, state: asJson(state) })
  const head = [
    `index ${index}`,
    `digest ${digest}`,
    `time ${timeText(timeMs, record)}`,
    `version ${versions.machine}`,
  ]
  return `${head.join(', ')}\n${asText(state)}`
}

export function checkText({ replayed, from, to }: UpgradeCheck): string {
  const migration =
    from === to ? `needs no migration of version ${to}` : `migrates it from version ${from} to ${to}`
  const replay =
    replayed === 0
      ? 'The data has no log, so no reducer has run. To test the reducers, check a "backup --storage" of a stopped node'
      : `Entries that it has replayed: ${count(replayed)}`
  return `This build opens the data, and ${migration}.\n${replay}.`
}

/**
 * Converts cluster time to the date and time of the replica's own clock. Returns `-` before the first entry.
 */
export const timeText = (timeMs: number, { wallAheadMs }: StorageRecord): string =>
  timeMs === 0 ? '-' : new Date(timeMs + (wallAheadMs ?? 0)).toISOString()

const ownerText = ({ group, nodeid, machine }: StorageOwner): string =>
  `of group '${group}' on node ${nodeid}, machine '${machine}'`

const votersText = ({ nodeids, policy, next }: StorageRecord['voters']): string =>
  `${nodeids.join(', ')} by ${policy}${next === undefined ? '' : `, changing to ${next.join(', ')}`}`

type Participants = StorageRecord['epoch']['participants']

export function participantsText(participants: Participants): string {
  if (participants.length === 0) return 'nobody'
  return participants
    .map(({ nodeid, pid, role }) => `${nodeid}:${pid}${role === 'voter' ? '' : ` (${role})`}`)
    .join(', ')
}

function logText({ first, last, entries, bytes }: Inspection['log']): string {
  if (entries === 0) return `no entry after ${count(last)}`
  return `${count(first)} to ${count(last)}: ${count(entries)} ${entries === 1 ? 'entry' : 'entries'}, ${count(bytes)} bytes`
}

const count = (value: number): string => value.toLocaleString('en-US')
