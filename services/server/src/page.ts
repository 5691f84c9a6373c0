// The web page of all services. Everybody may load it, because it contains no data of the group.

import { existsSync } from 'node:fs'
import { join } from 'node:path'
// @fastify/static wraps this package, but jest cannot load it before Node.js 24.9.
import send, { type SendOptions } from '@fastify/send'
import { pageFolder } from '@quorate/page'
import type { FastifyReply } from 'fastify'
import { allow } from './access.ts'
import { RequestError } from './failures.ts'
import type { Routes } from './schemas.ts'

/** The page uses only its own files. It may send requests to any node, because the node that served it may fail. */
const policy =
  "default-src 'self'; connect-src http: https:; img-src 'self' data:; base-uri 'none'; form-action 'none'; frame-ancestors 'none'"

export function pageRoutes(app: Routes, folder = pageFolder): void {
  const open = { schema: { hide: true }, ...allow(null) }
  if (!existsSync(join(folder, 'index.html'))) {
    app.get('/', open, () => {
      throw new RequestError(404, 'no-page', 'The web page is not built. Build it: npm run build')
    })
    return
  }
  app.get('/', open, (_, reply) =>
    sendFile(
      reply.headers({
        'cache-control': 'no-cache',
        'content-security-policy': policy,
        'referrer-policy': 'no-referrer',
      }),
      'index.html',
      { root: folder, cacheControl: false },
    ),
  )
  // The names contain hashes of the files, so browsers may keep the files forever.
  app.get('/assets/*', open, ({ params }, reply) =>
    sendFile(reply, (params as { '*': string })['*'], {
      root: join(folder, 'assets'),
      immutable: true,
      maxAge: '1y',
    }),
  )
}

async function sendFile(reply: FastifyReply, name: string, options: SendOptions): Promise<FastifyReply> {
  const { type, statusCode, headers, stream } = await send(reply.request.raw, encodeURI(name), options)
  if (type !== 'file')
    throw new RequestError(
      type === 'error' ? statusCode : 404,
      'no-such-file',
      `The file '${name}' of the web page cannot be sent. Reload the page`,
    )
  return reply.code(statusCode).headers(headers).header('x-content-type-options', 'nosniff').send(stream)
}
