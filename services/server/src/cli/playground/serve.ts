// Serves the playground's web page and the HTTP API behind it (see playground.ts). The playground has its own
// server so that the page keeps working while all nodes are down, and so that no node ever exposes a route
// that injects faults.

import { timingSafeEqual } from 'node:crypto'
import { once } from 'node:events'
import { Readable } from 'node:stream'
import { isExposedUrl } from '@quorate/client/internal'
import { loadPageFiles, type PageFiles, type PlaygroundState } from '@quorate/page'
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
   * Port of the first node. The playground listens on 127.0.0.1, on the port after those of the three nodes.
   * 0 picks free ports.
   */
  readonly port: number

  readonly log: Logger

  /** The access token to reuse if the nodes keep their data. By default, a new token is generated. */
  readonly savedToken?: string | undefined

  /** Stops the playground. */
  readonly signal: AbortSignal

  /** Returns example shell commands to print at startup. */
  readonly examples?: ((urls: readonly string[], token: string) => readonly string[]) | undefined

  readonly tour?: readonly TourStep[]

  /** Runs a workload against the nodes until the signal fires. If it fails, the playground stops. */
  load?(urls: readonly string[], token: string, signal: AbortSignal): Promise<void>
}

/** The token travels in the query string because `EventSource` cannot set headers. */
const querystring = z.object({ token: z.string().default(''), slow: z.stringbool().default(false) })

const nodeParams = z.object({ node: z.coerce.number().pipe(z.literal(nodeids)) })
const actionParams = nodeParams.extend({ action: z.enum(actions) })
const cmapBody = z.object({ key: z.string().regex(/^quorate\.[\w.-]+$/), value: z.uint32() })

/**
 * Runs a playground until `options.signal` fires.
 *
 * @throws {Error} if a port is in use or a node fails to start. Nothing is left running in that case.
 */
export async function servePlayground(options: PlaygroundOptions): Promise<void> {
  const { port, tour = [], load, savedToken } = options
  const shutdown = new AbortController()
  const signal = AbortSignal.any([options.signal, shutdown.signal])
  const token = savedToken ?? generateToken()

  // The nodes need the server's URL, so the server must listen before the playground exists. Requests are
  // held back until it does.
  let playground: Playground | undefined
  const app = Fastify({ forceCloseConnections: true }).withTypeProvider<ZodTypeProvider>()
  const releaseRequests = holdRequests(app)
  addRoutes(app, token, () => playground as Playground)

  try {
    await app.ready()
    const boundPort = await listen(app.server, port === 0 ? 0 : port + nodeids.length)
    const playgroundUrl = `http://127.0.0.1:${boundPort}`

    const stage = await options.openStage(playgroundUrl)
    playground = new Playground(stage, tour, signal)
    await registerToken(stage, token)
    releaseRequests()

    const nodeUrls = listNodeUrls(playground)
    logInstructions(playgroundUrl, nodeUrls, token, options)

    const workload = load?.(nodeUrls, token, signal)
    const stopped = signal.aborted ? Promise.resolve() : once(signal, 'abort')
    await Promise.all([workload, stopped])
  } finally {
    shutdown.abort()
    app.server.close().closeAllConnections()
    await playground?.close()
  }
}

/**
 * Makes requests wait until the returned function is called. Rejecting them instead would break a page that
 * is already open, because an `EventSource` never reconnects after an error status.
 */
function holdRequests(app: Routes): () => void {
  const { promise: released, resolve: release } = Promise.withResolvers<void>()
  app.addHook('onRequest', () => released)
  return release
}

function registerToken(stage: Stage, token: string): Promise<void> {
  return stage.addToken(token).catch((error: RequestError) => {
    if (error.code !== 'credential-in-use') throw error

    throw new Error(
      'The saved token was revoked. To get a new one, delete the file dev-token in the data directory',
    )
  })
}

function logInstructions(
  playgroundUrl: string,
  nodeUrls: readonly string[],
  token: string,
  { log, examples, savedToken }: PlaygroundOptions,
): void {
  for (const [index, url] of nodeUrls.entries()) log.info(`Node ${index + 1} listens on ${url}`)

  const commands = examples?.(nodeUrls, token) ?? []
  if (commands.length > 0) {
    // With `--host`, the nodes' URLs do not show that they lead to this host.
    const isExposed = nodeUrls.some((url) => isExposedUrl(new URL(url)))
    const lines = isExposed ? ['export QUORATE_ALLOW_TOKEN_OVER_HTTP=1', ...commands] : commands
    log.info(`Try these commands in another terminal:\n\n  ${lines.join('\n  ')}\n`)
  }

  const consequence = savedToken ? 'keep their data' : 'lose their data'
  log.info(
    `Open ${playgroundUrl}/#token=${token} in a browser. Press Ctrl-C to stop these nodes, which then ${consequence}`,
  )
}

function listNodeUrls({ stage }: Playground): string[] {
  return nodeids.map((node) => stage.url(node))
}

function addRoutes(app: Routes, token: string, getPlayground: () => Playground): void {
  app.setValidatorCompiler(validatorCompiler)
  app.setErrorHandler((error: RequestError & { readonly statusCode?: number }, _, reply) => {
    const { status = error.statusCode ?? 500, code, message } = error
    return reply.code(status).send({ error: { code, message } })
  })

  addPageRoutes(app, async () => injectNodeUrls(await loadPageFiles(), listNodeUrls(getPlayground())))

  const preHandler = requireToken(token)

  app.get('/playground/events', { schema: { querystring }, preHandler }, ({ query }, reply) => {
    const events = toServerSentEvents(getPlayground().follow({ isSlow: query.slow }))
    return reply.type('text/event-stream').send(Readable.from(events, { objectMode: false }))
  })

  app.post('/playground/tour', { schema: { querystring }, preHandler }, async () => ({
    outcome: await getPlayground().runStep(),
  }))

  app.post(
    '/playground/nodes/:node/:action',
    { schema: { querystring, params: actionParams }, preHandler },
    ({ params }) => getPlayground().act(params.action, params.node),
  )

  app.post(
    '/playground/nodes/:node/cmap',
    { schema: { querystring, params: nodeParams, body: cmapBody }, preHandler },
    ({ params, body }) => getPlayground().setKey(params.node, body.key, body.value),
  )
}

/** Returns a hook that keeps out other local users and other websites, neither of which knows the token. */
function requireToken(token: string): (request: { readonly query: unknown }) => Promise<void> {
  const expected = Buffer.from(token)

  return async ({ query }) => {
    const actual = Buffer.from((query as z.output<typeof querystring>).token)
    if (actual.length !== expected.length || !timingSafeEqual(actual, expected)) {
      throw new RequestError(401, 'unauthorized', 'Open the address that the playground has printed')
    }
  }
}

async function* toServerSentEvents(states: AsyncIterable<PlaygroundState>): AsyncGenerator<string> {
  let lastJson = ''

  for await (const state of states) {
    // If nothing has changed, send an empty comment so that the stream notices when its reader has left.
    const json = JSON.stringify(state)
    yield json === lastJson ? ':\n' : `data: ${json}\n\n`
    lastJson = json
  }
}

/** Adds a meta tag that tells the page that it belongs to a playground, and where to find the nodes. */
function injectNodeUrls(files: PageFiles | null, urls: readonly string[]): PageFiles | null {
  const page = files?.get('index.html')
  if (!files || !page) return null

  const text = page.text.replace('<title>', `<meta name="playground" content="${urls.join(' ')}"><title>`)
  return new Map(files).set('index.html', { ...page, text })
}
