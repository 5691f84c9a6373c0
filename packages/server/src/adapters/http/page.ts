// The web page of all services. Everybody may load it, because it contains no data of the group.

import { loadPageFiles } from '@quorate/page'
import type { FastifyReply } from 'fastify'
import { RequestError } from '../../errors.ts'
import { allow } from './access.ts'
import type { Routes } from './schemas.ts'

/**
 * The page uses only its own files. It may send requests to any node, because the node that served it may
 * fail.
 */
const policy =
  "default-src 'self'; connect-src http: https: ws: wss:; img-src 'self' data:; base-uri 'none'; form-action 'none'; frame-ancestors 'none'"

const pageHeaders = {
  'cache-control': 'no-cache',
  'content-security-policy': policy,
  'referrer-policy': 'no-referrer',
}
/** The names of assets contain hashes of their content, so browsers may keep them forever. */
const assetHeaders = { 'cache-control': 'public, max-age=31536000, immutable' }

export function pageRoutes(app: Routes, loadFiles = loadPageFiles): void {
  async function send(reply: FastifyReply, name: string, headers: object): Promise<FastifyReply> {
    const files = await loadFiles()
    if (files === null) {
      throw new RequestError(404, 'no-page', 'The web page is not built. Build it: npm run build')
    }
    const file = files.get(name)
    if (file === undefined) {
      throw new RequestError(404, 'no-such-file', `The web page has no file '${name}'. Reload the page`)
    }
    return reply
      .headers({ ...headers, 'x-content-type-options': 'nosniff' })
      .type(file.type)
      .send(file.text)
  }

  const open = { schema: { hide: true }, ...allow(null) }
  app.get('/', open, (_, reply) => send(reply, 'index.html', pageHeaders))
  app.get('/assets/*', open, ({ params }, reply) =>
    send(reply, `assets/${(params as { '*': string })['*']}`, assetHeaders),
  )
}
