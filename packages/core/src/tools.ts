// Exports for tools that work with stored data: inspect it, back it up, or start a new group from it.

export { damageAdvice, messageOf, otherBuildError } from './errors.ts'
export { asBrief, asJson, asText } from './machine/data/show-values.ts'
export { type Command, commandsOf } from './machine/run/commands.ts'
export { listIndexes } from './machine/tables/table.ts'
export { seekEntries } from './machine/tables/table-cursors.ts'
export { type Ballot, describeBallot } from './model/ballot.ts'
export { checkCallOptions, checkOnceOptions } from './replica/calls/call-options.ts'
export { carryOver } from './replica/stored/carry-over.ts'
export {
  checkUpgrade,
  endOf,
  type NewGroup,
  type NewGroupOptions,
  newGroup,
  type StateAt,
  stateAtEnd,
  type UpgradeCheck,
  upTo,
} from './replica/stored/offline-tools.ts'
export { planRecovery } from './replica/stored/recover.ts'
