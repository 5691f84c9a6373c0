// A folder whose files equal keys. Any client with the right prefix can choose the names, so they count as
// hostile.
//
// The folder `.quorate` within it has the list of the files that came from keys. No other file is ever
// deleted, and the file of a key is deleted even if the key has gone while no process ran.

import {
  closeSync,
  existsSync,
  fchmodSync,
  fchownSync,
  fsyncSync,
  lstatSync,
  mkdirSync,
  openSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmdirSync,
  rmSync,
  type Stats,
  unlinkSync,
  writeFileSync,
} from 'node:fs'
import { dirname, join } from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import { CliError } from '@quorate/server/internal/command-line'

const ownFolder = '.quorate'

/** Longest name of a file, in bytes. */
const nameBytesMax = 255

/** Resolution of the timestamps of the coarsest file systems, in milliseconds. */
const timestampMs = 2_000

interface Manifest {
  readonly prefix: string
  readonly files: readonly string[]
  /** True from the first change of a file until `settle`. */
  readonly isUnsettled: boolean
}

export class Mirror {
  readonly #root: string
  readonly #manifestPath: string
  readonly #staging: string
  #manifest: Manifest
  /**
   * The files that were found to equal their values, so that they are not read again while both stay the
   * same.
   */
  readonly #equal = new Map<string, { readonly value: string | Uint8Array; readonly stamp: string }>()

