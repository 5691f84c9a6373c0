// Runs a playground until Ctrl-C. It has a dedicated HTTP server, so that the page works while all nodes are
// down, and so that no node has a route that causes faults.

import { timingSafeEqual } from 'node:crypto'
import { once } from 'node:events'
import { Readable } from 'node:stream'
import { loadPageFiles, type PageFiles } from '@quorate/page'
import Fastify from 'fastify'
import { validatorCompiler, type ZodTypeProvider } from 'fastify-type-provider-zod'
import type { Logger } from 'pino'
import { z } from 'zod'
import { generateToken } from '../../access/tokens.ts'
import { listen } from '../../adapters/http/listen.ts'
import { addPageRoutes } from '../../adapters/http/page.ts'
import type { Routes } from '../../adapters/http/schemas.ts'
import { RequestError } from '../../errors.ts'
import { actions, nodeids, Playground, type TourStep } from './playground.ts'
import type { Stage } from './stage.ts'

export interface PlaygroundOptions {
  /** Starts the nodes. They must accept requests from the page at this URL. */
  openStage(playgroundUrl: string): Promise<Stage>

  /**
   * Port of the first node. The playground listens on 127.0.0.1, after the three nodes. 0 stands for any free
   * port.
   */
  readonly port: number

  readonly log: Logger

  /** The token of nodes that keep their data. Default: a new one. */
  readonly savedToken?: string | undefined

  /** Stops the playground. */
  readonly signal: AbortSignal

  /** Returns shell commands to print. */
  readonly examples?: ((urls: readonly string[], token: string) => readonly string[]) | undefined

  readonly tour?: readonly TourStep[]

  /** Uses the nodes until the signal fires. If it fails, the playground stops. */
  load?(urls: readonly string[], token: string, signal: AbortSignal): Promise<void>
}

/** @throws {Error} a port is in use, or a node does not start. Nothing is left running then */
export async function servePlayground(options: PlaygroundOptions): Promise<void> {
  const { port, log, examples, tour = [], load, savedToken } = options
  const failed = new AbortController()
  const signal = AbortSignal.any([options.signal, failed.signal])
  const token = savedToken ?? generateToken()
  const app = Fastify({ forceCloseConnections: true }).withTypeProvider<ZodTypeProvider>()
  let playground: Playground | undefined
  // Requests wait for the nodes. After an error status, the `EventSource` of an open page would never
  // reconnect.
  let markStarted = (): void => {}
  const started = new Promise<void>((resolve) => {
    markStarted = resolve
  })
  app.addHook('onRequest', () => started)
  addRoutes(app, token, () => playground as Playground)
  try {
    await app.ready()
    const playgroundUrl = `http://127.0.0.1:${await listen(app.server, port && port + nodeids.length)}`
    playground = new Playground(await options.openStage(playgroundUrl), tour, signal)
    await playground.stage.addToken(token).catch((cause: RequestError) => {
      if (cause.code !== 'credential-in-use') throw cause
      throw new Error(
        'The saved token was revoked. To get a new one, delete the file dev-token in the data directory',
      )
    })
    markStarted()
    const urls = listUrls(playground)
    for (const [place, url] of urls.entries()) log.info(`Node ${place + 1} listens on ${url}`)
    const commands = examples?.(urls, token) ?? []
    if (commands.length > 0) {
      log.info(`Try these commands in another terminal:\n\n  ${commands.join('\n  ')}\n`)
    }
    log.info(
      `Open ${playgroundUrl}/#token=${token} in a browser. Press Ctrl-C to stop these nodes, which then ${savedToken ? 'keep' : 'lose'} their data`,
    )
    await Promise.all([load?.(urls, token, signal), signal.aborted || once(signal, 'abort')])
  } finally {
    failed.abort()
    app.server.close().closeAllConnections()
    await playground?.close()
  }
}

const listUrls = ({ stage }: Playground): string[] => nodeids.map((node) => stage.url(node))

function addRoutes(app: Routes, token: string, playground: () => Playground): void {
  app.setValidatorCompiler(validatorCompiler)
  app.setErrorHandler((error: RequestError & { readonly statusCode?: number }, _, reply) => {
    const { status = error.statusCode ?? 500, code, message } = error
    return reply.code(status).send({ error: { code, message } })
  })
  addPageRoutes(app, async () => nameNodes(await loadPageFiles(), listUrls(playground())))

  // Neither other users of this host nor foreign pages know the token. `EventSource` cannot send it in a
  // header.
  const querystring = z.object({ token: z.string().default(''), slow: z.stringbool().default(false) })
  const guarded = {
    async preHandler({ query }: { readonly query: unknown }): Promise<void> {
      const given = Buffer.from((query as { readonly token: string }).token)
      const own = Buffer.from(token)
      if (given.length !== own.length || !timingSafeEqual(given, own)) {
        throw new RequestError(401, 'unauthorized', 'Open the address that the playground has printed')
      }
    },
  }
  const params = z.object({ node: z.coerce.number().pipe(z.literal(nodeids)) })

  app.get('/playground/events', { schema: { querystring }, ...guarded }, ({ query }, reply) =>
    reply
      .type('text/event-stream')
      .send(Readable.from(listChanges(playground(), query.slow), { objectMode: false })),
  )
  app.post('/playground/tour', { schema: { querystring }, ...guarded }, async () => ({
    outcome: await playground().runStep(),
  }))
  app.post(
    '/playground/nodes/:node/:action',
    { schema: { querystring, params: params.extend({ action: z.enum(actions) }) }, ...guarded },
    ({ params }) => playground().act(params.action, params.node),
  )
  const body = z.object({ key: z.string().regex(/^quorate\.[\w.-]+$/), value: z.uint32() })
  app.post(
    '/playground/nodes/:node/cmap',
    { schema: { querystring, params, body }, ...guarded },
    ({ params, body }) => playground().setKey(params.node, body.key, body.value),
  )
}

/** Yields a comment if nothing has changed, so that the stream notices a reader who has left. */
async function* listChanges(playground: Playground, isSlow: boolean): AsyncGenerator<string> {
  let last = ''
  for await (const state of playground.follow(isSlow)) {
    const json = JSON.stringify(state)
    yield json === last ? ':\n' : `data: ${json}\n\n`
    last = json
  }
}

/** Tells the page that it belongs to a playground, and where the nodes are. */
function nameNodes(files: PageFiles | null, urls: readonly string[]): PageFiles | null {
  const page = files?.get('index.html')
  if (!files || !page) return null
  const text = page.text.replace('<title>', `<meta name="playground" content="${urls.join(' ')}"><title>`)
  return new Map(files).set('index.html', { ...page, text })
}
