import { EventEmitter, once } from 'node:events'
import { isDeepStrictEqual } from 'node:util'
import { checkOptions } from '@quorate/util'
import type { StandardSchemaV1 } from '@standard-schema/spec'
import type { CmapKeys, ConfigSource, SourceChanges, SourceValue } from '../config-map.ts'
import type { AcceptedInput } from './accepted-input.ts'
import { isJsonDocument } from './convert.ts'
import { ConfigError, type ConfigProblem, describeProblems, reportNew } from './problems.ts'
import { type Accepted, accept, acceptChanges, type Readings, toRawValue } from './schema.ts'
import { Shape } from './shape.ts'

export interface LiveConfigOptions<Schema extends StandardSchemaV1> {
  /** A `Cmap`, a `MemoryMap`, or a `StoreClient`. In the store, slashes take the place of dots. */
  readonly map: ConfigSource

  /**
   * Section of the map, with or without the final dot: `service` stands for all keys that start with
   * `service.`. In the store, `''` stands for all keys.
   */
  readonly prefix: string

  /**
   * Schema of any library that implements Standard Schema and Standard JSON Schema. Its defaults apply to
   * missing keys.
   */
  readonly schema: Schema

  /** Called with new problems. Default: emits a process warning with the code `QUORATE_CONFIG_INVALID`. */
  invalid?(problems: readonly ConfigProblem[]): void
}

/**
 * Opens a configuration that follows the map. The keys below the prefix become one object: dots separate its
 * levels. The schema's JSON Schema says which levels are arrays, and to which type each value is converted: a
 * number, a boolean, a string, or an array or object from JSON. Durations and sizes may have units, if the
 * key has a name like `ttlMs` or `bytesMax`.
 *
 * If a value cannot be converted, or the schema rejects it, `problems` lists its key. The last valid value
 * stays in use, or the schema's default if there was none. If the configuration is then still invalid, the
 * whole change is ignored.
 *
 * - A key that the schema does not declare is a problem, and so is such a field in JSON. `z.looseObject`
 *   allows both.
 * - If the schema rejects unknown keys (`z.strictObject`), a misspelt key leaves its whole section unchanged.
 * - A key cannot be both a value and a section. If there are `a` and `a.b`, one of them is a problem.
 * - A JSON document under the name of the prefix itself is not read, and is a problem.
 *
 * ```ts
 * const schema = z.object({ batchMax: z.number().default(100) })
 * const config = await liveConfig({ map, prefix: 'service', schema })
 * config.value.batchMax // 100
 * config.on('change', ({ value, differences }) => console.log(value.batchMax, differences))
 * ```
 *
 * @throws {ConfigError} the schema rejects the configuration and has no default; lists all problems
 * @throws {TypeError} an option is unknown, or `schema` does not implement Standard Schema and its JSON Schema
 */
export async function liveConfig<Schema extends StandardSchemaV1>(
  options: LiveConfigOptions<Schema>,
): Promise<LiveConfig<StandardSchemaV1.InferOutput<Schema>>> {
  type Value = StandardSchemaV1.InferOutput<Schema>
  checkOptions(options, { map: true, prefix: true, schema: true, invalid: true })
  const { map, schema, invalid = emitProcessWarning } = options
  checkSchema(schema)

  const { separator = '.' } = map
  const needsSeparator = options.prefix !== '' && !options.prefix.endsWith(separator)
  const prefix = needsSeparator ? options.prefix + separator : options.prefix

  return LiveConfig.open({
    map,
    prefix,
    separator,
    schema: schema as StandardSchemaV1<unknown, Value>,
    invalid,
  })
}

function checkSchema(schema: StandardSchemaV1): void {
  if (typeof schema?.['~standard']?.validate !== 'function') {
    throw new TypeError(
      'liveConfig: the schema does not implement Standard Schema: it has no "~standard". Use zod 4.2 or later, for example.',
    )
  }

  const { problem } = Shape.of(schema)
  if (problem !== null) {
    throw new TypeError(
      `liveConfig needs the schema's JSON Schema to convert values, but ${problem}. Use zod 4.2 or later, or wrap the schema, as with valibot's toStandardJsonSchema.`,
    )
  }
}

