import type { Machine, Replica } from '@quorate/core'
import { checkOptions } from '@quorate/util'
import { isKey, keyRule } from '../cmap/keys.ts'
import type { WritableMap } from '../config-map.ts'
import { type ConfigProblem, reportNew } from '../live-config/problems.ts'
import { reportRejectedKeys } from '../rejected-keys.ts'
import { GroupSection, type SectionHost } from './group-section.ts'
import { type KeyFollower, LocalMap } from './local-map.ts'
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
 * docs/framework/settings.md has the rules for reloads, restarts and bad values.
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

  checkOptions(options, { prefix: true, warning: true })
  const { prefix = `quorate.${replica.status.group}.`, warning = emitProcessWarning } = options
  const fullPrefix = prefix.endsWith('.') ? prefix : `${prefix}.`
  checkKeys(replica.internals, fullPrefix)

  const map = await LocalMap.open(source, fullPrefix)
  const host: SectionHost = {
    replica: replica as Replica,
    map,
    // The application's callback runs later, so that its errors cannot interrupt a sync.
    warn: (details) => queueMicrotask(() => warning(details)),
  }
  const sections = replica.internals.settingsSections.map((section) => new GroupSection(host, section))
  map.follow([...sections, createSpellChecker(host, sections)])

  const listProblems = (): ConfigProblem[] => sections.flatMap(({ problems }) => problems)
  const stopReports = reportRejectedKeys(replica.internals, listProblems)

  const close = async (): Promise<void> => {
    stopReports()
    for (const section of sections) section.close()
    map.close()
  }

  return {
    get problems() {
      return listProblems()
    },
    close,
    [Symbol.asyncDispose]: close,
  }
}

/** Returns a follower that warns once about each misspelt key that appears in the map. */
function createSpellChecker(host: SectionHost, sections: readonly GroupSection[]): KeyFollower {
  let misspelt: readonly ConfigProblem[] = []

  const warn = (problems: readonly ConfigProblem[]): void => {
    for (const { key, reason } of problems) {
      const name = key.slice(host.map.prefix.length)
      host.warn(warnings.rejected(name, reason))
    }
  }

  return {
    // A follower without keys is still notified whenever somebody else changes the map.
    keys: [],
    changed() {
      const alreadyReported = misspelt
      misspelt = sections.flatMap((section) => section.misspelt)
      reportNew(alreadyReported, misspelt, warn)
    },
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

  const invalidKey = keys.find((key) => !isKey(key))
  if (invalidKey !== undefined) {
    throw new RangeError(
      `shareSettings: "${invalidKey}" cannot be a key. A key has ${keyRule}. Choose another prefix: { prefix: 'quorate.NAME' }.`,
    )
  }
}

function emitProcessWarning({ kind, message }: SettingsWarning): void {
  process.emitWarning(message, { code: `QUORATE_SETTING_${kind.toUpperCase().replace('-', '_')}` })
}