  /** @throws {CliError} the folder follows another prefix */
  constructor(root: string, prefix: string) {
    const own = join(root, ownFolder)
    this.#root = root
    this.#manifestPath = join(own, 'files.json')
    this.#staging = join(own, 'new')
    this.#ensureFolders()
    this.#manifest = existsSync(this.#manifestPath)
      ? JSON.parse(readFileSync(this.#manifestPath, 'utf8'))
      : { prefix, files: [], isUnsettled: false }
    if (this.#manifest.prefix !== prefix) {
      throw new CliError(
        1,
        `${root} follows the prefix '${this.#manifest.prefix}'. Use another folder, or delete ${own}`,
      )
    }
  }

  /** True if files have changed since the last `settle`, perhaps in an earlier process. */
  get isUnsettled(): boolean {
    return this.#manifest.isUnsettled
  }

  settle(): void {
    this.#save({ isUnsettled: false })
  }

  /**
   * Makes the files equal to `values`, also if somebody has edited or deleted them. First writes all
   * new contents, so that a full disk changes no file.
   *
   * @param values by their path within the folder
   * @returns the number of changed files, and the reason for each path that cannot be a file
   */
  update(values: ReadonlyMap<string, string | Uint8Array>): {
    changed: number
    rejections: Map<string, string>
  } {
    const rejections = findUnusable([...values.keys()])
    const wanted = new Map([...values].filter(([path]) => !rejections.has(path)))
    const obsolete = this.#manifest.files.filter((path) => !wanted.has(path))
    const leaving = new Set(obsolete)
    this.#ensureFolders()
    rmSync(this.#staging, { recursive: true, force: true })
    mkdirSync(this.#staging)
    const staged = new Map<string, string>()
    for (const [path, value] of wanted) {
      const obstacle = this.#findObstacle(path, leaving) ?? this.#stage(path, value, staged)
      if (obstacle !== null) rejections.set(path, obstacle)
    }
    for (const path of rejections.keys()) wanted.delete(path)
    // A file that could not be replaced is still deleted with its key.
    const outdated = this.#manifest.files.filter((path) => rejections.has(path) && !leaving.has(path))
    const files = [...wanted.keys(), ...outdated]
    const changed = obsolete.length + staged.size
    if (changed > 0) this.#save({ files: [...obsolete, ...files], isUnsettled: true })
    const needed = new Set(files.flatMap(listFolders))
    for (const path of obsolete) this.#remove(path, needed)
    for (const [path, source] of staged) {
      mkdirSync(dirname(join(this.#root, path)), { recursive: true })
      // This replaces a symbolic link, and does not follow it.
      renameSync(source, join(this.#root, path))
    }
    if (!isDeepStrictEqual(files, this.#manifest.files) || !existsSync(this.#manifestPath)) {
      this.#save({ files })
    }
    for (const path of obsolete) this.#equal.delete(path)
    return { changed, rejections }
  }

  #ensureFolders(): void {
    const own = dirname(this.#staging)
    mkdirSync(this.#root, { recursive: true })
    if (look(own) === undefined) mkdirSync(own, 0o700)
    if (!look(own)?.isDirectory()) throw new CliError(1, `${own} must be a folder. Delete it`)
  }

  #hasValue(path: string, { ino, size, ctimeMs }: Stats, value: string | Uint8Array): boolean {
    const stamp = `${ino} ${size} ${ctimeMs}`
    const known = this.#equal.get(path)
    if (known?.value === value && known.stamp === stamp) return true
    if (
      size !== Buffer.byteLength(value) ||
      !Buffer.from(value).equals(readFileSync(join(this.#root, path)))
    ) {
      return false
    }
    // Timestamps are coarse, so a file that has just changed can change again without a new one.
    if (Date.now() - ctimeMs > timestampMs) this.#equal.set(path, { value, stamp })
    return true
  }

  /**
   * Returns why no file can be written at this path once the files in `leaving` are gone; `null` if it can.
   */
  #findObstacle(path: string, leaving: ReadonlySet<string>): string | null {
    for (const folder of listFolders(path)) {
      const found = look(join(this.#root, folder))
      if (found === undefined || (leaving.has(folder) && !found.isDirectory())) return null
      if (!found.isDirectory()) {
        return `${folder} is ${found.isSymbolicLink() ? 'a symbolic link' : 'no folder'}`
      }
    }
    const vanishes = (inner: string): boolean => {
      if (!look(join(this.#root, inner))?.isDirectory()) return leaving.has(inner)
      const names = readdirSync(join(this.#root, inner))
      return names.length > 0 && names.every((name) => vanishes(`${inner}/${name}`))
    }
    return look(join(this.#root, path))?.isDirectory() && !vanishes(path) ? 'a folder has this name' : null
  }

  /** Returns the file at a path, unless the way to it leads through anything but real folders. */
  #find(path: string): Stats | undefined {
    const isReachable = listFolders(path).every((folder) => look(join(this.#root, folder))?.isDirectory())
    return isReachable ? look(join(this.#root, path)) : undefined
  }

  /** Returns why the file cannot be replaced; `null` if it can, or need not be. */
  #stage(path: string, value: string | Uint8Array, staged: Map<string, string>): string | null {
    const found = this.#find(path)
    const old = found?.isFile() ? found : undefined
    const source = join(this.#staging, `${staged.size}`)
    try {
      if (old !== undefined && this.#hasValue(path, old, value)) return null
      writeDurably(source, value, old)
    } catch (error) {
      const { code } = error as NodeJS.ErrnoException
      if (old === undefined || (code !== 'EPERM' && code !== 'EACCES')) throw error
      // With another owner or group, the same mode would let other users read a secret.
      return `the old file stays, because this user cannot read it or keep its owner and group (${old.uid}:${old.gid}). Change them, or run as root`
    }
    staged.set(path, source)
    return null
  }

  /**
   * Deletes a file, and the folders that this leaves empty. A folder in `needed` stays, and so keeps its
   * permissions.
   */
  #remove(path: string, needed: ReadonlySet<string>): void {
    if (this.#find(path)?.isDirectory() !== false) return
    unlinkSync(join(this.#root, path))
    for (const folder of listFolders(path).reverse()) {
      if (needed.has(folder) || readdirSync(join(this.#root, folder)).length > 0) return
      rmdirSync(join(this.#root, folder))
    }
  }

  #save(change: Partial<Manifest>): void {
    this.#manifest = { ...this.#manifest, ...change }
    writeDurably(`${this.#manifestPath}.new`, JSON.stringify(this.#manifest))
    renameSync(`${this.#manifestPath}.new`, this.#manifestPath)
  }
}

const look = (path: string): Stats | undefined => lstatSync(path, { throwIfNoEntry: false })

/** Returns `a` and `a/b` for `a/b/c`. */
const listFolders = (path: string): string[] =>
  [...path.matchAll(/\//g)].map(({ index }) => path.slice(0, index))

/** Returns the paths that cannot be files in any folder, with the reasons. */
function findUnusable(paths: readonly string[]): Map<string, string> {
  const rejections = new Map<string, string>()
  const isName = (name: string): boolean =>
    !/^\.{0,2}$|\0/.test(name) && name !== ownFolder && Buffer.byteLength(name) <= nameBytesMax
  for (const path of paths) {
    if (!path.split('/').every(isName)) rejections.set(path, 'it is no valid path of a file')
  }
  const folders = new Set(paths.filter((path) => !rejections.has(path)).flatMap(listFolders))
  for (const path of paths) if (folders.has(path)) rejections.set(path, 'it is also the folder of other keys')
  return rejections
}

/** @param old the file whose owner, group and mode the new one gets */
function writeDurably(path: string, data: string | Uint8Array, old?: Stats): void {
  const file = openSync(path, 'w')
  try {
    if (old !== undefined) fchownSync(file, old.uid, old.gid)
    if (old !== undefined) fchmodSync(file, old.mode & 0o777)
    writeFileSync(file, data)
    fsyncSync(file)
  } finally {
    closeSync(file)
  }
}
