// Test suites for implementations of the interfaces in src/ports: transport, storage and vote lock.

export { type ContractDisk, type StorageContractSubject, storageContract } from './contracts/storage.ts'
export {
  type ContractAbility,
  type ContractCase,
  type ContractCluster,
  type ContractMember,
  joinAsContractMember,
  type TransportContractSubject,
  transportContract,
} from './contracts/transport.ts'
export { listAcceptedMistakes } from './contracts/transport-arguments.ts'
export { type LogCheckOptions, logViolations } from './contracts/transport-checks.ts'
export { type MemberLog, messageKey } from './contracts/transport-log.ts'
export { voteLockContract } from './contracts/vote-lock.ts'
