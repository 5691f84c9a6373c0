// Responds with 405 to a method that a URL does not support.
//
// Fastify's router has one tree for each method, so it cannot tell a wrong method from an unknown URL. A
// route for every unsupported method would solve that, but would slow down the start of a node. We keep a
// second router instead, which has each URL only once.

import type { FastifyInstance, FastifyRequest } from 'fastify'
import createRouter from 'find-my-way'
import { RequestError } from '../../errors.ts'

interface Resource {
  /** The URL as its routes declare it, such as `/keys/*`. */
  readonly url: string

  readonly methods: string[]
}

/** Call this before adding routes, and before `authenticate`, because the response needs no token. */
export function rejectOtherMethods(app: FastifyInstance, routerOptions: { maxParamLength: number }): void {
  const resources = new Map<string, Resource>()
  const router = createRouter(routerOptions)

  app.addHook('onRoute', ({ url, method }) => {
    if (!resources.has(url)) {
      const resource = { url, methods: [] }
      resources.set(url, resource)
      router.on('GET', url, () => {}, resource)
    }
    resources.get(url)?.methods.push(...[method].flat())
  })

  app.addHook('onRequest', (request, _, done) => {
    if (isExactMatch(request)) return done()

    const { method } = request
    const resource: Resource | undefined = router.find('GET', request.url)?.store
    if (resource === undefined || resource.methods.includes(method)) return done()
    if (!app.supportedMethods.includes(method)) return done()

    const allow = resource.methods.join(', ')
    const message = `${resource.url} does not accept ${method}, only ${allow}`
    done(new RequestError(405, 'no-such-method', message, { headers: { allow } }))
  })
}

/** A route with parameters can catch a request that is meant for a more specific URL with other methods. */
function isExactMatch({ is404, params }: FastifyRequest): boolean {
  return !is404 && Object.keys(params as object).length === 0
}
