// Tools for testing applications that are built on Quorate: a stage that runs a single machine, simulated
// clusters, real Corosync clusters with fault injection, and a linearizability checker.

export { checkLinearizable, type Limits, type Linearizability } from './checker/check-linearizable.ts'
export {
  type CompletedOperation,
  type Model,
  type RecordedOperation,
  type StepResult,
  type UnknownOperation,
  type UnknownOutput,
  unknownOutput,
} from './checker/history.ts'
export {
  type CounterInput,
  counterModel,
  type Keyed,
  type LockInput,
  type LockOutput,
  type LockState,
  lockModel,
  type RegisterInput,
  type RegisterOutput,
  registerModel,
} from './checker/models.ts'
export { clusterUnavailable } from './cluster/availability.ts'
export {
  type ClusterOptions,
  CorosyncCluster,
  type ImpairOptions,
  type WaitOptions,
} from './cluster/cluster.ts'
export type { ConfComment, ConfEntry, ConfKey, ConfSection, CorosyncConf } from './cluster/corosync-conf.ts'
export type { QuorumOptions } from './cluster/corosync-files.ts'
export type { Daemon } from './cluster/daemon.ts'
export type { Impairment } from './cluster/impairment.ts'
export type { ProcessOptions } from './cluster/namespace.ts'
export type { ClusterNode, ExecOptions, ExecOutput, RingStatus } from './cluster/node.ts'
export type { Output } from './cluster/wait.ts'
export { MachineStage, type MachineStageOptions, type StagedCommands } from './machine/machine-stage.ts'
export type { Bystander, BystanderCounts, Bystanders } from './nemesis/bystanders.ts'
export type { Journal, Verdict } from './nemesis/journal.ts'
export { Nemesis, type NemesisPlan } from './nemesis/nemesis.ts'
export type { ControlledProcess } from './nemesis/reconciler.ts'
export {
  type Findings,
  type RunOptions,
  type RunReport,
  type RunResult,
  runNemesis,
  type Workload,
} from './nemesis/run.ts'
export { type RunSimulationOptions, runSimulation } from './simulate/cli/run-simulation.ts'
export type { CommandCounts } from './simulate/command-counts.ts'
export type {
  ClientOptions,
  PreviousClientOptions,
  Rejected,
  SimulatedAttempt,
  SimulatedClient,
  SimulatedEvent,
  SimulatedHandlers,
  SimulatedInput,
  SimulatedModel,
  SimulatedReplica,
  SimulatedResponse,
} from './simulate/replicas/clients.ts'
export {
  type FailureDetails,
  type SimulateOptions,
  SimulationFailure,
  type SimulationResult,
  simulate,
} from './simulate/replicas/simulate.ts'
export type { Plan } from './simulate/run.ts'
export type { FaultPlan, FaultWeights } from './simulate/world/fault-plan.ts'
export type { Random } from './simulate/world/random.ts'
export type { VirtualClock } from './virtual/clock.ts'
export { VirtualCluster, type VirtualClusterOptions, type VirtualPorts } from './virtual/cluster.ts'
export type { VirtualProcess } from './virtual/process.ts'
