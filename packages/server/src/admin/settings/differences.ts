// Finds settings of one node that differ between the nodes. Clients would notice this only after a fail-over.

import type { NodeReport } from '@quorate/client'
import type { FoundProblem } from '../../service/reports.ts'

export function* findDifferentSettings(nodes: readonly NodeReport[]): Iterable<FoundProblem> {
  const heard = nodes.flatMap(({ node, state, settings }) =>
    state === 'ready' && settings ? [{ node, settings }] : [],
  )
  for (const name of new Set(heard.flatMap(({ settings }) => Object.keys(settings)))) {
    if (new Set(heard.map(({ settings }) => settings[name])).size === 1) continue
    const values = heard.map(({ node, settings }) => `${settings[name] ?? 'the default'} on node ${node}`)
    yield {
      code: 'settings-differ',
      message: `The setting ${name} differs: ${values.join(', ')}`,
      hint: 'Give it the same value in corosync.conf of all hosts, and run "corosync-cfgtool -R"',
      subject: { kind: 'settings', name },
    }
  }
}
