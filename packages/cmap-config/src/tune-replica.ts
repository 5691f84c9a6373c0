import { isKey, keyRule } from './cmap/values.ts'
import type { ConfigMap } from './config-map.ts'
import { liveConfig } from './live-config/live-config.ts'
import { nest } from './live-config/nest.ts'
import { type ConfigProblem, describeProblems, reportNew } from './live-config/problems.ts'
import { named, schemaOf, section, whole } from './schemas/sections.ts'

/** The parts of a replica that `tuneReplica` needs. Replicas of @quorate/core have them. */
export interface TunableReplica {
  readonly status: { readonly group: string; readonly ended: Error | null }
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

const settings = schemaOf(
  section<Settings>({ limits: ['limits', named(whole)], timeouts: ['timeouts', named(whole)] }),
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
  // The default includes the final dot. `liveConfig` would not add it if the group's name ended with a dot.
  { prefix = `quorate.${replica.status.group}.`, warning = warn }: TuneReplicaOptions = {},
): Promise<ReplicaTuning> {
  if (!isKey(`${prefix}.limits.x`)) {
    const problem = `"${prefix}" cannot be part of a key (the group is "${replica.status.group}")`
    const hint = "Choose another prefix: { prefix: 'quorate.NAME' }."
    throw new RangeError(`tuneReplica: ${problem}. A key has ${keyRule}. ${hint}`)
  }
  const config = await liveConfig({ map, prefix, schema: settings, invalid: warning })
  const tuner = new Tuner(replica, config.prefix)
  let rejected: readonly ConfigProblem[] = []
  const follow = (): void => {
    if (replica.status.ended !== null) return void config.close()
    const rejectedNow = tuner.apply(config.value)
    reportNew(rejected, rejectedNow, warning)
    rejected = rejectedNow
  }
  config.on('change', follow)
  follow()
  const close = (): Promise<void> => config.close()
  return {
    get problems() {
      return [...config.problems, ...rejected]
    },
    close,
    [Symbol.asyncDispose]: close,
  }
}

function warn(problems: readonly ConfigProblem[]): void {
  const message = `Some settings of a replica are not used: ${describeProblems(problems)}`
  process.emitWarning(message, { code: 'QUORATE_TUNING_REJECTED' })
}

/**
 * A limit or a timeout: its path, such as `limits.batchCommandsMax`, and its value. `undefined` restores the
 * value that the replica was opened with.
 */
type Setting = readonly [path: string, value: number | undefined]

class Tuner {
  readonly #replica: TunableReplica
  readonly #prefix: string
  /** Paths that the replica has accepted. Only these are restored when their keys are deleted. */
  readonly #applied = new Set<string>()

  constructor(replica: TunableReplica, prefix: string) {
    this.#replica = replica
    this.#prefix = prefix
  }

  /**
   * Gives the replica all settings of the map, not only the changed ones. It may now accept a setting that it
   * rejected before. Returns the rejected settings.
   */
  apply(settings: Settings): ConfigProblem[] {
    const present = Object.entries<Values>({ ...settings }).flatMap(([part, values]) =>
      Object.entries(values).map(([name, value]): Setting => [`${part}.${name}`, value]),
    )
    const deleted = [...this.#applied].filter((path) => !present.some(([other]) => other === path))
    const all = [...present, ...deleted.map((path): Setting => [path, undefined])]
    return this.#tune(all) === null ? [] : this.#tuneEach(all)
  }

  /**
   * Sets each setting separately, so that a rejected one does not prevent the others. Then tries the rejected
   * ones again, because a setting can depend on another.
   */
  #tuneEach(settings: readonly Setting[]): ConfigProblem[] {
    const rejected: Setting[] = []
    const problems: ConfigProblem[] = []
    for (const setting of settings) {
      const reason = this.#tune([setting])
      if (reason === null) continue
      rejected.push(setting)
      problems.push({ key: this.#prefix + setting[0], reason })
    }
    return rejected.length === 0 || rejected.length === settings.length ? problems : this.#tuneEach(rejected)
  }

  /** Returns the reason why the replica rejects the settings, or `null` if it has accepted them. */
  #tune(settings: readonly Setting[]): string | null {
    try {
      this.#replica.admin.tune(nest(new Map(settings)).value as object)
    } catch (error) {
      return error instanceof Error ? error.message : `${error}`
    }
    for (const [path, value] of settings) {
      if (value === undefined) this.#applied.delete(path)
      else this.#applied.add(path)
    }
    return null
  }
}
