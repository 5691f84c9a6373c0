// `--dev --storage`: the data and the token of a playground survive the restart after each save.

import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { QuorateError, type QuorateErrorCode } from '@quorate/core'
import { openStorage } from '@quorate/storage'
import type { Logger } from 'pino'
import { generateToken } from '../../access/tokens.ts'
import type { Disks, Stage } from './stage.ts'

/** The errors of a machine that cannot use the stored data, each with the edit that causes it. */
const misfits: Partial<Record<QuorateErrorCode, string>> = {
  MachineChanged: 'it has changed without a new version',
  UnknownReducer: 'it lacks a stored command',
  VersionTooNew: 'its version is lower',
  VersionTooOld: "its 'previous' lacks the stored version",
}

export class SavedData {
  /** The token of the playground. It also survives a fresh start. */
  readonly token: string
  readonly #folder: string

  /**
   * @param path the nodes use only a subfolder, so that a fresh start never deletes the data of a real node
   * @param owner names the group and the machine. Each owner has separate data
   */
  constructor(path: string, owner: string) {
    mkdirSync(path, { recursive: true, mode: 0o700 })
    const file = join(path, 'dev-token')
    if (!existsSync(file)) writeFileSync(file, generateToken(), { mode: 0o600 })
    this.token = readFileSync(file, 'utf8').trim()
    if (this.token === '') throw new Error(`${file} is empty. Delete it`)
    this.#folder = resolve(path, `dev-${encodeURIComponent(owner)}`)
  }

  /** Opens a stage with the saved data, or with empty disks if the machine no longer fits that data. */
  async openStage(open: (disks: Disks) => Promise<Stage>, log: Logger): Promise<Stage> {
    const disks: Disks = {
      open: (node) => openStorage({ path: join(this.#folder, `${node}`) }),
      wipe: (node) => rmSync(join(this.#folder, `${node}`), { recursive: true, force: true }),
    }
    try {
      return await open(disks)
    } catch (error) {
      const reason = error instanceof QuorateError && misfits[error.code]
      if (!reason) throw error
      log.warn(`The machine no longer fits the saved data, because ${reason}. Starting afresh`)
      rmSync(this.#folder, { recursive: true })
      return open(disks)
    }
  }
}
