// `replica.internals`: the members that only our own packages need. They are reached through a plain property
// instead of an imported function, so that a package also works with a replica from another copy of core.

import type { Clock } from '../ports/clock.ts'
import { listSettingsSections, type SettingsSection } from './calls/settings.ts'
import type { ReplicaRuntime } from './runtime.ts'

/** Not part of the public API. Any release may change it. */
export class ReplicaInternals {
  readonly #runtime: ReplicaRuntime

  constructor(runtime: ReplicaRuntime) {
    this.#runtime = runtime
  }

  /**
   * The settings of the machine, or of each of its parts, for tools such as `shareSettings` of
   * `@quorate/cmap-config`. Applications read `replica.state.settings` instead.
   */
  get settingsSections(): readonly SettingsSection[] {
    return listSettingsSections(this.#runtime)
  }

  /**
   * How long a recent entry took from its arrival at this replica until it was applied, in milliseconds. 0 at
   * first.
   */
  get commitMs(): number {
    return this.#runtime.loop.commitMs
  }

  /**
   * The option `clock`, or the host's clock. Code that uses it for its own timers also works on virtual time.
   */
  get clock(): Clock {
    return this.#runtime.options.clock
  }
}
