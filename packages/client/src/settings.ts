// The settings of a group and its nodes, as the routes below /settings return them.

export type SettingValue = number | boolean | string

export interface Setting {
  /** Such as `locks.ttlMaxMs`. A name that ends with `.*` stands for settings whose names the operator chooses. */
  readonly name: string
  /** Key in Corosync's map. */
  readonly key: string
  readonly description: string
  readonly type: 'integer' | 'number' | 'boolean' | 'string'
  /** Whether the setting belongs to one node, or to the group. */
  readonly scope: 'node' | 'group'
  /** The node that the setting belongs to; `null` for a setting of the group. */
  readonly node: number | null
  /** `null` if the setting has no value by default. */
  readonly default: SettingValue | null
  /** The value in force; `null` if there is none, or if an upgraded node cannot read it until the group switches. */
  readonly value: SettingValue | null
  /**
   * Origin of the value. A setting of one node is always `default` or `map`, because the map keeps no origins.
   *
   * - `command`: `quorate config set`, the web page, or a program.
   * - `file`: corosync.conf.
   * - `map`: Corosync's map, for example by `corosync-cmapctl`.
   */
  readonly source: 'default' | 'command' | 'file' | 'map'
  /** The last change of a setting of the group; `null` if none is known. */
  readonly change: {
    /** Name of the identity; `null` if the change came from Corosync. */
    readonly by: string | null
    /** The node on which the change was made. */
    readonly node: number
    /** Time in milliseconds since 1970. */
    readonly atMs: number
  } | null
  /** Why the value in the map of the answering node is not used; `null` if no value is refused. */
  readonly refusal: string | null
}

/** Says where a value comes from, as in `ann on node 2`. */
export function describeSource({ source, change }: Pick<Setting, 'source' | 'change'>): string {
  if (source === 'default') return source
  const origin = { command: change?.by ?? 'a command', file: 'corosync.conf', map: 'CMAP' }[source]
  return change === null ? origin : `${origin} on node ${change.node}`
}
