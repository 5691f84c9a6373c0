// The entry point for simulating a whole service together with its clients. Unlike the package's main entry
// point, this one needs `@quorate/server`.

export type { AppliedCommand } from './report/transcript.ts'
export type {
  Acting,
  CausedFault,
  SimulatedCaller,
  SimulatedRun,
  SimulateServiceOptions,
} from './virtual/service/options.ts'
export type { ServiceFault } from './virtual/service/plan.ts'
export type { ServiceCluster } from './virtual/service/service-cluster.ts'
export { simulateService } from './virtual/service/simulate-service.ts'
