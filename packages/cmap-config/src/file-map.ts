import { readFile, stat } from 'node:fs/promises'
import { setTimeout as sleep } from 'node:timers/promises'
import { CorosyncError, callHandler, checkedDelayMs } from '@quorate/corosync-ffi'
import { covers, iterateChanges, KnownEntries } from './changes.ts'
import { endedError } from './cmap/session.ts'
import { bareValue, type CmapType, type CmapValue, type CmapValues } from './cmap/values.ts'
import type { ChangesOptions, CmapChanges, CmapEntry, CmapKeys, ConfigMap, Tracking } from './config-map.ts'
import { ConfigFileError, readConf, readJson } from './file-entries.ts'

export interface FileMapOptions {
  readonly path: string
  /**
   * Time in ms between two checks of the file. A changed file is read when two checks in a row find the same
   * version. While it is unreadable or invalid, each check tries again. Default: 200.
   */
  readonly lookIntervalMs?: number
  /** Called after each change that makes the file unreadable or invalid. The last valid contents stay in use. */
  failed?(error: ConfigFileError): void
}

/**
 * The entries of a file. In JSON, nested objects become keys with dots, and arrays become keys with positions. The keys
 * of a corosync.conf have the names and types that Corosync would give them.
 *
 * The map is read-only. When the file changes, all differences are reported as one set with the cause `reload`.
 *
 * @example
 * const map = await FileMap.open({ path: 'service.json', failed: (error) => console.error(error.message) })
 * await map.get('service.limit', 'uint32') // 5, if the file is { "service": { "limit": 5 } }
 */
export class FileMap implements ConfigMap {
  readonly #options: FileMapOptions
  readonly #known = new KnownEntries()
  readonly #trackings = new Set<{ readonly keys: CmapKeys; handler(changes: CmapChanges): void }>()
  readonly #ending = new AbortController()
  /** Version of the file and message of the last error; empty after a success. */
  #lastFailure = ''
  /** Resolves when the file is no longer followed. */
  #following: Promise<void> | undefined

  private constructor(options: FileMapOptions) {
    this.#options = options
  }

  /**
   * Reads the file, and follows its changes until `close`.
   *
   * @throws {ConfigFileError} the file cannot be read or is not valid; names the line
   * @throws {RangeError} `lookIntervalMs` is not a number above 0
   */
  static async open(options: FileMapOptions): Promise<FileMap> {
    const intervalMs = checkedDelayMs('lookIntervalMs', options.lookIntervalMs ?? 200)
    const map = new FileMap(options)
    map.#known.settle(await readEntries(options.path))
    map.#known.flush()
    map.#following = map.#follow(intervalMs)
    return map
  }

  get(key: string): Promise<CmapValue>
  get<Type extends CmapType>(key: string, type: Type): Promise<CmapValues[Type]>
  async get(key: string, type?: CmapType): Promise<CmapValue | CmapValues[CmapType]> {
    this.#requireOpen('get')
    const found = this.#known.get(key)
    if (found === undefined)
      throw new CorosyncError('CS_ERR_NOT_EXIST', 'get', `${this.#options.path} has no key "${key}".`)
    return type === undefined ? found : bareValue(found, type, key)
  }

  async entries(prefix = ''): Promise<CmapEntry[]> {
    this.#requireOpen('entries')
    return this.#entries({ prefix })
  }

  async track(keys: CmapKeys, handler: (changes: CmapChanges) => void): Promise<Tracking> {
    this.#requireOpen('track')
    const tracking = { keys, handler }
    this.#trackings.add(tracking)
    return { entries: this.#entries(keys), stop: () => this.#trackings.delete(tracking) }
  }

  changes(keys: CmapKeys, options?: ChangesOptions): AsyncIterableIterator<CmapChanges> {
    return iterateChanges(this, this.#ending.signal, keys, options)
  }

  async close(): Promise<void> {
    this.#ending.abort()
    this.#trackings.clear()
    await this.#following
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  #entries(keys: CmapKeys): CmapEntry[] {
    return this.#known.entries.filter(({ key }) => covers(keys, key))
  }

  #requireOpen(call: string): void {
    if (this.#ending.signal.aborted) throw endedError(call, 'close')
  }

  /**
   * Reads each new version of the file, until `close`. This polls the path, because `fs.watch` does not notice when a
   * symbolic link on the path is replaced. Kubernetes updates files in this way.
   *
   * Two checks in a row must find the same new version, so that no half-written file is read. This method does not know
   * which version `open` has read. It therefore reads the file at least once more.
   */
  async #follow(intervalMs: number): Promise<void> {
    const { signal } = this.#ending
    let [lastVersion, readVersion] = ['', '']
    for (;;) {
      await sleep(intervalMs, undefined, { signal }).catch(() => {})
      if (signal.aborted) return
      const version = await versionOf(this.#options.path)
      const isQuiet = version === lastVersion
      lastVersion = version
      if (isQuiet && version !== readVersion) readVersion = (await this.#readAgain(version)) ? version : ''
    }
  }

  /** Returns whether the file could be read. If not, `#follow` tries again at the next check. */
  async #readAgain(version: string): Promise<boolean> {
    try {
      this.#known.settle(await readEntries(this.#options.path))
    } catch (error) {
      if (!(error instanceof ConfigFileError)) throw error
      const failure = `${version} ${error.message}`
      const isNew = failure !== this.#lastFailure
      this.#lastFailure = failure
      if (isNew && !this.#ending.signal.aborted) callHandler(this.#options.failed, error)
      return false
    }
    this.#lastFailure = ''
    const all = this.#known.flush()
    // Handlers may start and stop trackings. This loop runs over a copy, so that it skips the new ones: their entries
    // already contain these changes.
    for (const tracking of [...this.#trackings]) {
      if (!this.#trackings.has(tracking)) continue
      const differences = all.filter(({ key }) => covers(tracking.keys, key))
      if (differences.length > 0) callHandler(tracking.handler, { cause: 'reload', differences })
    }
    return true
  }
}

async function readEntries(path: string): Promise<CmapEntry[]> {
  const text = await readFile(path, 'utf8').catch((error: Error) => {
    throw new ConfigFileError(path, undefined, `It cannot be read (${error.message}).`, error)
  })
  return path.endsWith('.json') ? readJson(text, path) : readConf(text, path)
}

/** Returns a string that differs for each version of the file. */
async function versionOf(path: string): Promise<string> {
  try {
    const { dev, ino, size, mtimeNs, ctimeNs } = await stat(path, { bigint: true })
    return [dev, ino, size, mtimeNs, ctimeNs].join()
  } catch (error) {
    return String(error)
  }
}
