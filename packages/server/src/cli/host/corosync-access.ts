// Inspects which users may connect to the running Corosync, and how much power that gives them (see "Corosync
// runs as root" in SECURITY.md).
//
// Corosync admits a user or group that has a `uidgid.*` key in its map. Any admitted client can add such
// keys, so we look out for strays: admissions that the host's configuration does not account for.

import { existsSync } from 'node:fs'
import { execute } from './execute.ts'
import { readIfExists } from './files.ts'

const pacemakerGroup = 'haclient'

const configuredKeyPattern = /^(uidgid\.config\.([ug]id)\.(\d+)) \(u8\) = 1$/gm
const runtimeKeyPattern = /^(uidgid\.([ug]id)\.(\d+)) \(u8\) = 1$/gm

/**
 * Returns whether a sandbox keeps Corosync from writing arbitrary files for its clients, or `null` if this
 * user cannot see the process. We inspect the process rather than its unit, because a drop-in takes effect
 * only after a restart.
 */
export function isSandboxed(pid: number): boolean | null {
  const mounts = readIfExists(`/proc/${pid}/mounts`)
  const status = readIfExists(`/proc/${pid}/status`)
  if (mounts === null || status === null) return null

  const hasReadOnlyRoot = /^\S+ \/ \S+ ro[, ]/m.test(mounts.toString())

  // A process in root's group could still reach the files of other root processes through /proc.
  const hasRootGroup = /^Gid:\t0\t/m.test(status.toString())
  return hasReadOnlyRoot && !hasRootGroup
}

/** A user or a group that Corosync admits, besides root. */
export interface Admission {
  /** A name for messages, such as `quorate` or `the group haclient`. */
  readonly name: string

  /** The key in Corosync's map. */
  readonly key: string

  /** True if neither the configuration nor Pacemaker accounts for the key. */
  readonly isStray: boolean
}

interface CmapctlOutput {
  /** The keys under `uidgid.`. A client can forge lines here, because string values may contain newlines. */
  readonly all: string

  /** The keys under `uidgid.config.`, which clients cannot write. The tool fails if there are none. */
  readonly configured: string
}

interface AccessKey {
  readonly key: string

  /** Either `uid` or `gid`. */
  readonly kind: string

  readonly id: string
}

/** Lists the admitted users and groups, given the output of `corosync-cmapctl`. */
export async function listAdmissions(output: CmapctlOutput): Promise<Admission[]> {
  const configuredKeys = parseKeys(output.configured, configuredKeyPattern)
  const runtimeKeys = parseKeys(output.all, runtimeKeyPattern)

  return Promise.all([...configuredKeys, ...runtimeKeys].map((key) => resolveAdmission(key, configuredKeys)))
}

function parseKeys(output: string, pattern: RegExp): AccessKey[] {
  return [...output.matchAll(pattern)].map(([, key = '', kind = '', id = '']) => ({ key, kind, id }))
}

async function resolveAdmission(
  { key, kind, id }: AccessKey,
  configuredKeys: readonly AccessKey[],
): Promise<Admission> {
  const isConfigured = configuredKeys.some((configured) => configured.kind === kind && configured.id === id)

  if (kind === 'gid') {
    const group = await lookUpName('group', id)
    return { name: `the group ${group}`, key, isStray: !isConfigured && group !== pacemakerGroup }
  }

  // A new file in uidgid.d has no configured key yet, because Corosync reads it only at its next reload.
  const user = await lookUpName('passwd', id)
  const hasAccessFile = existsSync(`/etc/corosync/uidgid.d/${user}`)
  return { name: user, key, isStray: !isConfigured && !hasAccessFile }
}

/** Returns the name of a user or group, falling back to its numeric id. */
async function lookUpName(database: 'passwd' | 'group', id: string): Promise<string> {
  const entry = await execute('getent', database, id).catch(() => id)
  const [name = id] = entry.split(':')
  return name
}

/** Returns a warning about the stray admissions, or `null` if there are none. */
export function describeStrays(admissions: readonly Admission[]): { message: string; hint: string } | null {
  const strays = admissions.filter(({ isStray }) => isStray)
  if (strays.length === 0) return null

  const names = strays.map(({ name }) => name)
  const commands = strays.map(({ key }) => `corosync-cmapctl -d ${key}`)
  return {
    message: `Corosync admits ${names.join(', ')} to all groups, although no file says so`,
    hint: `Unless you have allowed this, run "${commands.join('; ')}", and stop their processes`,
  }
}
