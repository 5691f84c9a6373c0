// The seeded faults. Each is a small change of core's code that breaks one rule of docs/protocol.
//
// `testRule` and `npm run simulate -- --seeded-faults` run the protocol with one of these changes and expect
// a failure. If nothing notices a fault, a test is missing, or the rule is not needed.

import { faultsInEffects } from './effects.ts'
import { faultsInEpochs } from './epochs.ts'
import type { FaultyRule, SourceEdit } from './faulty-rule.ts'
import { faultsInHalt } from './halt.ts'
import { faultsInLoop } from './loop.ts'
import { faultsInRecoveredRecord, faultsInRecovery } from './recovery.ts'
import { faultsInRollback } from './rollback.ts'
import { faultsInRounds } from './rounds.ts'
import { faultsInMachine, faultsInTime } from './time.ts'
import { faultsInViews } from './views.ts'
import { faultsInVoters } from './voters.ts'

const catalogue = {
  ...faultsInRounds,
  ...faultsInVoters,
  ...faultsInRollback,
  ...faultsInRecovery,
  ...faultsInRecoveredRecord,
  ...faultsInEpochs,
  ...faultsInTime,
  ...faultsInHalt,
  ...faultsInMachine,
  ...faultsInEffects,
  ...faultsInLoop,
  ...faultsInViews,
}

export type SeededFault = keyof typeof catalogue

/** All seeded faults, by name. */
const seededFaults: Readonly<Record<SeededFault, FaultyRule>> = catalogue

export const seededFaultNames = Object.keys(catalogue) as SeededFault[]

export const changesOf = (fault: SeededFault): readonly SourceEdit[] =>
  [seededFaults[fault], seededFaults[fault].also ?? []].flat()
