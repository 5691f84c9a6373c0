// Serves GET /backup, which streams a backup of the running group in the format that `quorate restore` reads.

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
 * Maximum number of backups that one operator may download from a node concurrently. Each download keeps an
 * old version of the state in memory until it finishes.
 */
export const backupsMax = 4

const schema = {
  tags: builtIn,
  summary: 'Returns a backup with everything that was confirmed before this request. Needs a proven identity',
  response: { 200: { content: { [backupType]: { schema: z.any() } } }, ...failures },
}

export function addBackupRoute(app: Routes, { node, keepState }: RouteHost): void {
  const quota = new Quota(() => backupsMax, tooManyBackupsError)
  const options = {
    schema,
    ...allow('operator', 'unrestricted'),
    audit: [],
    // For a HEAD request, Fastify would encode the whole state only to discard it.
    exposeHeadRoute: false,
  }

  app.get('/backup', options, async ({ identity, log }, reply) => {
    checkProven(identity, 'read a backup, which contains all data')

    const releaseQuota = quota.take(identity.name)
    const captured = await node.replica.admin.capture({ deadlineMs: node.deadlineMs }).catch((error) => {
      releaseQuota()
      throw error
    })
    keepState(reply)

    // However the response ends, the stream is destroyed, which in turn releases the quota.
    const stream = Readable.from(encodeBackup(captured), { objectMode: false })
    stream.once('close', releaseQuota)
    finished(reply.raw, () => stream.destroy())

    // Once the response has started, the client only sees its connection close, so the cause must be logged.
    stream.once('error', (err) => log.error({ err }, 'A backup has failed'))

    return reply.type(backupType).header('cache-control', 'no-store').send(stream)
  })
}

function tooManyBackupsError(identityName: string, limit: number): RequestError {
  return new RequestError(
    429,
    'too-many-backups',
    `${identityName} is already downloading ${limit} backups from this node. Wait until one has finished, or ask another node`,
  )
}
