// Warnings of a node whose map disagrees with the group. They name no values, as a map may hold passwords.

/** Explains why this node's map and the group do not agree, or that a reload has replaced a value. */
export interface SettingsWarning {
  /**
   * - `rejected`: the value is not valid, or the key is misspelt.
   * - `ignored`: the node found a value at startup, but the group keeps its own.
   * - `dropped`: the change did not reach the group, and never will.
   * - `unconfirmed`: the change may or may not have reached the group.
   * - `overridden`: a reload of corosync.conf replaced a value that did not come from that file.
   * - `write-failed`: the group's value cannot be written into the map.
   */
  readonly kind: 'rejected' | 'ignored' | 'dropped' | 'unconfirmed' | 'overridden' | 'write-failed'

  /** Name of the setting: `NAME`, or `PART.NAME`. */
  readonly name: string

  readonly message: string
}

export const warnings = {
  rejected: (name: string, reason: string): SettingsWarning => ({
    kind: 'rejected',
    name,
    message: `The key of ${name} in this node's map is rejected: ${reason}`,
  }),

  ignored: (name: string): SettingsWarning => ({
    kind: 'ignored',
    name,
    message: `This node started with another value of ${name} than the group has, and uses the group's. If that value is in corosync.conf, the next reload applies it`,
  }),

  overtaken: (name: string): SettingsWarning => ({
    kind: 'dropped',
    name,
    message: `The change of ${name} in this node's map is dropped, because the map had missed another change of that setting. Check the value`,
  }),

  expired: (name: string, reason: string): SettingsWarning => ({
    kind: 'dropped',
    name,
    message: `The change of ${name} in this node's map is dropped. Repeat it when this node can commit. ${reason}`,
  }),

  unconfirmed: (name: string, reason: string): SettingsWarning => ({
    kind: 'unconfirmed',
    name,
    message: `The change of ${name} in this node's map is not confirmed. Check the value when this node can commit. ${reason}`,
  }),

  overridden: (name: string): SettingsWarning => ({
    kind: 'overridden',
    name,
    message: `A reload of corosync.conf has overridden an earlier change of ${name}. To keep such a change, edit or delete its line in that file on all hosts`,
  }),

  writeFailed: (name: string, reason: string): SettingsWarning => ({
    kind: 'write-failed',
    name,
    message: `The group's value of ${name} cannot be written into this node's map: ${reason}`,
  }),
}
