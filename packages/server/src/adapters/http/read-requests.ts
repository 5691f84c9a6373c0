// Reads the path, query and body of a request. A route receives exactly what the client meant, or the request
// is rejected.

import { type Codec, parseJson, placeholder, plainJson, typedJson } from '@quorate/client/internal'
import type { FastifyInstance, FastifyRequest, FastifySchemaCompiler } from 'fastify'
import secureJson from 'secure-json-parse'
import type { z } from 'zod'
import { RequestError } from '../../errors.ts'
import { type JsonSize, jsonValuesMax, measureJson } from '../../overload/json-values.ts'
import { strict } from '../../service/schemas.ts'

declare module 'fastify' {
  interface FastifyRequest {
    /** Size of the body; `null` unless it is JSON. */
    jsonSize: JsonSize | null
  }
}

/** Call this before adding routes. */
export function readRequests(app: FastifyInstance): void {
  app.setValidatorCompiler(compileValidator)
  app.decorateRequest('jsonSize', null)
  addJsonParser(app, plainJson)
  // Routes that declare no query parameters reject all. Public routes accept them, because monitors may add
  // some.
  app.addHook('onRoute', ({ schema, config }) => {
    if (schema !== undefined && config?.role !== null) schema.querystring ??= strict({})
  })
  // Names are filled in only after the route was chosen. Otherwise, they could bypass a proxy's rules for
  // paths.
  app.addHook('preValidation', (request, _, done) => {
    if (request.routeOptions.config.role === null) return done()
    checkEncoding(request.url)
    fillInNames(request)
    done()
  })
}

/** Describes the parameter `name` in the OpenAPI document. */
export const namesParameter = {
  type: 'array',
  items: { type: 'string' },
  description: `Replaces a parameter of the path that is ${placeholder}. Repeat it for each further one. Proxies may change the slashes and dots of a name in the path, but not in the query`,
}

/** Undoes `protectNames`. */
function fillInNames(request: FastifyRequest): void {
  const params = request.params as Record<string, string>
  const query = request.query as { name?: string | string[] | undefined }
  if (query.name === undefined) return
  const names = [query.name].flat()
  for (const [param, value] of Object.entries(params)) {
    if (value === placeholder) params[param] = names.shift() ?? value
  }
  if (names.length === 0) delete query.name
  else query.name = names.length === 1 ? names[0] : names
}

/** Rejects a query that cannot be decoded. Fastify would pass its escapes on as text. */
function checkEncoding(url: string): void {
  const start = url.indexOf('?')
  if (start === -1 || !url.includes('%', start)) return
  for (const parameter of url.slice(start + 1).split('&')) {
    try {
      decodeURIComponent(parameter)
    } catch {
      fail(`A query must be percent-encoded UTF-8, with %25 for a percent sign (got ${parameter})`)
    }
  }
}

/**
 * Validates with zod. Also rejects an empty parameter that zod has turned into 0: a script's variable may be
 * unset.
 */
const compileValidator: FastifySchemaCompiler<z.ZodType> = (route) => {
  const validate = (given: unknown) => {
    const { data: value, error } = route.schema.safeParse(given)
    return error === undefined ? { value } : { error: new Error(describeIssues(`${route.httpPart}`, error)) }
  }
  if (route.httpPart === 'body') return validate
  return (given: Readonly<Record<string, unknown>>) => {
    const result = validate(given) as { readonly value?: object }
    for (const [name, value] of Object.entries(result.value ?? {})) {
      if (value === 0 && `${given[name]}`.trim() === '') {
        return { error: new Error(`${route.httpPart}/${name} must be a number, but is empty`) }
      }
    }
    return result
  }
}

/** Names only the first issues. A short body can have tens of thousands, and each can repeat a long key. */
export const describeIssues = (part: string, { issues }: z.ZodError): string =>
  issues
    .slice(0, 10)
    .map(({ path, message }) => `${part}/${path.join('/').slice(0, 200)} ${message.slice(0, 500)}`)
    .join(', ')

/**
 * Returns `undefined` for an empty body: many clients announce JSON, but send none.
 *
 * @throws {RequestError}
 */
export function parseBody(codec: Codec, body: string, { values }: JsonSize): unknown {
  if (body === '') return undefined
  if (values > jsonValuesMax) {
    const message = `The body must have at most ${jsonValuesMax} JSON values. Split it into several requests`
    throw new RequestError(413, 'body-too-large', message)
  }
  try {
    return codec === typedJson ? JSON.parse(body) : secureJson.parse(body)
  } catch {
    return fail(parseJson(body) === null ? 'The body is not valid JSON' : badKey)
  }
}

export function addJsonParser(app: FastifyInstance, codec: Codec): void {
  app.addContentTypeParser<string>(codec.mediaType, { parseAs: 'string' }, (request, body, done) => {
    let parsed: unknown
    try {
      request.jsonSize = measureJson(body)
      parsed = parseBody(codec, body, request.jsonSize)
    } catch (error) {
      return done(error as Error)
    }
    done(null, parsed)
  })
}

const badKey = 'The body must not have the key __proto__, or the key prototype within constructor'

function fail(message: string): never {
  throw new RequestError(400, 'bad-request', message)
}
