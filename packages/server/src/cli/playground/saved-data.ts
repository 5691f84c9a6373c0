// `--dev --storage`: the data and the token of a playground survive the restart after each save.
//
// Edited code cannot repeat the log. So a process that stops replaces the log by a snapshot, while it still
// has the old code. The next process adapts this snapshot to its machine, and gives it to all nodes.

import { cpSync, existsSync, mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { basename, join, resolve } from 'node:path'
import { promisify } from 'node:util'
import { type Machine, QuorateError, type QuorateErrorCode, type Storage } from '@quorate/core'
import { carryOver, endOf, newGroup } from '@quorate/core/internal/tools'
import type { Stored } from '@quorate/core/ports'
import { openStorage } from '@quorate/storage'
import type { Logger } from 'pino'
import { generateToken } from '../../access/tokens.ts'
import { quote } from '../command-line/shell-words.ts'
import { findMisfit, listEdits, type Outline, outlineVersions } from './outline.ts'
import { nodeids } from './playground.ts'
import type { Disks, Stage } from './stage.ts'

/**
 * The errors of a machine that cannot use the saved data, each with its reason. `null`: the message is the
 * reason.
 */
const misfits: Partial<Record<QuorateErrorCode, string | null>> = {
  MachineChanged: null,
  UnknownReducer: null,
  VersionTooNew: 'its version is lower',
  VersionTooOld: "its 'previous' lacks the saved version",
}

export class SavedData {
  /** The token of the playground. It also survives a fresh start. */
  readonly token: string
  readonly #folder: string
  readonly #machine: Machine
  readonly #log: Logger

  /** @param path each group and machine has a subfolder. So `--dev` never touches the data of a real node */
  constructor(path: string, group: string, machine: Machine, log: Logger) {
    mkdirSync(path, { recursive: true, mode: 0o700 })
    const file = join(path, 'dev-token')
    if (!existsSync(file)) writeFileSync(file, generateToken(), { mode: 0o600 })
    this.token = readFileSync(file, 'utf8').trim()
    if (this.token === '') throw new Error(`${file} is empty. Delete it`)
    this.#folder = resolve(path, `dev-${encodeURIComponent(`${group}.${machine.name}`)}`)
    this.#machine = machine
    this.#log = log
  }

  /**
   * Opens a stage with the saved data, which it saves again when it closes. Data that does not fit is moved
   * aside.
   */
  async openStage(open: (disks: Disks) => Promise<Stage>): Promise<Stage> {
    await this.#prepare()
    const stage = await open({
      open: (node) => openStorage({ path: join(this.#folder, `${node}`) }),
      wipe: (node) => rmSync(join(this.#folder, `${node}`), { recursive: true, force: true }),
    }).catch(async (error) => {
      // The nodes may have run before the start failed.
      await this.#save().catch(({ message }) => this.#log.warn(`The data was not saved: ${message}`))
      throw error
    })
    const close = async (): Promise<void> => {
      await stage.close()
      await this.#save()
      rmSync(this.#unsavedMark, { force: true })
    }
    return { ...stage, close }
  }

  async #prepare(): Promise<void> {
    const file = join(this.#folder, 'outline.json')
    const outlines = outlineVersions(this.#machine)
    const earlier: typeof outlines = existsSync(file) ? JSON.parse(readFileSync(file, 'utf8')) : {}
    const compare = <Result>(how: (before: Outline, now: Outline) => Result) =>
      Object.entries(outlines).flatMap(([key, now]) => {
        const before = earlier[Number(key)]
        return before === undefined ? [] : [{ version: Number(key), result: how(before, now) }]
      })
    const edited = compare(listEdits).filter(({ result }) => result.length > 0)
    if (edited.length > 0 && existsSync(this.#unsavedMark)) {
      this.#keepCopy('The last run did not save, so edited code repeats its log')
    } else if (existsSync(file) && !(this.#machine.version in earlier)) {
      this.#keepCopy('A new version migrates the data only once')
    }
    try {
      await this.#save(compare(findMisfit).find(({ result }) => result)?.result)
      for (const { version, result } of edited) this.#warn(version, result)
    } catch (error) {
      this.#moveAside(error as Error)
    }
    mkdirSync(this.#folder, { recursive: true })
    writeFileSync(`${file}.new`, JSON.stringify(outlines))
    renameSync(`${file}.new`, file)
    writeFileSync(this.#unsavedMark, '')
  }

  /** This file exists from the start of the nodes until their data is saved. */
  get #unsavedMark(): string {
    return join(this.#folder, 'unsaved')
  }

  #nameCopy(): string {
    return `${this.#folder}.${new Date().toISOString().replaceAll(':', '-')}`
  }

  #keepCopy(reason: string): void {
    const copy = this.#nameCopy()
    cpSync(this.#folder, copy, { recursive: true, filter: (path) => basename(path) !== 'lock' })
    this.#log.info(`${reason}. A copy of the earlier data is in ${copy}`)
  }

  #warn(version: number, edits: readonly string[]): void {
    const advice = `If version ${version} already runs in production, leave it as it was, and make the change in version ${version + 1}`
    this.#log.warn(`This save ${edits.join(', ')}. ${advice}`)
  }

  /** @throws {Error} the error is no misfit, but a bug in the machine, or a problem of the disk */
  #moveAside(error: Error): void {
    const reason = error instanceof QuorateError ? misfits[error.code] : undefined
    if (reason === undefined) {
      throw new Error(`${error.message}. The saved data is unchanged, in ${this.#folder}`, { cause: error })
    }
    const aside = this.#nameCopy()
    renameSync(this.#folder, aside)
    const [from, to, fresh] = [aside, this.#folder, `${aside}.fresh`].map((path) => quote([path]))
    this.#log.warn(
      `The saved data does not fit the machine: ${reason ?? error.message}. The nodes start afresh, and the data is now in ${aside}. ` +
        `To get it back, stop the nodes, undo the change, and run: mv ${to} ${fresh} && mv ${from} ${to}`,
    )
  }

  /**
   * Replaces the storage of each node by a snapshot of the newest state. Each write is atomic, and all have
   * the same data.
   *
   * @param misfit fails with this reason, but only once it is certain that no other process uses the data
   */
  async #save(misfit?: string): Promise<void> {
    const storages: Storage[] = []
    try {
      for (const node of nodeids) storages.push(await openStorage({ path: join(this.#folder, `${node}`) }))
      const contents = await Promise.all(storages.map((storage) => storage.load()))
      const newest = contents
        .filter((each) => each !== null)
        .sort(compareLogs)
        .at(-1)
      if (newest === undefined || endOf(newest).index === 0) return
      if (misfit !== undefined) throw new QuorateError('MachineChanged', misfit)
      const bytes = await carryOver(this.#machine, newest, ({ name, reason }) =>
        this.#log.warn(`The setting ${name} returns to its default: ${reason}`),
      )
      const end = endOf(newest)
      // With another id, services would take the save for a restore. The jobs would then wait for an
      // operator.
      const { group } = newest.record
      // The source comes last. After an interrupted save, it still has the newest log.
      const source = contents.indexOf(newest)
      const order = [...storages.entries()].sort(([a], [b]) => Number(a === source) - Number(b === source))
      for (const [place, storage] of order) {
        const write = promisify(storage.write.bind(storage))
        const { owner, record } = newGroup(newest, { nodeid: nodeids[place], voters: nodeids })
        await write({ chunk: { offset: 0, bytes } })
        await write({ owner, record: { ...record, group, digest: null }, snapshot: end, begin: end })
      }
    } finally {
      await Promise.all(storages.map((storage) => storage.close()))
    }
  }
}

/**
 * The log of the latest epoch has all confirmed commands. A node that has not run since a save has no epoch.
 */
const compareLogs = (a: Stored, b: Stored): number =>
  a.record.epoch.ballot.number - b.record.epoch.ballot.number || endOf(a).index - endOf(b).index
