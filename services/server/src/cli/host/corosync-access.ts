// Inspects and changes which users may connect to Corosync, and decides whether that gives them too much power
// (see "Corosync runs as root" in docs/operate/security.md).
//
// Corosync admits a user or group that has a `uidgid.*` key in its map. Any admitted client can add such
// keys, so we look out for strays: admissions that the host's configuration does not account for.

import { existsSync } from 'node:fs'
import { exitCodes } from '../command-line/exit-codes.ts'
import { CliError } from '../command-line/index.ts'
import { locateAccessFile } from './corosync-conf.ts'
import { execute } from './execute.ts'
import { readIfExists } from './files.ts'
import { readUnit } from './unit-state.ts'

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

/**
 * Returns whether Corosync will start in a sandbox, and runs in one unless it is stopped. An admission
 * survives a restart, so the running process is not enough: it keeps a sandbox that was since uninstalled.
 */
function hasLastingSandbox(): boolean {
  const { ProtectSystem: protection, Group: group = '', MainPID: pid } = readUnit('corosync') ?? {}
  const hasRootGroup = ['', '0', 'root'].includes(group)
  if (protection !== 'strict' || hasRootGroup) return false

  return pid === '0' || isSandboxed(Number(pid)) === true
}

export interface AccessOptions {
  /** Admit the user even if it could become root through Corosync. */
  readonly allowRootAccess?: boolean
}

/**
 * Checks that it is acceptable to admit a user to Corosync.
 *
 * @param command the command that takes `--allow-root-access`
 * @returns a warning about the privileges that the user will gain
 * @throws {CliError} if the user could become root and the operator has not allowed that
 */
export function checkMayAdmit(user: string, command: string, { allowRootAccess }: AccessOptions): string {
  const privileges = 'read and change all groups, and admit other users to Corosync'
  if (hasLastingSandbox()) return `The user ${user} can ${privileges}`

  const fix =
    'To confine Corosync, see "quorate doctor", or "On an existing cluster" in docs/operate/deploy.md'
  if (allowRootAccess) return `The user ${user} can become root, ${privileges}. ${fix}`

  throw new CliError(
    exitCodes.failure,
    `Corosync runs without a sandbox on this host, now or after its next start, and writes any file for the users that it admits. So the user ${user} could become root. It could also ${privileges}. ${fix}. To admit the user anyway, run "${command} --allow-root-access"`,
  )
}

/** Updates the running daemon directly, because it reads uidgid.d only when it starts or reloads. */
export async function setCorosyncAccess(uid: number, access: 'allow' | 'deny'): Promise<void> {
  await execute('corosync-cmapctl', '-s', `uidgid.uid.${uid}`, 'u8', access === 'allow' ? '1' : '0')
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
  const hasAccessFile = existsSync(locateAccessFile(user))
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
