// The lock service: its machine, and what clients may do with it.

import { defineService } from '@quorate/server'
import { config } from '../machine/config.ts'
import { locks } from '../machine/machine.ts'
import { topicsOf } from './define.ts'
import { measure } from './metrics.ts'
import { lockOperations } from './operations/locks.ts'
import { operatorOperations } from './operations/operators.ts'
import { requestOperations } from './operations/requests.ts'
import { sessionOperations } from './operations/sessions.ts'
import { groupRenewals } from './renewals.ts'

/** Runs the lock service with `serve`, or within a combined machine with `lockService.routes`. */
export const lockService = defineService({
  machine: locks,
  namespace: 'locks',
  prefixKinds: ['locks'],
  operations: { ...sessionOperations, ...requestOperations, ...lockOperations, ...operatorOperations },
  topics: topicsOf,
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
  setup(_, node, topics) {
    measure(node, topics)
    node.shareConfig({
      schema: config,
      select: (state) => state.config,
      submit: (changes) => node.submit.configure(changes),
    })
    return groupRenewals(node)
  },
})
