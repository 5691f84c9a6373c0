// Keeps an operation from opening up by accident. Two of its options have a default that reveals more than
// any value does: without `role`, every role may call a query or a watch, and without `result`, the client
// gets all fields. Such an option is lost if an operation had it, and its replacement says nothing about it.
// The replacement may be a wrapper, or the same operation in a later version.

import type { Role } from '../access/rules.ts'
import type { AnyOperation } from './operation.ts'

/** The options that an operation states, as opposed to those that it gets by default. */
export interface StatedRule {
  readonly role?: Role | null | undefined
  readonly result?: unknown
}

/** Returns the option of `original` that `replacement` has lost, or `null` if there is none. */
export function findLostOption(original: StatedRule, replacement: StatedRule): keyof StatedRule | null {
  const restrictsRole = (original.role ?? 'reader') !== 'reader'
  if (restrictsRole && replacement.role === undefined) return 'role'

  return original.result && !replacement.result ? 'result' : null
}

const statedRuleOf = ({ role, hasDefaultRole, result }: AnyOperation): StatedRule => ({
  role: hasDefaultRole ? undefined : role,
  result,
})

type Operations = ReadonlyMap<string, AnyOperation>

/** Describes the first option that a version has lost, or returns `null` if it has lost none. */
export function describeLostOption(previous: Operations, current: Operations): string | null {
  for (const [key, operation] of current) {
    const original = previous.get(key)
    if (original === undefined) continue

    const option = findLostOption(original, statedRuleOf(operation))
    if (option === null) continue

    const path = key.replace('/', '.')
    if (option === 'role') {
      return (
        `${path} states no role, but needs the role ${original.role} in the previous version. State it again, ` +
        `as in query(schema, function, { role: '${original.role}' }), or admit everybody with 'reader'`
      )
    }
    return (
      `${path} has no result schema, but has one in the previous version, which may hide fields. Give it the ` +
      'option result again. To send everything, use a schema such as z.custom<Type>()'
    )
  }

  return null
}

/** The rule of the short form whose function is running; `null` at any other time. */
let enforcedRule: StatedRule | null = null

/** Runs the synchronous function of a short form, whose rule the dispatcher enforces. */
export function runUnderRule<Value>(rule: StatedRule, select: () => Value): Value {
  const outerRule = enforcedRule
  enforcedRule = rule
  try {
    return select()
  } finally {
    enforcedRule = outerRule
  }
}

/**
 * Checks that the running operation has not lost the rule of a function that it calls. A definition does not
 * reveal what a wrapper wraps, so this can only be checked during the call.
 *
 * @throws {TypeError} if an option is lost
 */
export function checkRuleIsEnforced(rule: StatedRule): void {
  const option = enforcedRule === null ? null : findLostOption(rule, enforcedRule)
  if (option === null) return

  throw new TypeError(
    `This operation has no option ${option}, but calls a query that has one. State it again, as in ` +
      `query(schema, function, { ${option} }), or put your wrapper inside the call to query`,
  )
}
