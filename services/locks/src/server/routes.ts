// The HTTP interface of the lock service, on one node.

import { answerRejections, type Routes } from '@quorate/server'
import { config } from '../machine/config.ts'
import type { RejectionCode } from '../machine/rejections.ts'
import { measure } from './metrics.ts'
import { requestRoutes } from './routes/acquire-locks.ts'
import { eventRoutes } from './routes/events.ts'
import { operatorRoutes } from './routes/operators.ts'
import { sessionRoutes } from './routes/sessions.ts'
import { showRoutes } from './routes/show-locks.ts'
import { checkSessions } from './session-names.ts'
import { type LockNode, Waits } from './waits.ts'

const statuses: Readonly<Record<RejectionCode, number>> = {
  'bad-request': 400,
  'session-ended': 410,
  superseded: 409,
  'session-exists': 409,
  'no-lock': 404,
  'not-holder': 409,
  deadlock: 409,
  'upgrade-refused': 409,
  'permits-differ': 409,
  'too-many-sessions': 429,
  'too-many-requests': 429,
  'too-many-waiters': 429,
  'too-many-locks': 507,
  'too-many-values': 507,
  'too-many-bytes': 507,
}

/** Adds the lock service to a node. */
export async function lockRoutes(app: Routes, node: LockNode): Promise<void> {
  const waits = new Waits(node.replica)
  app.addHook('preClose', async () => waits.close())
  answerRejections(app, statuses)
  checkSessions(app)
  sessionRoutes(app, node)
  requestRoutes(app, node, waits)
  showRoutes(app, node, waits)
  eventRoutes(app, node, waits)
  operatorRoutes(app, node)
  measure(node, waits)
  node.shareConfig({
    schema: config,
    select: (state) => state.config,
    submit: (changes) => node.submit.configure(changes),
  })
}
