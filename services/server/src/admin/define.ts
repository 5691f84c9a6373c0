// Building blocks for the operations of the built-in `admin` service. Rules such as C4.7 are defined in
// docs/internals/calls.md.

import type { Machine, OnceOptions } from '@quorate/core'
import type { Registry } from 'prom-client'
import { z } from 'zod'
import type { Endpoint } from '../adapters/tls/endpoint.ts'
import type { CommandCall } from '../dispatch/run/call.ts'
import type { Call, QueryCall } from '../service/call.ts'
import type { BuiltInOptions } from '../service/operation.ts'
import { operationsOf } from '../service/operation.ts'
import type { GroupStatus } from './status/group-status.ts'
import type { Timeline } from './status/timeline.ts'

/** The parts of a node that admin operations can reach through `call.context`. */
export interface AdminContext {
  /** The whole machine, in the newest version that this build supports. */
  readonly machine: Machine

  readonly status: GroupStatus
  readonly timeline: Timeline
  readonly endpoint: Endpoint
  collectMetrics(): Registry
}

/** Defines the commands, queries and watches of the admin service. */
export const define = operationsOf<Machine, AdminContext, never, BuiltInOptions>()

export const nodeidSchema = z.int().min(1).max(0xffff_ffff).describe('Node id')

/**
 * Options for an operator's command that has no sequence number, because it works without a majority or takes
 * several steps. The group cannot recognize duplicates of such a command; see C4.7 for the risk in each case.
 */
export const unsequencedCommand = { role: 'operator', idempotent: true } as const

/**
 * Returns options that make the replica apply a command only once, however late a duplicate arrives (C4.7).
 * Use them in operations that submit a single command.
 */
export function onceOptions(call: Call): OnceOptions {
  return {
    deadlineMs: call.node.deadlineMs,
    idempotency: (call as CommandCall).identify('admin'),
  }
}

/**
 * Runs `read` once this node is up to date, or immediately if the client accepts stale data. Unlike
 * `call.read`, this works whichever version of the machine the group is running.
 */
export function readCurrent<T>({ isStale, node }: QueryCall, read: () => T): T | Promise<T> {
  return isStale ? read() : node.barrier().then(read)
}
