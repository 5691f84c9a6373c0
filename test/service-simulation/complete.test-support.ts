// Runs all workloads together, without faults.

import play from './simulation.ts'

export default ({ seed }: { readonly seed: number }) =>
  play({ seed, isComplete: true, faults: [], durationMs: 30_000 })
