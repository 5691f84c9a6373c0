// The users of the running Corosync, and the power that this gives them. See "Corosync runs as root" in
// SECURITY.md.

import { existsSync } from 'node:fs'
import { execute } from './execute.ts'
import { readIfExists } from './files.ts'

/**
 * Returns whether Corosync is kept from writing any file for its clients; `null` if this user cannot see its
 * process. Looks at the process, because a drop-in takes effect only when Corosync restarts.
 */
export function isSandboxed(pid: number): boolean | null {
  const [mounts, status] = ['mounts', 'status'].map((name) => readIfExists(`/proc/${pid}/${name}`))
  if (!mounts || !status) return null
  // A process with root's group can reach the files of other root processes through /proc.
  return /^\S+ \/ \S+ ro[, ]/m.test(`${mounts}`) && !/^Gid:\t0\t/m.test(`${status}`)
}

/** A user or a group that Corosync admits, besides root. */
export interface Admission {
  /** Such as `quorate` or `the group haclient`. */
  readonly name: string
  /** The key in Corosync's map. */
  readonly key: string
  /** True if only a client has set the key: neither the configuration nor Pacemaker explains it. */
  readonly isStray: boolean
}

/**
 * The output of `corosync-cmapctl`. A client can forge lines in `all`, because a string may contain line
 * breaks.
 */
interface PrintedKeys {
  /** For the prefix `uidgid.` */
  readonly all: string
  /** For the prefix `uidgid.config.`, which no client can write. The tool fails if there is no such key. */
  readonly configured: string
}

export async function listAdmissions(printed: PrintedKeys): Promise<Admission[]> {
  const keys = [
    ...printed.configured.matchAll(/^(uidgid\.config\.([ug]id)\.(\d+)) \(u8\) = 1$/gm),
    ...printed.all.matchAll(/^(uidgid\.([ug]id)\.(\d+)) \(u8\) = 1$/gm),
  ]
  const all = keys.map(async ([, key = '', kind, id = '']): Promise<Admission> => {
    const isUser = kind === 'uid'
    const [name] = (await execute('getent', isUser ? 'passwd' : 'group', id).catch(() => id)).split(':')
    const isConfigured = keys.some(([, other]) => other === `uidgid.config.${kind}.${id}`)
    // Corosync reads a new file of uidgid.d only at its next reload.
    const isExpected = isUser ? existsSync(`/etc/corosync/uidgid.d/${name}`) : name === 'haclient'
    return { name: isUser ? `${name}` : `the group ${name}`, key, isStray: !isConfigured && !isExpected }
  })
  return Promise.all(all)
}

/** Returns `null` if there are no strays. */
export function describeStrays(all: readonly Admission[]): { message: string; hint: string } | null {
  const strays = all.filter(({ isStray }) => isStray)
  if (strays.length === 0) return null
  const commands = strays.map(({ key }) => `corosync-cmapctl -d ${key}`)
  return {
    message: `Corosync admits ${strays.map(({ name }) => name).join(', ')} to all groups, although no file says so`,
    hint: `Unless you have allowed this, run "${commands.join('; ')}", and stop their processes`,
  }
}
