// A mirror is a folder that has one file for each key with a given prefix. Any client with access to the
// prefix can choose the keys, so their paths are treated as hostile: they must not leave the folder or lead
// through a symlink.
//
// The subfolder `.quorate` holds the manifest, which lists the files that came from keys. It ensures that no
// other file is ever deleted, and that a key's file is deleted even if the key disappeared while no process
// was running.
//
// A mirror is unsettled from the moment a file changes until the caller confirms, with `settle`, that it has
// notified the files' reader. The manifest also records this, so that a crash cannot lose the notification.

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
import { exitCodes } from '../errors.ts'

type Value = string | Uint8Array

interface Manifest {
  readonly prefix: string
  readonly files: readonly string[]
  readonly isUnsettled: boolean
}

export interface UpdateResult {
  /** The number of files that were written or deleted. */
  readonly changed: number

  /** The paths that could not be written, each with the reason. */
  readonly rejections: Map<string, string>
}

/** For each path that is about to change, the temporary file that holds its new content. */
type StagedFiles = Map<string, string>

const stateFolderName = '.quorate'
const reservedNames = ['', '.', '..', stateFolderName]
const fileNameBytesMax = 255

/** The timestamp resolution of the coarsest file systems. */
const timestampResolutionMs = 2_000

export class Mirror {
  readonly #root: string
  readonly #stateFolder: string
  readonly #stagingFolder: string
  readonly #manifestPath: string
  #manifest: Manifest

  /** Files that are known to match their value, and need not be read again until either changes. */
  readonly #verified = new Map<string, { readonly value: Value; readonly fingerprint: string }>()