function emitProcessWarning(problems: readonly ConfigProblem[]): void {
  const summary =
    'The last valid values or the defaults are used, because parts of the configuration are invalid'
  const message = `${summary}: ${describeProblems(problems)}`
  process.emitWarning(message, { code: 'QUORATE_CONFIG_INVALID' })
}

/**
 * A key whose value has changed. Keys that the schema ignores are listed, too, but cause no `ConfigChange` on
 * their own if the configuration consists of plain values.
 */
export interface ConfigDifference {
  /** Full name of the key in the map. */
  readonly key: string

  /** Value as the schema has read it; `undefined` if the key was deleted and the schema's default applies. */
  readonly value: unknown

  /** `undefined` if the key is new. */
  readonly oldValue: unknown
}

/** Changes that are reported together, such as those of a reload. */
export interface ConfigChange<T> {
  readonly cause: SourceChanges['cause']

  /** The whole configuration after the change. */
  readonly value: T

  /** The whole configuration before the change. */
  readonly oldValue: T

  readonly differences: readonly ConfigDifference[]
}

type Settings<T> = Required<LiveConfigOptions<StandardSchemaV1<unknown, T>>> & {
  readonly separator: string
}

interface Outcome<T> {
  /** `null` if the configuration cannot be used. */
  readonly accepted: Accepted<T> | null

  readonly problems: readonly ConfigProblem[]
}

/** See {@link liveConfig}. Closing it does not close the map. */
export class LiveConfig<T> implements AsyncDisposable {
  /** Prefix of the keys, with its final dot or slash. */
  readonly prefix: string

  readonly #separator: string
  readonly #schema: StandardSchemaV1<unknown, T>
  readonly #onInvalid: (problems: readonly ConfigProblem[]) => void

  /** Emits `change`, with `undefined` when the configuration is closed. */
  readonly #emitter = new EventEmitter().setMaxListeners(0)

  /** Values in the map by their path below the prefix. */
  readonly #rawValues = new Map<string, unknown>()

  /**
   * Changes that were not evaluated yet. They are evaluated one after the other, so a slow schema never
   * replaces a newer value by an older one.
   */
  readonly #pending: SourceChanges[] = []

  readonly #trackings = new DisposableStack()

  /** `null` until the first evaluation has ended. */
  #current: Accepted<T> | null = null

  /** The schema's input for `#current`; `null` while the schema rejects any key. */
  #input: AcceptedInput | null = null

  #problems: readonly ConfigProblem[] = []

  /** Holds a problem while there is a JSON document under the name of the prefix. */
  #documentProblems: readonly ConfigProblem[] = []

  /** Empty until the map stops reporting changes, and then holds the reason. */
  #trackingProblems: readonly ConfigProblem[] = []

  /** Starts as true, so that changes wait for the first evaluation. */
  #isEvaluating = true

  #isClosed = false

  private constructor({ prefix, separator, schema, invalid }: Settings<T>) {
    this.#separator = separator
    this.prefix = prefix
    this.#schema = schema
    this.#onInvalid = invalid
  }

