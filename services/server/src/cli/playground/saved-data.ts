// Implements `--dev --storage`, which preserves a playground's data and token while the developer edits the
// code and restarts the process.
//
// Replaying the log with edited reducers could produce a different state. A process that shuts down therefore
// compacts the log into a snapshot while it still has the old code. The next process adapts that snapshot to
// its own machine and hands it to all nodes. To find out what was edited, it compares its machine with the
// outline that the previous process left behind (see outline.ts).

import { cpSync, existsSync, mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { basename, join, resolve } from 'node:path'
import { promisify } from 'node:util'
import { type Machine, QuorateError, type Storage } from '@quorate/core'
import { carryOver, endOf, newGroup } from '@quorate/core/internal/tools'
import type { Stored } from '@quorate/core/ports'
import { openStorage } from '@quorate/storage'
import type { Logger } from 'pino'
import { generateToken } from '../../access/tokens.ts'
import { quote } from '../command-line/shell-words.ts'
import { findTypeConflict, listEdits, type Outline, outlineVersions } from './outline.ts'
import { nodeids } from './playground.ts'
import type { Disks, Stage } from './stage.ts'

type OutlinesByVersion = Readonly<Record<number, Outline>>

/** The differences in one machine version between the previous run and this one. */
interface VersionChange {
  readonly version: number
  readonly edits: readonly string[]
  readonly typeConflict: string | undefined
}

export class SavedData {
  /** The playground's access token, which is kept even if the data has to be set aside. */
  readonly token: string

  readonly #directory: string
  readonly #outlinePath: string

  /** A marker file that exists from when the nodes start until their data is compacted at shutdown. */
  readonly #unsavedMarkerPath: string

  readonly #machine: Machine
  readonly #log: Logger

  constructor(path: string, group: string, machine: Machine, log: Logger) {
    mkdirSync(path, { recursive: true, mode: 0o700 })
    this.token = readOrCreateToken(join(path, 'dev-token'))

    // Each group and machine gets its own subdirectory, so `--dev` never touches a real node's data.
    this.#directory = resolve(path, `dev-${encodeURIComponent(`${group}.${machine.name}`)}`)
    this.#outlinePath = join(this.#directory, 'outline.json')
    this.#unsavedMarkerPath = join(this.#directory, 'unsaved')
    this.#machine = machine
    this.#log = log
  }

  /**
   * Opens a stage on the saved data, and saves the data again when the stage closes. Data that is
   * incompatible with the machine is set aside, and the nodes then start empty.
   */
  async openStage(open: (disks: Disks) => Promise<Stage>): Promise<Stage> {
    await this.#adaptToMachine()
    writeFileSync(this.#unsavedMarkerPath, '')

    const disks: Disks = {
      open: (node) => openStorage({ path: this.#nodeDirectory(node) }),
      wipe: (node) => rmSync(this.#nodeDirectory(node), { recursive: true, force: true }),
    }
    const stage = await open(disks).catch(async (error) => {
      // Some nodes may have written to their logs before the startup failed.
      await this.#compact().catch(({ message }) => this.#log.warn(`The data was not saved: ${message}`))
      throw error
    })

    return {
      ...stage,
      close: async () => {
        await stage.close()
        await this.#compact()
        rmSync(this.#unsavedMarkerPath, { force: true })
      },
    }
  }

  async #adaptToMachine(): Promise<void> {
    const outlines = outlineVersions(this.#machine)
    const oldOutlines = this.#readOutlines()
    const changes = listChanges(oldOutlines ?? {}, outlines)

    if (changes.length > 0 && existsSync(this.#unsavedMarkerPath)) {
      this.#keepCopy('The last run did not save, so edited code repeats its log')
    } else if (oldOutlines !== null && !(this.#machine.version in oldOutlines)) {
      this.#keepCopy('A new version migrates the data only once')
    }

    try {
      const conflictingChange = changes.find(({ typeConflict }) => typeConflict !== undefined)
      await this.#compact(conflictingChange?.typeConflict)
      for (const change of changes) this.#warnAboutEdits(change)
    } catch (cause) {
      // A bug in the machine or a disk failure is no reason to start afresh.
      const incompatibility = describeIncompatibility(cause)
      if (incompatibility === null) {
        const { message } = cause as Error
        throw new Error(`${message}. The saved data is unchanged, in ${this.#directory}`, { cause })
      }
      this.#setAside(incompatibility)
    }

    this.#writeOutlines(outlines)
  }

  #readOutlines(): OutlinesByVersion | null {
    if (!existsSync(this.#outlinePath)) return null
    return JSON.parse(readFileSync(this.#outlinePath, 'utf8'))
  }

  #writeOutlines(outlines: OutlinesByVersion): void {
    const temporaryPath = `${this.#outlinePath}.new`

    mkdirSync(this.#directory, { recursive: true })
    writeFileSync(temporaryPath, JSON.stringify(outlines))
    renameSync(temporaryPath, this.#outlinePath)
  }

  #nodeDirectory(node: number): string {
    return join(this.#directory, `${node}`)
  }

  #timestampedPath(): string {
    return `${this.#directory}.${new Date().toISOString().replaceAll(':', '-')}`
  }

  #keepCopy(reason: string): void {
    const copyPath = this.#timestampedPath()
    cpSync(this.#directory, copyPath, { recursive: true, filter: (path) => basename(path) !== 'lock' })
    this.#log.info(`${reason}. A copy of the earlier data is in ${copyPath}`)
  }

  #warnAboutEdits({ version, edits }: VersionChange): void {
    const advice = `If version ${version} already runs in production, leave it as it was, and make the change in version ${version + 1}`
    this.#log.warn(`This save ${edits.join(', ')}. ${advice}`)
  }

  #setAside(reason: string): void {
    const asidePath = this.#timestampedPath()
    renameSync(this.#directory, asidePath)

    const moveNewDataAway = quote(['mv', this.#directory, `${asidePath}.fresh`])
    const moveOldDataBack = quote(['mv', asidePath, this.#directory])
    this.#log.warn(
      `The saved data does not fit the machine: ${reason}. The nodes start afresh, and the data is now in ${asidePath}. ` +
        `To get it back, stop the nodes, undo the change, and run: ${moveNewDataAway} && ${moveOldDataBack}`,
    )
  }

  /**
   * Replaces every node's data with the same snapshot of the newest state. Each node's replacement is atomic.
   *
   * @param typeConflict a reason to reject any existing data. It is thrown from here because opening the data
   * directories first proves that no other process is using them.
   */
  async #compact(typeConflict?: string): Promise<void> {
    const backends: Storage[] = []

    try {
      for (const node of nodeids) backends.push(await openStorage({ path: this.#nodeDirectory(node) }))

      const contents = await Promise.all(backends.map((storage) => storage.load()))
      const newest = contents
        .filter((stored) => stored !== null)
        .sort(compareLogs)
        .at(-1)
      if (newest === undefined || endOf(newest).index === 0) return
      if (typeConflict !== undefined) throw new QuorateError('MachineChanged', typeConflict)

      const snapshot = await carryOver(this.#machine, newest, ({ name, reason }) =>
        this.#log.warn(`The setting ${name} returns to its default: ${reason}`),
      )

      // Overwrite the source last, so that it still has the newest log if we are interrupted.
      const sourceIndex = contents.indexOf(newest)
      const otherIndexes = [...backends.keys()].filter((index) => index !== sourceIndex)
      for (const index of [...otherIndexes, sourceIndex]) {
        await writeSnapshot(backends[index] as Storage, nodeids[index] as number, newest, snapshot)
      }
    } finally {
      await Promise.all(backends.map((storage) => storage.close()))
    }
  }
}

function readOrCreateToken(path: string): string {
  if (!existsSync(path)) writeFileSync(path, generateToken(), { mode: 0o600 })

  const token = readFileSync(path, 'utf8').trim()
  if (token === '') throw new Error(`${path} is empty. Delete it`)
  return token
}

/** Lists the machine versions that exist in both runs and were edited in between. */
function listChanges(oldOutlines: OutlinesByVersion, newOutlines: OutlinesByVersion): VersionChange[] {
  const changes: VersionChange[] = []

  for (const [key, newOutline] of Object.entries(newOutlines)) {
    const version = Number(key)
    const oldOutline = oldOutlines[version]
    if (oldOutline === undefined) continue

    const edits = listEdits(oldOutline, newOutline)
    if (edits.length > 0) {
      changes.push({ version, edits, typeConflict: findTypeConflict(oldOutline, newOutline) })
    }
  }

  return changes
}

/** Explains why the machine cannot use the saved data, or returns `null` for any other error. */
function describeIncompatibility(error: unknown): string | null {
  if (!(error instanceof QuorateError)) return null

  switch (error.code) {
    case 'MachineChanged':
    case 'UnknownReducer':
      return error.message
    case 'VersionTooNew':
      return 'its version is lower'
    case 'VersionTooOld':
      return "its 'previous' lacks the saved version"
    default:
      return null
  }
}

/** Replaces one node's data with `bytes`, a snapshot of the state at the end of the log in `source`. */
async function writeSnapshot(
  storage: Storage,
  nodeid: number,
  source: Stored,
  bytes: Uint8Array,
): Promise<void> {
  const write = promisify(storage.write.bind(storage))
  const { owner, record } = newGroup(source, { nodeid, voters: nodeids })
  const end = endOf(source)

  // Keep the group id. A new one would look like a restore to services, and jobs would wait for an operator.
  const { group } = source.record

  await write({ chunk: { offset: 0, bytes } })
  await write({ owner, record: { ...record, group, digest: null }, snapshot: end, begin: end })
}

/**
 * Orders logs from oldest to newest: by epoch, because the latest epoch's log has every confirmed command,
 * and then by length. A node that has not run since the last compaction has no epoch.
 */
function compareLogs(a: Stored, b: Stored): number {
  return a.record.epoch.ballot.number - b.record.epoch.ballot.number || endOf(a).index - endOf(b).index
}
