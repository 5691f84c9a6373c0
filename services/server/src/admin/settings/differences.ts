// Reports per-node settings whose values differ between the nodes. Without this check, clients would only
// notice the difference after a failover.

import type { NodeReport } from '@quorate/client'
import type { FoundProblem } from '../../service/reports.ts'

/** The settings that a node has changed from their defaults. */
interface NodeOverrides {
  readonly node: number
  readonly settings: NonNullable<NodeReport['settings']>
}

export function* findDifferentSettings(reports: readonly NodeReport[]): Iterable<FoundProblem> {
  const overrides = collectOverrides(reports)
  const names = new Set(overrides.flatMap(({ settings }) => Object.keys(settings)))

  for (const name of names) {
    const distinctValues = new Set(overrides.map(({ settings }) => settings[name]))
    if (distinctValues.size > 1) yield describeDifference(name, overrides)
  }
}

/** Skips the nodes that are not ready, or have not reported their settings yet. */
function collectOverrides(reports: readonly NodeReport[]): NodeOverrides[] {
  const overrides: NodeOverrides[] = []
  for (const { node, state, settings } of reports) {
    if (state === 'ready' && settings) overrides.push({ node, settings })
  }
  return overrides
}

function describeDifference(name: string, overrides: readonly NodeOverrides[]): FoundProblem {
  const values = overrides.map(({ node, settings }) => `${settings[name] ?? 'the default'} on node ${node}`)

  return {
    code: 'settings-differ',
    message: `The setting ${name} differs: ${values.join(', ')}`,
    hint: 'Give it the same value in corosync.conf of all hosts, and run "corosync-cfgtool -R"',
    subject: { kind: 'settings', name },
  }
}
