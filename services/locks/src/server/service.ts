// The lock service: its machine, and what clients may do with it.

import { defineService } from '@quorate/server'
import { locks } from '../machine/machine.ts'
import { measure } from './metrics.ts'
import { lockQueries, lockWatches } from './operations/locks.ts'
import { operatorCommands, operatorQueries } from './operations/operators.ts'
import { requestCommands, requestQueries } from './operations/requests.ts'
import { sessionCommands, sessionQueries, sessionWatches } from './operations/sessions.ts'
import { groupRenewals } from './renewals.ts'

const service = defineService({
  machine: locks,
  namespace: 'locks',
  prefixKinds: ['locks'],
  commands: { ...sessionCommands, ...requestCommands, ...operatorCommands },
  queries: { ...sessionQueries, ...requestQueries, ...lockQueries, ...operatorQueries },
  watches: { ...sessionWatches, ...lockWatches },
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
    measure(node)
    return groupRenewals(node)
  },
})

/** Names the type, so that the compiler can write the declaration of a combination with this part. */
export interface LockService extends Readonly<typeof service> {}

/** Runs the lock service with `serve`, or as the part `locks` of `combineServices`. */
export const lockService: LockService = service
