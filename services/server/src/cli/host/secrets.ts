// Finds the files that may hold a service's secrets, and protects them from the host's other users and from
// the jobs that run as those users.

import {
  appendFileSync,
  chmodSync,
  chownSync,
  existsSync,
  readdirSync,
  realpathSync,
  statSync,
} from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { locateSettings, readSettings } from './settings.ts'

const othersReadOrWrite = 0o006
const othersTraverse = 0o001
const ownerOnlyMode = 0o600

/** Tells `chown` to leave the group unchanged. */
const unchangedGid = -1

const secretNamePattern = /(KEY|SECRET|TOKEN|PASS|PASSWORD|CREDENTIALS)_?(FILE|PATH)?$/

/** Returns whether every user on the host can read or modify a file or directory. */
export function isExposed(path: string): boolean {
  return existsSync(path) && grantsToOthers(realpathSync(path), othersReadOrWrite)
}

/** Returns whether `path` has any of the permission bits, and other users can traverse all its ancestors. */
function grantsToOthers(path: string, bits: number): boolean {
  if ((statSync(path).mode & bits) === 0) return false
  return path === '/' || grantsToOthers(dirname(path), othersTraverse)
}

/** Lists a file, if it exists, along with any copies left by editors or dpkg, such as `NAME.dpkg-old`. */
export function listWithCopies(path: string): string[] {
  const directory = dirname(path)

  return readdirSync(directory)
    .filter((name) => name.replace(/[.~].*/, '') === basename(path))
    .map((name) => join(directory, name))
    .filter((candidate) => existsSync(candidate) && statSync(candidate).isFile())
}

/**
 * Lists a service's settings file, its copies, and the credential files that it refers to. Finding the
 * credential files requires read access to the settings, which normally only root has.
 */
export function listSecretFiles(service: string): string[] {
  const credentialFiles = Object.entries(readSettings(service))
    .filter(([name, value]) => isSecretVariable(name) && value.startsWith('/'))
    .map(([, path]) => path)

  return [...listWithCopies(locateSettings(service)), ...credentialFiles]
}

function isSecretVariable(name: string): boolean {
  return secretNamePattern.test(name) && !name.includes('PUB')
}

/**
 * Makes a settings file and its copies private to the current user, as debian/quorate.postinst also does. The
 * service itself needs no access, because systemd reads the file on its behalf.
 *
 * @returns the files that were accessible to everyone or owned by another user
 */
export function protectSettings(path: string): string[] {
  // Create a missing file now, because an editor would later create it world-readable.
  if (!existsSync(path)) appendFileSync(path, '', { mode: ownerOnlyMode })

  const currentUid = Number(process.getuid?.())
  const unprotectedFiles = listWithCopies(path).filter((file) => {
    const { mode, uid } = statSync(file)
    return (mode & othersReadOrWrite) !== 0 || uid !== currentUid
  })

  for (const file of unprotectedFiles) {
    chownSync(file, currentUid, unchangedGid)
    chmodSync(file, ownerOnlyMode)
  }
  return unprotectedFiles
}
