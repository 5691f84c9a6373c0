// Adapts problems to a playground, whose user has buttons instead of hosts.

import type { Problem } from '@quorate/client'

const hints = new Map([
  ['silent', 'Restart or reconnect it in the playground'],
  ['no-quorum', 'If this lasts, restart or reconnect nodes in the playground'],
])

/** Slow motion delays each write on purpose. A disk that hangs is critical, and is still reported. */
const isSlowMotion = ({ code, isCritical }: Problem): boolean => code === 'slow-disk' && !isCritical

export const adaptToPlayground = (problems: readonly Problem[]): Problem[] =>
  problems
    .filter((each) => !isSlowMotion(each))
    .map((each) => ({ ...each, hint: hints.get(each.code) ?? each.hint }))
