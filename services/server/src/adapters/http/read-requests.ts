// Parses and validates a request's path, query and body. Parsing is strict: anything that could be misread is
// rejected, so that a route receives exactly what the client meant.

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

/** Limits for validation errors. A short body can have tens of thousands of issues, each with a long key. */
const issueLimits = { count: 10, pathLength: 200, messageLength: 500 }

/** Installs the parsers and validators. Call this before adding routes. */
export function readRequests(app: FastifyInstance): void {
  app.setValidatorCompiler(compileValidator)
  app.decorateRequest('jsonSize', null)
  addJsonParser(app, plainJson)

  // A route that declares no query parameters rejects them all. Public routes are exempt, because monitoring
  // tools may add their own.
  app.addHook('onRoute', ({ schema, config }) => {
    if (schema !== undefined && config?.role !== null) schema.querystring ??= strict({})
  })

  // Names are filled in only after routing, or they could be used to bypass a proxy's path rules.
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

/**
 * Moves names from the query back into the path parameters, so that `/keys/-?name=a/b` addresses the key
 * `a/b`. Clients do this (see `protectNames`) because proxies may rewrite slashes and dots in a path.
 */
function fillInNames(request: FastifyRequest): void {
  const params = request.params as Record<string, string>
  const query = request.query as { name?: string | string[] | undefined }
  if (query.name === undefined) return

  const names = [query.name].flat()
  for (const [param, value] of Object.entries(params)) {
    if (value === placeholder) params[param] = names.shift() ?? value
  }

  // Leave any remaining names in the query, where the route's schema validates them.
  if (names.length === 0) {
    delete query.name
  } else {
    query.name = names.length === 1 ? names[0] : names
  }
}

/** Rejects a query that cannot be decoded. Fastify would pass its escapes on as text. */
function checkEncoding(url: string): void {
  const start = url.indexOf('?')
  if (start === -1 || !url.includes('%', start)) return

  for (const parameter of url.slice(start + 1).split('&')) {
    try {
      decodeURIComponent(parameter)
    } catch {
      throw badRequest(
        `A query must be percent-encoded UTF-8, with %25 for a percent sign (got ${parameter})`,
      )
    }
  }
}

/**
 * Validates with zod. Also rejects an empty parameter that zod has coerced to 0, since it may come from an
 * unset variable in a script.
 */
const compileValidator: FastifySchemaCompiler<z.ZodType> = (route) => {
  const validate = (input: unknown) => {
    const { data: value, error } = route.schema.safeParse(input)
    return error === undefined ? { value } : { error: invalidRequest(`${route.httpPart}`, error.issues) }
  }
  if (route.httpPart === 'body') return validate

  return (input: Readonly<Record<string, unknown>>) => {
    const result = validate(input) as { readonly value?: object }
    for (const [name, value] of Object.entries(result.value ?? {})) {
      if (value === 0 && `${input[name]}`.trim() === '') {
        const issue = { path: [name], message: 'must be a number, but is empty' }
        return { error: invalidRequest(`${route.httpPart}`, [issue]) }
      }
    }
    return result
  }
}

type Issue = Pick<z.core.$ZodIssue, 'path' | 'message'>

function invalidRequest(part: string, issues: readonly Issue[]): RequestError {
  const { message, shortMessage } = describeIssues(part, issues)
  return new RequestError(400, 'bad-request', message, { details: { shortMessage } })
}

/**
 * Formats the first few validation issues for one part of a request, such as `body`. The message locates each
 * field in the request, as in `body/retries`, whereas `shortMessage` only names it.
 */
export function describeIssues(
  part: string,
  issues: readonly Issue[],
): { readonly message: string; readonly shortMessage: string } {
  const descriptions = issues.slice(0, issueLimits.count).map(({ path, message }) => {
    const field = path.join('/').slice(0, issueLimits.pathLength)
    const problem = message.slice(0, issueLimits.messageLength)
    if (field === '') return { full: problem, short: problem }

    // The parameter `*` stands for the rest of the URL, such as a key.
    const short = field === '*' ? problem : `${field} ${problem}`
    return { full: `${part}/${field} ${problem}`, short }
  })

  return {
    message: descriptions.map(({ full }) => full).join(', '),
    shortMessage: descriptions.map(({ short }) => short).join(', '),
  }
}

/**
 * Parses a JSON body. Returns `undefined` if it is empty, because many clients declare JSON but send none.
 *
 * @throws {RequestError} `body-too-large` or `bad-request`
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
    if (parseJson(body) === null) throw badRequest('The body is not valid JSON')

    // The JSON is well-formed, so it was rejected to prevent prototype pollution.
    throw badRequest('The body must not have the key __proto__, or the key prototype within constructor')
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

const badRequest = (message: string): RequestError => new RequestError(400, 'bad-request', message)
