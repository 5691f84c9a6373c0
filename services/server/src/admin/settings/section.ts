// A section is the set of settings that one schema declares. This file has the interface and the helpers that
// its two implementations share: `NodeSection` for per-node settings, and `SharedSection` for group settings.
//
// Every setting has a key in Corosync's map. Its name is that key without the service's prefix.

import { inspect } from 'node:util'
import type { Setting, SettingValue } from '@quorate/client'
import type { ConfigProblem } from '@quorate/cmap-config'
import type { LocalMap } from '@quorate/cmap-config/internal'
import type { OnceOptions, Replica } from '@quorate/core'
import { RequestError } from '../../errors.ts'
import type { Log } from '../../overload/log-limits.ts'

/** Strings that are quoted in a message are truncated to this many characters. */
const quotedLengthMax = 100

/** The parts of a node that its settings depend on. */
export interface SettingsHost {
  readonly replica: Replica
  readonly map: LocalMap
  readonly log: Log | null

  /** False in the playground, whose maps are not loaded from a corosync.conf. */
  readonly hasConfFile: boolean

  /** Writes an event to this node's log and timeline. */
  record(level: 'info' | 'warn', message: string, facts: Readonly<Record<string, SettingValue | null>>): void
}

/** A setting as its section describes it. `Settings` adds `rejection`, which depends on all sections. */
export type SectionSetting = Omit<Setting, 'rejection'>

export interface Section {
  /** Keys in the map whose values are being ignored, including misspelled keys. */
  readonly problems: readonly ConfigProblem[]

  /** Returns all settings with the values that this node currently knows. */
  list(): SectionSetting[]

  /** Returns the setting with this name, or `undefined` if it is not part of this section. */
  find(name: string): SectionSetting | undefined

  /**
   * Changes a setting, which must be part of this section.
   *
   * @param value the new value, or `undefined` to restore the default
   * @param by name of the identity that makes the change
   * @param options only used for group settings
   * @throws {RequestError} `bad-request` if the value is invalid
   */
  change(name: string, value: SettingValue | undefined, by: string, options: OnceOptions): Promise<void>

  close(): void
}

export function formatValue(value: unknown): string {
  return inspect(value, { maxStringLength: quotedLengthMax })
}

/** Creates the error for a rejected change. A `value` of `undefined` stands for restoring the default. */
export function invalidValueError(
  name: string,
  value: SettingValue | undefined,
  reason: string,
): RequestError {
  if (value === undefined) {
    return new RequestError(400, 'bad-request', `${name} cannot return to its default: ${reason}`)
  }
  return new RequestError(400, 'bad-request', `${name} cannot be ${formatValue(value)}: ${reason}`)
}

/** Records a setting's new value in the node's log and timeline. */
export function recordChange(
  host: SettingsHost,
  { name, scope, value }: Pick<Setting, 'name' | 'scope' | 'value'>,
  before: SettingValue | null,
): void {
  const owner = scope === 'group' ? 'the group' : 'this node'
  const from = formatOptionalValue(before)
  const to = formatOptionalValue(value)

  const message = `The setting ${name} of ${owner} has changed from ${from} to ${to}`
  host.record('info', message, { name, scope, before, value })
}

function formatOptionalValue(value: SettingValue | null): string {
  return value === null ? 'nothing' : formatValue(value)
}
