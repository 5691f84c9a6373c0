import type { Replica } from '@quorate/core'
import { checkOptions } from '@quorate/util'
import { isKey, keyRule } from './cmap/keys.ts'
import type { ConfigMap } from './config-map.ts'
import { liveConfig } from './live-config/live-config.ts'
import { nest } from './live-config/nest.ts'
import { type ConfigProblem, describeProblems, reportNew } from './live-config/problems.ts'
import { reportRejectedKeys } from './rejected-keys.ts'
import { named, section, toSchema, wholeNumber } from './schemas/sections.ts'

/** The parts of a replica that `tuneReplica` needs. Replicas of @quorate/core have them. */
export interface TunableReplica {
  readonly status: { readonly group: string; readonly ended: Error | null }

  /** If present, rejected keys also appear in the replica's `status.problems`. */
  readonly internals?: Replica['internals']

  readonly admin: {
    /**
     * Throws without changing anything if it rejects a value. `undefined` restores the value that the replica
     * was opened with.
     */
    tune(changes: { readonly limits?: object; readonly timeouts?: object }): void
  }
}

export interface TuneReplicaOptions {
  /** Prefix of the keys. Default: `quorate.GROUP`. Required if the group's name cannot be part of a key. */
  readonly prefix?: string

  /** Called with new problems. Default: emits a process warning with the code `QUORATE_TUNING_REJECTED`. */
  warning?(problems: readonly ConfigProblem[]): void
}

/** See {@link tuneReplica}. */
export interface ReplicaTuning extends AsyncDisposable {
  /** Keys whose values are not used now, with the reasons. */
  readonly problems: readonly ConfigProblem[]

  /** Stops following the map. Limits and timeouts stay as they are. */
  close(): Promise<void>
}

/** Limits or timeouts by name, such as `batchCommandsMax`. */
type Values = Readonly<Record<string, number>>
type Settings = Readonly<Record<'limits' | 'timeouts', Values>>

const settingsSchema = toSchema(
  section<Settings>({ limits: ['limits', named(wholeNumber)], timeouts: ['timeouts', named(wholeNumber)] }),
)

/**
 * Sets the limits and timeouts of a replica from the keys `quorate.GROUP.limits.*` and
 * `quorate.GROUP.timeouts.*` of this node's map, now and when they change. The names are those of the options
 * of `openReplica`. When a key is deleted, the replica returns to the value that it was opened with.
 *
 * ```ts
 * const tuning = await tuneReplica(replica, map)
 * // corosync-cmapctl -s quorate.counter.limits.batchCommandsMax u32 64
 * ```
 */
export async function tuneReplica(
  replica: TunableReplica,
  map: Pick<ConfigMap, 'track'>,
  options: TuneReplicaOptions = {},
): Promise<ReplicaTuning> {
  checkOptions(options, { prefix: true, warning: true })

  // The default includes the final dot. `liveConfig` would not add it if the group's name ended with a dot.
  const { prefix = `quorate.${replica.status.group}.`, warning = emitProcessWarning } = options

  // A prefix is not a complete key, so validate a sample key below it.
  if (!isKey(`${prefix}.limits.x`)) {
    const problem = `"${prefix}" cannot be part of a key (the group is "${replica.status.group}")`
    const hint = "Choose another prefix: { prefix: 'quorate.NAME' }."
    throw new RangeError(`tuneReplica: ${problem}. A key has ${keyRule}. ${hint}`)
  }

  const config = await liveConfig({ map, prefix, schema: settingsSchema, invalid: warning })
  const tuner = new Tuner(replica, config.prefix)

  let rejected: readonly ConfigProblem[] = []
  const applyConfig = (): void => {
    if (replica.status.ended !== null) {
      void config.close()
      return
    }

    const rejectedNow = tuner.apply(config.value)
    reportNew(rejected, rejectedNow, warning)
    rejected = rejectedNow
  }

  config.on('change', applyConfig)
  applyConfig()

  const listProblems = (): ConfigProblem[] => [...config.problems, ...rejected]
  const stopReports = replica.internals && reportRejectedKeys(replica.internals, listProblems)

  const close = (): Promise<void> => {
    stopReports?.()
    return config.close()
  }
  return {
    get problems() {
      return listProblems()
    },
    close,
    [Symbol.asyncDispose]: close,
  }
}

function emitProcessWarning(problems: readonly ConfigProblem[]): void {
  const message = `Some settings of a replica are not used: ${describeProblems(problems)}`
  process.emitWarning(message, { code: 'QUORATE_TUNING_REJECTED' })
}

/** A limit or a timeout. */
interface Setting {
  /** For example, `limits.batchCommandsMax`. */
  readonly path: string

  /** `undefined` restores the value that the replica was opened with. */
  readonly value: number | undefined
}

/** Applies as many settings as the replica accepts. */
class Tuner {
  readonly #replica: TunableReplica
  readonly #prefix: string

  /** Paths that the replica has accepted. Only these are restored when their keys are deleted. */
  readonly #appliedPaths = new Set<string>()

  constructor(replica: TunableReplica, prefix: string) {
    this.#replica = replica
    this.#prefix = prefix
  }

  /**
   * Applies all settings in the map, not only the changed ones, because the replica may now accept a setting
   * that it rejected before. Returns the rejected settings.
   */
  apply(settings: Settings): ConfigProblem[] {
    const present = Object.entries<Values>(settings).flatMap(([kind, values]) =>
      Object.entries(values).map(([name, value]) => ({ path: `${kind}.${name}`, value })),
    )
    const deleted = [...this.#appliedPaths]
      .filter((path) => !present.some((setting) => setting.path === path))
      .map((path) => ({ path, value: undefined }))
    const changes = [...present, ...deleted]

    const rejection = this.#tryTune(changes)
    if (rejection === null) return []

    return this.#tuneEach(changes)
  }

  /**
   * Sets each setting separately, so that a rejected one does not prevent the others. Then tries the rejected
   * ones again, because a setting can depend on another.
   */
  #tuneEach(settings: readonly Setting[]): ConfigProblem[] {
    const rejected: Setting[] = []
    const problems: ConfigProblem[] = []

    for (const setting of settings) {
      const reason = this.#tryTune([setting])
      if (reason === null) continue

      rejected.push(setting)
      problems.push({ key: this.#prefix + setting.path, reason })
    }

    const hasMadeProgress = rejected.length < settings.length
    if (rejected.length > 0 && hasMadeProgress) return this.#tuneEach(rejected)

    return problems
  }

  /** Applies all of the settings or none. Returns why the replica rejected them, or `null` on success. */
  #tryTune(settings: readonly Setting[]): string | null {
    const valuesByPath = new Map(settings.map(({ path, value }) => [path, value]))

    try {
      this.#replica.admin.tune(nest(valuesByPath).value as object)
    } catch (error) {
      return error instanceof Error ? error.message : `${error}`
    }

    for (const { path, value } of settings) {
      if (value === undefined) this.#appliedPaths.delete(path)
      else this.#appliedPaths.add(path)
    }
    return null
  }
}
