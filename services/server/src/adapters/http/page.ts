// Serves the web UI that all services share. Its files are public because they hold none of the group's data.

import { loadPageFiles } from '@quorate/page'
import type { FastifyReply } from 'fastify'
import { RequestError } from '../../errors.ts'
import { allow } from './access.ts'
import type { Routes } from './schemas.ts'

/** The page loads only its own files, but may connect to any node in case the one that served it fails. */
const contentSecurityPolicy = [
  "default-src 'self'",
  'connect-src http: https: ws: wss:',
  "img-src 'self' data:",
  "base-uri 'none'",
  "form-action 'none'",
  "frame-ancestors 'none'",
].join('; ')

const pageHeaders = {
  'cache-control': 'no-cache',
  'content-security-policy': contentSecurityPolicy,
  'referrer-policy': 'no-referrer',
}

/** Asset names contain a content hash, so browsers may cache them forever. */
const assetHeaders = { 'cache-control': 'public, max-age=31536000, immutable' }

export function addPageRoutes(app: Routes, loadFiles = loadPageFiles): void {
  async function sendFile(reply: FastifyReply, name: string, headers: object): Promise<FastifyReply> {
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

  const publicRoute = { schema: { hide: true }, ...allow(null) }
  app.get('/', publicRoute, (_, reply) => sendFile(reply, 'index.html', pageHeaders))
  app.get<{ Params: { '*': string } }>('/assets/*', publicRoute, ({ params }, reply) =>
    sendFile(reply, `assets/${params['*']}`, assetHeaders),
  )
}
