// The builder of the built-in service's operations, and what they share on each node.

import type { Machine } from '@quorate/core'
import type { Registry } from 'prom-client'
import { z } from 'zod'
import type { Endpoint } from '../adapters/tls/endpoint.ts'
import type { QueryCall } from '../service/call.ts'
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

/** No command of this service needs an idempotency key: a repetition does no harm, and some work without a majority (C4.7). */
export const operatorCommand = { role: 'operator', idempotent: true } as const

export const nodeid = z.int().min(1).max(0xffff_ffff).describe('Node id')

/** Like `call.read`, whichever version of the machine the group runs. */
export const readCurrent = <T>({ isStale, node }: QueryCall, read: () => T): T | Promise<T> =>
  isStale ? read() : node.barrier().then(read)
