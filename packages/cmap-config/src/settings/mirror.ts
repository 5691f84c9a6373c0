// Writes the group's settings back into this node's map, so that `corosync-cmapctl` shows the values in force
// on every node. This is rule 5 under "Which value wins" in docs/framework/settings.md.

import { CorosyncError } from '@quorate/corosync-ffi'
import { type ConfigProblem, hideValues } from '../live-config/problems.ts'
import type { LocalMap } from './local-map.ts'
import { changeCountOf, type GroupSettings } from './pending-change.ts'
import type { SectionNames } from './section-names.ts'
import { isCurrent } from './values.ts'
import { type SettingsWarning, warnings } from './warnings.ts'

export interface MirrorHost {
  readonly map: LocalMap
  readonly names: SectionNames

  /** Returns whether the map has a value for this property that the group has not accepted yet. */
  isPending(property: string): boolean

  hasStopped(): boolean
  warn(warning: SettingsWarning): void
}

export class Mirror {
  readonly #host: MirrorHost

  /** For each property, the group's change count at the time when the map last agreed with the group. */
  readonly #mirroredCounts = new Map<string, number>()

  /** For each property whose last write failed, the reason. */
  readonly #failures = new Map<string, string>()

  constructor(host: MirrorHost) {
    this.#host = host
  }

  /** The keys that could not be written. */
  get problems(): ConfigProblem[] {
    return [...this.#failures].map(([property, reason]) => ({
      key: this.#host.names.toKey(property),
      reason: `the group's value cannot be written here: ${reason}`,
    }))
  }

  mirroredCountOf(property: string): number {
    return this.#mirroredCounts.get(property) ?? 0
  }

  /** Rewrites each key that means something other than the group's value, unless it has a pending change. */
  async update(group: GroupSettings): Promise<void> {
    const { map, names } = this.#host

    for (const [property, field] of group.schema?.fields ?? []) {
      const value = group.values[property]
      const count = changeCountOf(group, property)

      // In the map, a default is represented by a missing key.
      const mapValue = value === field.default ? undefined : value

      try {
        // After this process was paused, the group's update can arrive before the notification of an older
        // change to the map. Catch up first, so that we do not overwrite that change without having seen it.
        if (this.#isStale(property, group) || count !== this.mirroredCountOf(property)) await map.catchUp()
        if (this.#isStale(property, group)) await map.write(names.toKey(property), mapValue)

        if (!this.#host.isPending(property)) this.#mirroredCounts.set(property, count)
        this.#failures.delete(property)
      } catch (error) {
        // There is no need to retry, because reconnecting to the daemon triggers another update.
        if (this.#host.hasStopped() || isDaemonDown(error)) return

        this.#recordFailure(property, hideValues((error as Error).message, value))
      }
    }
  }

  #isStale(property: string, group: GroupSettings): boolean {
    if (this.#host.isPending(property)) return false

    const value = this.#host.map.get(this.#host.names.toKey(property))
    return !isCurrent({ property, value }, group)
  }

  /** Warns only about the first of several consecutive failures. */
  #recordFailure(property: string, reason: string): void {
    if (!this.#failures.has(property)) {
      this.#host.warn(warnings.writeFailed(this.#host.names.toName(property), reason))
    }
    this.#failures.set(property, reason)
  }
}

function isDaemonDown(error: unknown): boolean {
  return error instanceof CorosyncError && error.code === 'CS_ERR_LIBRARY'
}
