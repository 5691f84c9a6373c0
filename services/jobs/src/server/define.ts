// The builder of the job service's operations, and what they share on each node.

import { operationsOf, type ServiceNode } from '@quorate/server'
import type { jobs } from '../machine/machine.ts'
import type { Applications } from '../runner/applications.ts'

export type JobsNode = ServiceNode<typeof jobs>

export interface JobsContext {
  readonly applications: Applications
}

export const define = operationsOf<typeof jobs, JobsContext, 'jobs'>()
