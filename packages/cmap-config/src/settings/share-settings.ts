import type { Machine, Replica } from '@quorate/core'
import { isKey, keyRule } from '../cmap/values.ts'
import type { WritableMap } from '../config-map.ts'
import { type ConfigProblem, reportNew } from '../live-config/problems.ts'
import { GroupSection } from './group-section.ts'
import { LocalMap } from './local-map.ts'
import { type SettingsWarning, warnings } from './warnings.ts'

export interface ShareSettingsOptions {
  /** Prefix of the keys. Default: `quorate.GROUP`. Required if the group's name cannot be part of a key. */
  readonly prefix?: string
  /** Default: emits a process warning with a code such as `QUORATE_SETTING_REJECTED`. */
  warning?(warning: SettingsWarning): void
}

/** See {@link shareSettings}. */
export interface SharedSettings extends AsyncDisposable {
  /** Keys whose values are not used now, with the reasons. */
  readonly problems: readonly ConfigProblem[]
  /** Stops following the map. The replica and the map stay open. */
  close(): Promise<void>
}

/**
 * Connects the `settings` of a replica's machine to this node's map. A change of `quorate.GROUP.NAME` on any
 * node becomes one command, so all replicas switch at the same log entry. Each node then writes the value
 * into its own map. The parts of a combined machine have the keys `quorate.GROUP.PART.NAME`.
 * docs/guides/configuration.md has the rules for reloads, restarts and bad values.
 *
 * ```ts
 * await shareSettings(replica, await Cmap.open())
 * // corosync-cmapctl -s quorate.sum.step u32 1000
 * ```
 *
 * The call does not wait for the group, so the first commands of a new group can still see the defaults. On a
 * learner, it has no effect.
 *
 * @throws {TypeError} the machine declares no settings, or an argument is wrong
 * @throws {RangeError} the prefix cannot be part of a key
 * @throws {CorosyncError} the map cannot be tracked
 */
export async function shareSettings<M extends Machine>(
  replica: Replica<M>,
  source: WritableMap,
  options: ShareSettingsOptions = {},
): Promise<SharedSettings> {
  if (replica?.internals === undefined || typeof source?.set !== 'function') {
    throw new TypeError(
      'shareSettings needs a replica and a map. Did you forget to await openReplica or Cmap.open?',
    )
  }
  const { prefix = `quorate.${replica.status.group}.`, warning = warnProcess } = options
  const fullPrefix = prefix.endsWith('.') ? prefix : `${prefix}.`
  checkKeys(replica.internals, fullPrefix)
  const map = await LocalMap.open(source, fullPrefix)
  // An error of the application's function must not interrupt the exchange.
  const warn = (each: SettingsWarning): void => queueMicrotask(() => warning(each))
  const host = { replica: replica as Replica, map, warn }
  const sections = replica.internals.settingsSections.map((section) => new GroupSection(host, section))
  let misspelt: readonly ConfigProblem[] = []
  const checkSpelling = (): void => {
    const before = misspelt
    misspelt = sections.flatMap((section) => section.misspelt)
    reportNew(before, misspelt, (problems) => {
      for (const { key, reason } of problems) warn(warnings.rejected(key.slice(fullPrefix.length), reason))
    })
  }
  map.follow([...sections, { keys: [], changed: checkSpelling }])
  const close = async (): Promise<void> => {
    for (const each of [...sections, map]) each.close()
  }
  return {
    get problems() {
      return sections.flatMap(({ problems }) => problems)
    },
    close,
    [Symbol.asyncDispose]: close,
  }
}

function checkKeys({ settingsSections }: Replica['internals'], prefix: string): void {
  const keys = settingsSections.flatMap((section) =>
    section.names.map((name) => prefix + section.prefix + name),
  )
  if (keys.length === 0) {
    throw new TypeError(
      'shareSettings: the machine has no settings. Declare them in defineMachine, as in settings: z.object({ step: z.int().default(1) })',
    )
  }
  const wrong = keys.find((key) => !isKey(key))
  if (wrong !== undefined) {
    throw new RangeError(
      `shareSettings: "${wrong}" cannot be a key. A key has ${keyRule}. Choose another prefix: { prefix: 'quorate.NAME' }.`,
    )
  }
}

function warnProcess({ kind, message }: SettingsWarning): void {
  process.emitWarning(message, { code: `QUORATE_SETTING_${kind.toUpperCase().replace('-', '_')}` })
}
