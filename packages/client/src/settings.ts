import type { Setting } from './types.ts'

/** Says where a value comes from, as in `ann on node 2`. */
export function describeSource({ source, change }: Pick<Setting, 'source' | 'change'>): string {
  if (source === 'default') return source
  const origin = { command: change?.by ?? 'a command', file: 'corosync.conf', map: 'CMAP' }[source]
  return change === null ? origin : `${origin} on node ${change.node}`
}
