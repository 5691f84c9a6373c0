// Runs one call of a machine's function, with the checks that keep replicas equal. They depend only on the
// log: the last VIEW entry says whether the guard is on, and its versions give the entry's rules.

import type { EntryRules } from '../run/entry-rules.ts'
import { failOnViolation, isGuarded } from './guard.ts'
import { forbidWrites } from './mutable-values.ts'
import { confineSharedWrites, forbidSharedWrites } from './shared-objects.ts'
import { type CallValues, withSubstitutes } from './substitutes.ts'

export function callChecked<T>(call: CallValues & { readonly rules: EntryRules }, run: () => T): T {
  const { substitutesGlobals, dateWritesFail, sharedWritesFail } = call.rules

  // This check comes first after the call, because all other code relies on the shared objects.
  const runProtected = () => (sharedWritesFail ? forbidSharedWrites(run) : confineSharedWrites(run))
  if (isGuarded()) return failOnViolation(() => forbidWrites('dates and bytes', runProtected))

  const runChecked = dateWritesFail ? () => forbidWrites('dates', runProtected) : runProtected
  return substitutesGlobals ? withSubstitutes(call, runChecked) : runChecked()
}
