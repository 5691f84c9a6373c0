// Keeps the files that may hold secrets away from the other users of a host, and so from their jobs.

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
const othersEnter = 0o001

/** Returns whether every user can read or change a file or folder. */
export const isExposed = (path: string): boolean =>
  existsSync(path) && allows(realpathSync(path), othersReadOrWrite)

const allows = (path: string, bits: number): boolean =>
  (statSync(path).mode & bits) !== 0 && (path === '/' || allows(dirname(path), othersEnter))

/**
 * Returns a file if it exists, and the copies that editors and dpkg have left beside it, such as
 * `NAME.dpkg-old`.
 */
export const listWithCopies = (path: string): string[] =>
  readdirSync(dirname(path))
    .filter((name) => name.replace(/[.~].*/, '') === basename(path))
    .map((name) => join(dirname(path), name))
    .filter((each) => existsSync(each) && statSync(each).isFile())

/**
 * Returns the settings of a service, and the files with credentials that they name. Only root can find the
 * latter.
 */
export function listSecretFiles(service: string): string[] {
  const named = Object.entries(readSettings(service))
    .filter(([name, value]) => secretName.test(name) && !/PUB/.test(name) && value.startsWith('/'))
    .map(([, value]) => value)
  return [...listWithCopies(locateSettings(service)), ...named]
}

const secretName = /(KEY|SECRET|TOKEN|PASS|PASSWORD|CREDENTIALS)_?(FILE|PATH)?$/

/**
 * Closes a file of settings to other users. A service needs no access, because systemd reads the file for it.
 * A missing file is created, because an editor would create it for all to read. debian/quorate.postinst
 * follows the same rule.
 *
 * @returns the files that were open to all, or belonged to another user
 */
export function protectSettings(path: string): string[] {
  if (!existsSync(path)) appendFileSync(path, '', { mode: 0o600 })
  const self = Number(process.getuid?.())
  const open = listWithCopies(path).filter((each) => {
    const { mode, uid } = statSync(each)
    return (mode & othersReadOrWrite) !== 0 || uid !== self
  })
  for (const each of open) {
    chownSync(each, self, -1)
    chmodSync(each, 0o600)
  }
  return open
}
