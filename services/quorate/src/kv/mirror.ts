// A mirror is a folder that has one file for each key with a given prefix. Any client with access to the
// prefix can choose the keys, so their paths are treated as hostile: they must not leave the folder or lead
// through a symlink.
//
// The subfolder `.quorate` holds the manifest, which lists the files that came from keys. It ensures that no
// other file is ever deleted, and that a key's file is deleted even if the key disappeared while no process
// was running.
//
// A mirror is unsettled from the moment a file changes until the caller confirms, with `settle`, that it has
// notified the files' reader. A marker file next to the manifest records this, so that a crash cannot lose the
// notification.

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
import { CliError } from '@quorate/server/internal/command-line'
import { exitCodes } from '../errors.ts'
import { listAncestors, PathSet } from './path-set.ts'

type Value = string | Uint8Array

interface Manifest {
  readonly prefix: string
  readonly files: readonly string[]

  /** Release 0.2.0 wrote this field instead of the marker file. */
  readonly isUnsettled?: boolean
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
  readonly #markerPath: string
  readonly #prefix: string

  /** The files in the manifest. */
  readonly #files: PathSet

  #isUnsettled: boolean

  /** The valid paths that have a key. */
  readonly #keyPaths = new PathSet()

  readonly #rejections = new Map<string, string>()

  /** Files that are known to match their value, and need not be read again until either changes. */
  readonly #verified = new Map<string, { readonly value: Value; readonly fingerprint: string }>()

  /** @throws {CliError} if the folder already mirrors another prefix */
  constructor(root: string, prefix: string) {
    this.#root = root
    this.#prefix = prefix
    this.#stateFolder = join(root, stateFolderName)
    this.#stagingFolder = join(this.#stateFolder, 'new')
    this.#manifestPath = join(this.#stateFolder, 'files.json')
    this.#markerPath = join(this.#stateFolder, 'unsettled')

    this.#ensureFolders()
    const manifest: Manifest = existsSync(this.#manifestPath)
      ? JSON.parse(readFileSync(this.#manifestPath, 'utf8'))
      : { prefix, files: [] }

    if (manifest.prefix !== prefix) {
      throw new CliError(
        exitCodes.failure,
        `${root} follows the prefix '${manifest.prefix}'. Use another folder, or delete ${this.#stateFolder}`,
      )
    }

    this.#files = new PathSet(manifest.files)
    if (manifest.isUnsettled) {
      writeDurably(this.#markerPath, '')
      this.#saveManifest()
    }
    this.#isUnsettled = existsSync(this.#markerPath)
  }

  /** True if files have changed since the last `settle`, perhaps in an earlier process. */
  get isUnsettled(): boolean {
    return this.#isUnsettled
  }

  settle(): void {
    this.#isUnsettled = false
    rmSync(this.#markerPath, { force: true })
  }

  /**
   * Makes the files match `values`, even if somebody has edited or deleted them.
   *
   * @param values the content of each file, by its path within the folder
   * @param changedPaths the paths whose value was set or deleted since the last call. If they are given, no
   * unrelated file is checked
   */
  update(values: ReadonlyMap<string, Value>, changedPaths?: Iterable<string>): UpdateResult {
    const paths = new Set(
      changedPaths === undefined
        ? [...values.keys(), ...this.#rejections.keys(), ...this.#files]
        : [...changedPaths].flatMap(listAffectedPaths),
    )
    const validValues = this.#selectValid(paths, values)
    const obsolete = new Set([...paths].filter((path) => this.#files.has(path) && !validValues.has(path)))

    // Stage all new contents before touching any file, so that a full disk leaves the mirror as it was.
    this.#resetStagingFolder()
    const staged: StagedFiles = new Map()
    for (const [path, value] of validValues) {
      let rejection = this.#findObstacle(path, obsolete)
      if (rejection === null) rejection = this.#stageIfChanged(path, value, staged)
      if (rejection !== null) this.#rejections.set(path, rejection)
    }

    // A file that could not be replaced stays in the manifest, so that it is still deleted with its key.
    const added = [...validValues.keys()].filter(
      (path) => !this.#rejections.has(path) && !this.#files.has(path),
    )
    this.#commit(added, obsolete, staged)

    return { changed: obsolete.size + staged.size, rejections: new Map(this.#rejections) }
  }

  /** Returns the values of `paths` that can be files, as far as the keys tell, and rejects the other ones. */
  #selectValid(paths: ReadonlySet<string>, values: ReadonlyMap<string, Value>): Map<string, Value> {
    for (const path of paths) {
      this.#rejections.delete(path)
      if (values.has(path) && isValidPath(path)) this.#keyPaths.add(path)
      else this.#keyPaths.delete(path)
    }

    const validValues = new Map<string, Value>()
    for (const path of paths) {
      const value = values.get(path)
      if (value === undefined) continue

      if (!this.#keyPaths.has(path)) {
        this.#rejections.set(path, 'it is not a valid file path')
      } else if (this.#keyPaths.hasFolder(path)) {
        this.#rejections.set(path, 'it is also the folder of other keys')
      } else {
        validValues.set(path, value)
      }
    }
    return validValues
  }

  /** Deletes the obsolete files, moves the staged ones into place, and updates the manifest. */
  #commit(added: readonly string[], obsolete: ReadonlySet<string>, staged: StagedFiles): void {
    const changesFiles = obsolete.size > 0 || staged.size > 0
    if (changesFiles) this.#isUnsettled = true
    if (this.#isUnsettled && !existsSync(this.#markerPath)) writeDurably(this.#markerPath, '')

    // List both the old and the new files first, so that a crash halfway through cannot orphan any of them.
    for (const path of added) this.#files.add(path)
    if (added.length > 0 || !existsSync(this.#manifestPath)) this.#saveManifest()

    for (const path of obsolete) this.#files.delete(path)
    for (const path of obsolete) this.#remove(path)

    for (const [path, stagedPath] of staged) {
      const target = this.#resolve(path)
      mkdirSync(dirname(target), { recursive: true })

      // If the target is a symlink, renaming replaces it rather than following it.
      renameSync(stagedPath, target)
    }

    if (obsolete.size > 0) this.#saveManifest()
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
  #remove(path: string): void {
    const stats = this.#statWithoutSymlinks(path)
    if (stats === undefined || stats.isDirectory()) return
    unlinkSync(this.#resolve(path))

    for (const folder of listAncestors(path).reverse()) {
      if (this.#files.hasFolder(folder) || readdirSync(this.#resolve(folder)).length > 0) return
      rmdirSync(this.#resolve(folder))
    }
  }

  #saveManifest(): void {
    const manifest: Manifest = { prefix: this.#prefix, files: [...this.#files] }

    const temporaryPath = `${this.#manifestPath}.new`
    writeDurably(temporaryPath, JSON.stringify(manifest))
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

/** A key also decides whether the keys of its ancestors can have files, because they must be folders. */
function listAffectedPaths(path: string): string[] {
  return isValidPath(path) ? [path, ...listAncestors(path)] : [path]
}

function isValidPath(path: string): boolean {
  return path.split('/').every(isValidName)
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
