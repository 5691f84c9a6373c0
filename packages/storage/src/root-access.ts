// Keeps root from writing where another user has a say. That user could replace any part of the path with a
// symbolic link, and so redirect root's writes to any file. The replica's user could also not read the files
// that root creates.

import {
  constants,
  existsSync,
  lstatSync,
  readdirSync,
  readFileSync,
  realpathSync,
  type Stats,
  statSync,
} from 'node:fs'
import { dirname, join } from 'node:path'
import { QuorateError } from '@quorate/core'

const rootUid = 0
const rootGid = 0

/** In a folder with this mode, such as /tmp, other users can add entries, but not replace root's. */
const stickyBit = 0o1000

/** Maps the user ids of this process's user namespace to those outside. See user_namespaces(7). */
const uidMapPath = '/proc/self/uid_map'

/**
 * If this process runs as root, checks that no other user can replace `path` or a folder above it, as far as
 * they exist.
 *
 * @param hint what to do instead, without a final period
 * @throws {QuorateError} `BadOption` if another user owns one of them, or can write to it
 */
export function checkPathForRoot(path: string, hint: string): void {
  if (!isRoot()) return

  for (let folder = path; folder !== dirname(folder); folder = dirname(folder)) {
    if (!existsSync(folder)) continue

    // If the folder is a link, the link and the whole path to its target must belong to root.
    const link = lstatSync(folder)
    const target = statSync(folder)
    checkOwner(folder, link.uid, hint)
    checkOwner(folder, target.uid, hint)
    if ((target.mode & stickyBit) === 0) checkWriters(folder, target, hint)
    if (link.isSymbolicLink()) checkPathForRoot(realpathSync(folder), hint)
  }
}

/** Like `checkPathForRoot`, but also checks everything in the directory. */
export function checkDirectoryForRoot(path: string, hint: string): void {
  checkPathForRoot(path, hint)

  const isRootInDirectory = isRoot() && existsSync(path) && statSync(path).isDirectory()
  if (isRootInDirectory) checkContents(path, hint)
}

function isRoot(): boolean {
  if (process.geteuid?.() !== rootUid) return false
  return !existsSync(uidMapPath) || !mapsOneOrdinaryUser(readFileSync(uidMapPath, 'utf8'))
}

/**
 * Recognizes the namespace of `unshare --map-root-user`, in which an ordinary user is called root but gains
 * no access to any file. The real root's folders, such as /tmp, seem to belong to another user there.
 */
export function mapsOneOrdinaryUser(uidMap: string): boolean {
  const [, outsideUid, count, ...furtherRanges] = uidMap.trim().split(/\s+/).map(Number)
  return outsideUid !== rootUid && count === 1 && furtherRanges.length === 0
}

/** Checks each folder before it enters it, and follows no link. */
function checkContents(folder: string, hint: string): void {
  checkWriters(folder, statSync(folder), hint)

  for (const name of readdirSync(folder)) {
    const path = join(folder, name)
    const stats = lstatSync(path)
    checkOwner(path, stats.uid, hint)
    if (stats.isDirectory()) checkContents(path, hint)
  }
}

function checkWriters(path: string, { mode, gid }: Stats, hint: string): void {
  const otherWriters = gid === rootGid ? constants.S_IWOTH : constants.S_IWOTH | constants.S_IWGRP
  if ((mode & otherWriters) === 0) return

  throw new QuorateError(
    'BadOption',
    `${path} is writable by another user, who could lead root to other files. ${hint}`,
  )
}

function checkOwner(path: string, uid: number, hint: string): void {
  if (uid === rootUid) return

  throw new QuorateError(
    'BadOption',
    `${path} belongs to user ${uid}, who could lead root to other files. ${hint}`,
  )
}
