// The parts that the settings of one node and those of the group have in common.

import { inspect } from 'node:util'
import type { Setting, SettingValue } from '@quorate/client'
import type { ConfigProblem } from '@quorate/cmap-config'
import type { LocalMap } from '@quorate/cmap-config/internal'
import type { OnceOptions, Replica } from '@quorate/core'
import { RequestError } from '../../errors.ts'
import type { Log } from '../../overload/log-limits.ts'

/** The node that has the settings. */
export interface SettingsHost {
  readonly replica: Replica
  readonly map: LocalMap
  readonly log: Log | null
  /** Writes an event to this node's log and timeline. */
  record(level: 'info' | 'warn', message: string, facts: Readonly<Record<string, SettingValue | null>>): void
}

/** The settings of one schema. Their names are the keys of the map without the service's prefix. */
export interface Section {
  /** Returns all settings, as far as this node knows them. */
  list(): Omit<Setting, 'rejection'>[]
  /** Returns a setting; `undefined` if the section has none of this name. */
  find(name: string): Omit<Setting, 'rejection'> | undefined
  /** Keys of the map whose values are not used, including misspelt ones. */
  readonly problems: readonly ConfigProblem[]
  /**
   * Changes a setting that `find` knows.
   *
   * @param value `undefined` restores the default
   * @param by name of the identity
   * @param call applies only to a setting of the group
   * @throws {RequestError} `bad-request`: the value is rejected
   */
  change(name: string, value: SettingValue | undefined, by: string, call: OnceOptions): Promise<void>
  close(): unknown
}

export const formatValue = (value: unknown): string => inspect(value, { maxStringLength: 100 })

/** Returns the response to an operator's request. @param value `undefined` stands for the default */
export function rejectValue(name: string, value: SettingValue | undefined, reason: string): RequestError {
  const change = value === undefined ? 'return to its default' : `be ${formatValue(value)}`
  return new RequestError(400, 'bad-request', `${name} cannot ${change}: ${reason}`)
}

export function recordChange(
  host: SettingsHost,
  { name, scope, value }: Pick<Setting, 'name' | 'scope' | 'value'>,
  before: SettingValue | null,
): void {
  const [from, to] = [before, value].map((each) => (each === null ? 'nothing' : formatValue(each)))
  const owner = scope === 'group' ? 'the group' : 'this node'
  host.record('info', `The setting ${name} of ${owner} has changed from ${from} to ${to}`, {
    name,
    scope,
    before,
    value,
  })
}
