// Adapts problems to the playground, where all nodes run in one process and the user controls them with
// buttons. The usual advice about hosts, networks and mounts does not apply there.

import type { Problem } from '@quorate/client'

const bringBackHint = 'Restart or reconnect the missing nodes in the playground'

const hintsByCode = new Map([
  ['silent', 'Restart or reconnect it in the playground'],
  ['no-quorum', 'If this lasts, restart or reconnect nodes in the playground'],
  ['bootstrap', bringBackHint],
  ['ambiguous', bringBackHint],
  ['ring-stalled', 'Wait until Corosync has excluded the node, which takes a few seconds'],
])

/** Drops the problems that the playground causes on purpose, and replaces the hints that do not apply. */
export function adaptToPlayground(problems: readonly Problem[]): Problem[] {
  return problems
    .filter((problem) => !isCausedBySlowMotion(problem))
    .map((problem) => ({ ...problem, hint: hintsByCode.get(problem.code) ?? problem.hint }))
}

/** Slow motion delays every write. A disk that hangs altogether is critical, and is still reported. */
function isCausedBySlowMotion({ code, isCritical }: Problem): boolean {
  return code === 'slow-disk' && !isCritical
}
