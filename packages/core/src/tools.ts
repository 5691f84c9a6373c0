// Exports for tools that work with stored data: inspect it, back it up, or start a new group from it.

export { type Command, commandsOf } from './machine/commands.ts'
export { asBrief, asJson, asText } from './machine/show-values.ts'
export { listIndexes } from './machine/tables/table.ts'
export { seekEntries } from './machine/tables/table-cursors.ts'
export { type Ballot, describeBallot } from './model/ballot.ts'
export { carryOver } from './replica/carry-over.ts'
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
} from './replica/offline-tools.ts'
