// The types and helpers with which the files in ./operations define the job service's API.

import { operationsOf, type ServiceNode } from '@quorate/server'
import type { jobs } from '../machine/machine.ts'
import type { Applications } from '../runner/applications.ts'

/** A node that hosts the job service. */
export type JobsNode = ServiceNode<typeof jobs>

/** Node-local objects that every operation receives as `call.context`. */
export interface JobsContext {
  readonly applications: Applications
}

/** Defines commands, queries and watches that are typed for the jobs machine and its context. */
export const define = operationsOf<typeof jobs, JobsContext, 'jobs'>()
