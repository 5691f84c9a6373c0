// Implements `replica.internals`, which holds what only Quorate's own packages need. It is a plain property
// rather than an imported function, so that those packages also work with a replica that was created by a
// different copy of @quorate/core.

import type { QuorateError } from '../errors.ts'
import type { MachineView } from '../machine/history/machine-view.ts'
import type { Clock } from '../ports/clock.ts'
import type { Storage, Stored } from '../ports/storage.ts'
import { statesDiffer } from './calls/call-errors.ts'
import { checkSubmitOptions, type SubmitOptions } from './calls/call-options.ts'
import { listSettingsSections, type SettingsSection } from './calls/settings.ts'
import type { Condition } from './health/conditions.ts'
import type { Problem } from './health/problem.ts'
import type { StatusFacts } from './reports/status.ts'
import type { ReplicaRuntime } from './runtime.ts'

/** Not part of the public API. Any release may change it. */
export class ReplicaInternals {
  readonly #runtime: ReplicaRuntime
  readonly #view: MachineView

  constructor(runtime: ReplicaRuntime, view: MachineView) {
    this.#runtime = runtime
    this.#view = view
  }

  /**
   * Like `replica.with(options).submit[name](input)`, but without building a bound replica.
   *
   * @throws {QuorateError} `BadOption` if an option is invalid, or the machine has no such command
   */
  submit(name: string, input: unknown, options: SubmitOptions): Promise<unknown> {
    checkSubmitOptions(options)
    this.#view.checkCommand(name)
    return this.#runtime.submit(this.#view, name, input, options)
  }

  /**
   * The settings of the machine, or of each of its parts, for tools such as `shareSettings` from
   * `@quorate/cmap-config`. Applications read `replica.state.settings` instead.
   */
  get settingsSections(): readonly SettingsSection[] {
    return listSettingsSections(this.#runtime)
  }

  /**
   * How long a recent entry took from its arrival at this replica until it was applied, in milliseconds. It
   * is 0 until the first entry has been measured.
   */
  get commitMs(): number {
    return this.#runtime.loop.commitLatency.lastMs
  }

  /**
   * The `clock` option, or the system clock by default. Code that sets its timers on this clock also works in
   * tests that run on virtual time.
   */
  get clock(): Clock {
    return this.#runtime.options.clock
  }

  /** The `storage` option. */
  get storage(): Storage | null {
    return this.#runtime.options.storage
  }

  /** Equals `status.nowMs`, but is cheaper to read. */
  get nowMs(): number {
    return this.#runtime.loop.clusterTimeMs
  }

  /** Makes `status.problems` report a further condition, until the returned function is called. */
  addCondition(condition: Condition): () => void {
    return this.#runtime.health.add(condition)
  }

  /** Returns the problems of a current status, with hints that suggest the commands of the CLI with this name. */
  listProblems(status: StatusFacts, cli: string): Problem[] {
    return this.#runtime.health.findProblems(status, cli)
  }

  /** Equals `status.statesDiffer`, but is cheaper to read. */
  get isHalted(): boolean {
    return this.#runtime.loop.isHalted
  }

  /** Creates the error for a call that is rejected because of `isHalted`. */
  createHaltError(): QuorateError {
    return statesDiffer()
  }

  /** Like `replica.admin.capture`, but needs no quorum, and so may miss confirmed writes. */
  captureApplied(): Stored {
    return this.#runtime.captureApplied()
  }
}
