import type { Setting } from './types.ts'

/** Describes where a setting's value comes from, such as `ann on node 2`. */
export function describeSource({ source, change }: Pick<Setting, 'source' | 'change'>): string {
  if (source === 'default') return source

  const originBySource = {
    command: change?.by ?? 'a command',
    file: 'corosync.conf',
    map: 'CMAP',
  }
  const origin = originBySource[source]
  return change === null ? origin : `${origin} on node ${change.node}`
}