  /** Internal: applications call `liveConfig`. */
  static async open<T>(settings: Settings<T>): Promise<LiveConfig<T>> {
    const config = new LiveConfig(settings)
    const { map, prefix } = settings

    try {
      const entries = await config.#track(map, { prefix }, (changes) => config.#enqueue(changes))
      config.#record(entries.map((entry) => ({ key: entry.key, value: entry })))
      await config.#trackDocument(map)

      const { accepted, problems } = await config.#evaluate()
      if (accepted === null) throw new ConfigError(prefix, [...problems, ...config.#documentProblems])

      config.#current = accepted
      config.#recordAndReportProblems(problems)
    } catch (error) {
      config.#trackings.dispose()
      throw error
    }

    void config.#evaluatePending()
    return config
  }

  /** The current configuration, frozen. */
  get value(): T {
    return (this.#current as Accepted<T>).value
  }

  /** Keys whose values are not used now, with the reasons. */
  get problems(): readonly ConfigProblem[] {
    return [...this.#problems, ...this.#documentProblems, ...this.#trackingProblems]
  }

  /**
   * Calls `listener` after each set of changes that affects the value. Returns a function that removes the
   * listener. An error that the listener throws becomes an uncaught exception and affects no other listener.
   */
  on(_: 'change', listener: (change: ConfigChange<T>) => void): () => void {
    const notify = (change: ConfigChange<T> | undefined): void =>
      queueMicrotask(() => {
        // The listener may have been removed meanwhile.
        if (change !== undefined && this.#emitter.listeners('change').includes(notify)) listener(change)
      })

    this.#emitter.on('change', notify)
    return () => this.#emitter.off('change', notify)
  }

  /**
   * Resolves with the next change.
   *
   * @throws {Error} the configuration was closed, or `signal` was aborted (throws its reason)
   */
  async next(options: { readonly signal?: AbortSignal | undefined } = {}): Promise<ConfigChange<T>> {
    checkOptions(options, { signal: true })
    const { signal } = options

    // `once` rejects with an `AbortError`, but callers expect the signal's own reason.
    const throwAbortReason = (): never => {
      throw signal?.reason
    }

    if (!this.#isClosed) {
      const [change] = await once(this.#emitter, 'change', { signal }).catch(throwAbortReason)
      if (change !== undefined) return change
    }

    throw new Error(`The live configuration of '${this.prefix}' is closed, so it does not change any more.`)
  }

  /** Stops following the map. `value` keeps the last configuration. */
  async close(): Promise<void> {
    this.#isClosed = true
    this.#trackings.dispose()
    this.#emitter.emit('change', undefined)
    this.#emitter.removeAllListeners()
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  /** The prefix without its final separator. Problems with the whole configuration use it as their key. */
  get #sectionKey(): string {
    return this.prefix.slice(0, -1)
  }

  /** Tracks keys until the configuration is closed, and returns their current entries. */
  async #track(map: ConfigSource, keys: CmapKeys, handler: (changes: SourceChanges) => void) {
    const tracking = await map.track(keys, handler, (error) => this.#onTrackingFailed(error))
    this.#trackings.defer(() => tracking.stop())
    return tracking.entries
  }

  /** Watches for the mistake of storing the whole configuration in one key, which lies outside the prefix. */
  async #trackDocument(map: ConfigSource): Promise<void> {
    const key = this.#sectionKey
    if (key === '') return

    const reason = `this JSON document is not read. Store each of its fields in its own key, as in ${this.prefix}NAME`
    const check = (entry: SourceValue | undefined): void => {
      const problems = isJsonDocument(entry?.value) ? [{ key, reason }] : []
      reportNew(this.#documentProblems, problems, this.#onInvalid)
      this.#documentProblems = problems
    }

    const entries = await this.#track(map, { key }, ({ differences }) => {
      for (const difference of differences) {
        if (difference.key === key) check(difference.value)
      }
    })
    check(entries.find((entry) => entry.key === key))
  }

  #enqueue(changes: SourceChanges): void {
    this.#pending.push(changes)
    if (!this.#isEvaluating) void this.#evaluatePending()
  }

  #onTrackingFailed({ message }: Error): void {
    // Both trackings usually fail for the same reason.
    if (this.#trackingProblems.length > 0) return

    this.#trackingProblems = [{ key: this.#sectionKey, reason: `it is no longer followed: ${message}` }]
    reportNew([], this.#trackingProblems, this.#onInvalid)
  }

  async #evaluatePending(): Promise<void> {
    this.#isEvaluating = true

    while (this.#pending.length > 0) {
      const changes = this.#pending.shift() as SourceChanges
      const changedValues = this.#record(changes.differences)

      const { accepted, problems } = (await this.#evaluateChanges(changedValues)) ?? (await this.#evaluate())
      if (this.#isClosed) return

      this.#recordAndReportProblems(problems)
      if (accepted !== null) this.#adopt(changes.cause, accepted)
    }

    this.#isEvaluating = false
  }

  /** Returns the new raw values by path, with `undefined` for a deleted key. */
  #record(differences: SourceChanges['differences']): Readings {
    const changedValues = new Map<string, unknown>()

    for (const { key, value } of differences) {
      const path = key.slice(this.prefix.length)
      if (value === undefined) this.#rawValues.delete(path)
      else this.#rawValues.set(path, toRawValue(value))
      changedValues.set(path, this.#rawValues.get(path))
    }

    return changedValues
  }

  /** Returns `null` if the changes need a full evaluation. */
  async #evaluateChanges(changedValues: Readings): Promise<Outcome<T> | null> {
    if (this.#input === null) return null

    const { readings } = this.#current as Accepted<T>
    const accepted = await acceptChanges(this.#schema, this.#input, changedValues, readings)
    if (accepted === null) return null

    deepFreeze(accepted.value)
    return { accepted, problems: this.#problems }
  }

  async #evaluate(): Promise<Outcome<T>> {
    // A key equal to the prefix is reported separately, because its path, '', means the whole configuration.
    const rawValues = new Map(this.#rawValues)
    const hasNamelessKey = rawValues.has('')
    rawValues.delete('')

    const { accepted, rejections, input } = await accept(
      this.#schema,
      rawValues,
      this.#current?.readings ?? null,
      this.#separator,
    )
    this.#input = input
    if (accepted !== null) deepFreeze(accepted.value)

    const problems = [...rejections].map(([path, reason]) => ({
      key: path === '' ? this.#sectionKey : this.prefix + path,
      reason,
    }))
    if (hasNamelessKey) problems.push({ key: this.prefix, reason: 'the key needs a name after the prefix' })

    return { accepted, problems }
  }

  #adopt(cause: SourceChanges['cause'], accepted: Accepted<T>): void {
    const before = this.#current as Accepted<T>
    const differences = listDifferences(this.prefix, before.readings, accepted.readings)

    if (differences.length === 0 || isSamePlainValue(accepted.value, before.value)) {
      // Keep the old object, so that its identity changes only with its content.
      this.#current = { ...accepted, value: before.value }
      return
    }

    this.#current = accepted
    this.#emitter.emit('change', { cause, value: accepted.value, oldValue: before.value, differences })
  }

  #recordAndReportProblems(problems: readonly ConfigProblem[]): void {
    reportNew(this.#problems, problems, this.#onInvalid)
    this.#problems = problems
  }
}

function listDifferences(prefix: string, before: Readings, after: Readings): ConfigDifference[] {
  const differences: ConfigDifference[] = []

  for (const [path, oldValue] of before) {
    const value = after.get(path)
    const isSame = Object.is(value, oldValue) || isDeepStrictEqual(value, oldValue)
    if (!isSame) differences.push({ key: prefix + path, value, oldValue })
  }
  for (const [path, value] of after) {
    if (!before.has(path)) differences.push({ key: prefix + path, value, oldValue: undefined })
  }

  return differences
}

/** Deep equality proves nothing about other values, because it cannot see inside a `Temporal.Duration`. */
function isSamePlainValue(a: unknown, b: unknown): boolean {
  return isDeepStrictEqual(a, b) && isDeeplyPlain(a)
}

function isDeeplyPlain(value: unknown, seen: Set<unknown> = new Set()): boolean {
  if (typeof value !== 'object' || value === null) return true
  if (value instanceof Uint8Array || seen.has(value)) return true

  seen.add(value)
  return isPlain(value) && Object.values(value).every((child) => isDeeplyPlain(child, seen))
}

/**
 * Freezes plain objects and arrays at all levels, since all readers share them. Frozen objects are not
 * skipped, because they can contain others that are not frozen. `seen` ends the recursion if an object
 * contains itself.
 */
function deepFreeze(value: unknown, seen: Set<unknown> = new Set()): void {
  if (!isPlain(value) || seen.has(value)) return

  seen.add(value)
  Object.freeze(value)
  for (const child of Object.values(value)) deepFreeze(child, seen)
}

/** Returns whether `value` is an array or a plain object, including one from another realm. */
function isPlain(value: unknown): value is Readonly<Record<string, unknown>> {
  if (typeof value !== 'object' || value === null) return false

  const prototype = Object.getPrototypeOf(value)
  return Array.isArray(value) || prototype === null || Object.getPrototypeOf(prototype) === null
}
