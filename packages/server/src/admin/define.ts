// The builder of the built-in service's operations, and what they share on each node.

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
export interface AdminContext {
  /** The newest version of the whole machine that this build has. */
  readonly machine: Machine
  readonly status: GroupStatus
  readonly timeline: Timeline
  readonly endpoint: Endpoint
  collectMetrics(): Registry
}

export const define = operationsOf<Machine, AdminContext, never, BuiltInOptions>()

/**
 * For a command that needs no majority, or has several steps, and so gets no number. C4.7 lists each with its
 * risk.
 */
export const operatorCommand = { role: 'operator', idempotent: true } as const

/**
 * Returns the options with which an operation's one command is applied only once, however late a copy arrives
 * (C4.7).
 */
export const once = (call: Call): OnceOptions => ({
  deadlineMs: call.node.deadlineMs,
  idempotency: (call as CommandCall).identify('admin'),
})

export const nodeid = z.int().min(1).max(0xffff_ffff).describe('Node id')

/** Like `call.read`, whichever version of the machine the group runs. */
export const readCurrent = <T>({ isStale, node }: QueryCall, read: () => T): T | Promise<T> =>
  isStale ? read() : node.barrier().then(read)