  /** @throws {CliError} if the folder already mirrors another prefix */
  constructor(root: string, prefix: string) {
    this.#root = root
    this.#stateFolder = join(root, stateFolderName)
    this.#stagingFolder = join(this.#stateFolder, 'new')
    this.#manifestPath = join(this.#stateFolder, 'files.json')

    this.#ensureFolders()
    this.#manifest = existsSync(this.#manifestPath)
      ? JSON.parse(readFileSync(this.#manifestPath, 'utf8'))
      : { prefix, files: [], isUnsettled: false }

    if (this.#manifest.prefix !== prefix) {
      throw new CliError(
        exitCodes.failure,
        `${root} follows the prefix '${this.#manifest.prefix}'. Use another folder, or delete ${this.#stateFolder}`,
      )
    }
  }

  /** True if files have changed since the last `settle`, perhaps in an earlier process. */
  get isUnsettled(): boolean {
    return this.#manifest.isUnsettled
  }

  settle(): void {
    this.#saveManifest({ isUnsettled: false })
  }

  /**
   * Makes the files match `values`, even if somebody has edited or deleted them.
   *
   * @param values the content of each file, by its path within the folder
   */
  update(values: ReadonlyMap<string, Value>): UpdateResult {
    const rejections = findInvalidPaths([...values.keys()])
    const validValues = new Map([...values].filter(([path]) => !rejections.has(path)))
    const obsolete = new Set(this.#manifest.files.filter((path) => !validValues.has(path)))

    // Stage all new contents before touching any file, so that a full disk leaves the mirror as it was.
    this.#resetStagingFolder()
    const staged: StagedFiles = new Map()
    for (const [path, value] of validValues) {
      let rejection = this.#findObstacle(path, obsolete)
      if (rejection === null) rejection = this.#stageIfChanged(path, value, staged)
      if (rejection !== null) rejections.set(path, rejection)
    }

    // A file that could not be replaced stays in the manifest, so that it is still deleted with its key.
    const accepted = [...validValues.keys()].filter((path) => !rejections.has(path))
    const stale = this.#manifest.files.filter((path) => rejections.has(path) && !obsolete.has(path))
    this.#commit([...accepted, ...stale], obsolete, staged)

    return { changed: obsolete.size + staged.size, rejections }
  }

  /** Deletes the obsolete files, moves the staged ones into place, and records `files` in the manifest. */
  #commit(files: readonly string[], obsolete: ReadonlySet<string>, staged: StagedFiles): void {
    // List both the old and the new files first, so that a crash halfway through cannot orphan any of them.
    if (obsolete.size > 0 || staged.size > 0) {
      this.#saveManifest({ files: [...obsolete, ...files], isUnsettled: true })
    }

    const neededFolders = new Set(files.flatMap(listAncestors))
    for (const path of obsolete) this.#remove(path, neededFolders)

    for (const [path, stagedPath] of staged) {
      const target = this.#resolve(path)
      mkdirSync(dirname(target), { recursive: true })

      // If the target is a symlink, renaming replaces it rather than following it.
      renameSync(stagedPath, target)
    }

    if (!isDeepStrictEqual(files, this.#manifest.files) || !existsSync(this.#manifestPath)) {
      this.#saveManifest({ files })
    }
    for (const path of obsolete) this.#verified.delete(path)
  }

  #ensureFolders(): void {
    mkdirSync(this.#root, { recursive: true })
    if (lstatIfExists(this.#stateFolder) === undefined) mkdirSync(this.#stateFolder, 0o700)

    if (!lstatIfExists(this.#stateFolder)?.isDirectory()) {
      throw new CliError(exitCodes.failure, `${this.#stateFolder} must be a folder. Delete it`)
    }
  }

  #resetStagingFolder(): void {
    this.#ensureFolders()
    rmSync(this.#stagingFolder, { recursive: true, force: true })
    mkdirSync(this.#stagingFolder)
  }

  /** Returns why no file can be written at `path` even without the obsolete files, or `null` if one can. */
  #findObstacle(path: string, obsolete: ReadonlySet<string>): string | null {
    for (const ancestor of listAncestors(path)) {
      const stats = lstatIfExists(this.#resolve(ancestor))
      if (stats?.isDirectory()) continue

      // The ancestor will be created afresh, so nothing below it can be in the way.
      if (stats === undefined || obsolete.has(ancestor)) return null

      return stats.isSymbolicLink() ? `${ancestor} is a symbolic link` : `${ancestor} is not a folder`
    }

    if (this.#isFolder(path) && !this.#willBeRemoved(path, obsolete)) return 'a folder has this name'
    return null
  }

  #willBeRemoved(path: string, obsolete: ReadonlySet<string>): boolean {
    if (!this.#isFolder(path)) return obsolete.has(path)

    // A folder is only removed together with its last file, so one that is already empty stays.
    const names = readdirSync(this.#resolve(path))
    return names.length > 0 && names.every((name) => this.#willBeRemoved(`${path}/${name}`, obsolete))
  }

  /**
   * Adds the value to `staged`, unless its file is up to date. Returns a reason if the file cannot be
   * replaced.
   */
  #stageIfChanged(path: string, value: Value, staged: StagedFiles): string | null {
    const stats = this.#statWithoutSymlinks(path)
    const oldFile = stats?.isFile() ? stats : undefined
    const stagedPath = join(this.#stagingFolder, `${staged.size}`)

    try {
      const isUpToDate = oldFile !== undefined && this.#compareAndCache(path, oldFile, value)
      if (isUpToDate) return null

      writeDurably(stagedPath, value, oldFile)
    } catch (error) {
      const { code } = error as NodeJS.ErrnoException
      const isDenied = code === 'EPERM' || code === 'EACCES'
      if (oldFile === undefined || !isDenied) throw error

      // We must not fall back to another owner or group, with which the same mode could expose a secret.
      return (
        'the old file stays, because this user cannot read it or keep its owner and group ' +
        `(${oldFile.uid}:${oldFile.gid}). Change them, or run as root`
      )
    }

    staged.set(path, stagedPath)
    return null
  }

  /** Returns whether a file contains `value`, and remembers a match in `#verified`. */
  #compareAndCache(path: string, { ino, size, ctimeMs }: Stats, value: Value): boolean {
    const fingerprint = `${ino} ${size} ${ctimeMs}`
    const cached = this.#verified.get(path)
    if (cached?.value === value && cached.fingerprint === fingerprint) return true

    if (size !== Buffer.byteLength(value)) return false
    if (!Buffer.from(value).equals(readFileSync(this.#resolve(path)))) return false

    // A file that has only just changed could change again without getting a new timestamp.
    const isFingerprintReliable = Date.now() - ctimeMs > timestampResolutionMs
    if (isFingerprintReliable) this.#verified.set(path, { value, fingerprint })
    return true
  }

  /**
   * Deletes a file, and the folders that this leaves empty. Needed folders stay, so that they keep their
   * permissions.
   */
  #remove(path: string, neededFolders: ReadonlySet<string>): void {
    const stats = this.#statWithoutSymlinks(path)
    if (stats === undefined || stats.isDirectory()) return
    unlinkSync(this.#resolve(path))

    for (const folder of listAncestors(path).reverse()) {
      if (neededFolders.has(folder) || readdirSync(this.#resolve(folder)).length > 0) return
      rmdirSync(this.#resolve(folder))
    }
  }

  #saveManifest(change: Partial<Manifest>): void {
    this.#manifest = { ...this.#manifest, ...change }

    const temporaryPath = `${this.#manifestPath}.new`
    writeDurably(temporaryPath, JSON.stringify(this.#manifest))
    renameSync(temporaryPath, this.#manifestPath)
  }

  /** Like lstat, but treats the path as missing unless all of its ancestors are real folders. */
  #statWithoutSymlinks(path: string): Stats | undefined {
    const isReachable = listAncestors(path).every((ancestor) => this.#isFolder(ancestor))
    return isReachable ? lstatIfExists(this.#resolve(path)) : undefined
  }

  #isFolder(path: string): boolean {
    return lstatIfExists(this.#resolve(path))?.isDirectory() ?? false
  }

  #resolve(path: string): string {
    return join(this.#root, path)
  }
}

function lstatIfExists(path: string): Stats | undefined {
  return lstatSync(path, { throwIfNoEntry: false })
}

/** Returns `a` and `a/b` for `a/b/c`. */
function listAncestors(path: string): string[] {
  const slashes = [...path.matchAll(/\//g)]
  return slashes.map(({ index }) => path.slice(0, index))
}

/** Returns the paths that cannot be files regardless of what is on disk, each with the reason. */
function findInvalidPaths(paths: readonly string[]): Map<string, string> {
  const rejections = new Map<string, string>()
  for (const path of paths) {
    if (!path.split('/').every(isValidName)) rejections.set(path, 'it is not a valid file path')
  }

  const folders = new Set(paths.filter((path) => !rejections.has(path)).flatMap(listAncestors))
  for (const path of paths) {
    if (folders.has(path)) rejections.set(path, 'it is also the folder of other keys')
  }
  return rejections
}

function isValidName(name: string): boolean {
  return !reservedNames.includes(name) && !name.includes('\0') && Buffer.byteLength(name) <= fileNameBytesMax
}

/** Writes and syncs a file, which inherits its owner, group and mode from `predecessor` if there is one. */
function writeDurably(path: string, data: Value, predecessor?: Stats): void {
  const file = openSync(path, 'w')

  try {
    if (predecessor !== undefined) {
      fchownSync(file, predecessor.uid, predecessor.gid)
      fchmodSync(file, predecessor.mode & 0o777)
    }

    writeFileSync(file, data)
    fsyncSync(file)
  } finally {
    closeSync(file)
  }
}
