// Assembles the lock service from its state machine and the operations that clients can call.

import { defineService } from '@quorate/server'
import { locks, locksV1 } from '../machine/machine.ts'
import { addMonitoring } from './metrics.ts'
import { lockQueries, lockWatches } from './operations/locks.ts'
import { operatorCommands, operatorQueries } from './operations/operators.ts'
import { requestCommands, requestQueries } from './operations/requests.ts'
import { sessionCommands, sessionQueries, sessionWatches } from './operations/sessions.ts'
import { createRenewalBatchers } from './renewals.ts'

const service = defineService({
  machine: locks,
  namespace: 'locks',
  prefixKinds: ['locks'],

  commands: { ...sessionCommands, ...requestCommands, ...operatorCommands },
  queries: { ...sessionQueries, ...requestQueries, ...lockQueries, ...operatorQueries },
  watches: { ...sessionWatches, ...lockWatches },

  // The HTTP status for each rejection code. Codes that are not listed get 409.
  statuses: {
    'bad-request': 400,
    'no-lock': 404,
    'session-ended': 410,
    'too-many-sessions': 429,
    'too-many-requests': 429,
    'too-many-waiters': 429,
    'too-many-locks': 507,
    'too-many-values': 507,
    'too-many-bytes': 507,
  },

  setup(node) {
    addMonitoring(node)
    return createRenewalBatchers(node)
  },
})

/**
 * The service's type. It needs a name so that TypeScript can emit declarations for combined services that
 * include it.
 */
export interface LockService extends Readonly<typeof service> {}

/** The lock service. Pass it to `serve`, or to `combineServices` as the part `locks`. */
export const lockService: LockService = service

/**
 * The lock service as Quorate 0.1 had it, for the `previous` of a combination that has used it. Both versions
 * have the same state, so they share their operations, and `forceRelease` checks which of them is running.
 */
export const lockServiceV1: LockService = defineService({
  ...service.definition,
  machine: locksV1 as unknown as typeof locks,
})
