// GET /backup: a backup of the running group, in the format that `quorate restore` reads.

import { finished, Readable } from 'node:stream'
import { backupType } from '@quorate/client/internal'
import { encodeBackup } from '@quorate/storage'
import { z } from 'zod'
import { checkProven } from '../access/admission.ts'
import { allow } from '../adapters/http/access.ts'
import type { RouteHost } from '../adapters/http/hand-written.ts'
import { builtIn, failures, type Routes } from '../adapters/http/schemas.ts'
import { RequestError } from '../errors.ts'
import { Quota } from '../overload/limits.ts'

/**
 * Backups that one operator may read from a node at the same time. Each keeps a past state in memory until it
 * ends.
 */
export const backupsMax = 4

const tooMany = (name: string, most: number): RequestError =>
  new RequestError(
    429,
    'too-many-backups',
    `${name} already reads ${most} backups from this node. Wait until one has finished, or ask another node`,
  )

export function backupRoute(app: Routes, { node, keepState }: RouteHost): void {
  const quota = new Quota(() => backupsMax, tooMany)
  app.get(
    '/backup',
    {
      schema: {
        tags: builtIn,
        summary:
          'Returns a backup with everything that was confirmed before this request. Needs a proven identity',
        response: { 200: { content: { [backupType]: { schema: z.any() } } }, ...failures },
      },
      ...allow('operator', 'unrestricted'),
      audit: [],
      // For HEAD, fastify would encode the whole state and discard it.
      exposeHeadRoute: false,
    },
    async ({ identity, log }, reply) => {
      checkProven(identity, 'read a backup, which contains all data')
      const giveBack = quota.take(identity.name)
      const stored = await node.replica.admin.capture({ deadlineMs: node.deadlineMs }).catch((error) => {
        giveBack()
        throw error
      })
      keepState(reply)
      const blocks = Readable.from(encodeBackup(stored), { objectMode: false }).once('close', giveBack)
      finished(reply.raw, () => blocks.destroy())
      // Once the response has started, the client sees only that its connection closes.
      blocks.once('error', (err) => log.error({ err }, 'A backup has failed'))
      return reply.type(backupType).header('cache-control', 'no-store').send(blocks)
    },
  )
}
