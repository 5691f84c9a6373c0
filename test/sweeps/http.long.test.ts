// Sends odd texts and numbers to every field of every route in the OpenAPI document.

import {
  bytesOf,
  type Field,
  fieldsOf,
  type Parts,
  type Route,
  readRoutes,
  sampleOf,
} from '@quorate/test-support/openapi'
import { Faults, isSenseless, largeNumbers, oddNumbers, oddTexts } from '@quorate/test-support/sweep'
import { suite } from 'uvu'
import { ok } from 'uvu/assert'
import { type HttpResponse, send } from './send.test-support.ts'
import { Stage } from './stage.test-support.ts'

const test = suite('sweep of the HTTP interface')
let stage: Stage
let routes: readonly Route[]

test.before(async () => {
  stage = await Stage.open()
  // Only the operator's socket answers `force` and creates delegations. The sweep of the shell covers the
  // numbers of force.
  routes = (await readRoutes(stage.url)).filter(
    ({ template }) => !/admin\/(force|delegate|endDelegation)/.test(template),
  )
})

test.after(() => stage.close())

interface Case {
  readonly route: Route
  readonly field: Field
  readonly title: string

  /** Words by which a refusal may name the field. */
  readonly names: readonly string[]
}

function* cases(...kinds: Field['kind'][]): Iterable<Case> {
  for (const route of routes) {
    for (const field of fieldsOf(route.schema)) {
      const last = field.place.at(-1) as string
      const names = last === '*' ? ['key'] : last === 'body' ? ['body', 'value'] : [last]
      const title = `${route.method} ${route.template} ${field.place.join('.')}`
      if (kinds.includes(field.kind)) yield { route, field, title, names }
    }
  }
}

/**
 * Returns a request with `value` in the field. Adds the fields that jobs and prefixes need: the document
 * lacks these rules.
 */
function partsOf({ field }: Case, value: unknown, name: string): Parts {
  const parts = field.fill(value, name) as Parts
  if (field.place[1] === 'prefixes') return { ...parts, body: { ...(parts.body as object), role: 'reader' } }
  if (!Object.hasOwn(parts.body ?? {}, 'spec')) return parts
  const { spec, ...body } = parts.body as { spec: { request?: object } }
  if (spec.request !== undefined && !('urlFile' in spec.request)) {
    spec.request = { url: 'http://127.0.0.1:1/', ...spec.request }
  }
  const work =
    'request' in spec || 'handler' in spec ? {} : 'input' in spec ? { handler: name } : { command: 'true' }
  const cron = 'timeZone' in spec && { cron: '0 2 1 1 *' }
  return { ...parts, body: { ...body, spec: { ...work, ...cron, ...spec } } }
}

const denialOf = ({ status, body }: HttpResponse): string | null =>
  status < 500 && ![400, 403].includes(status) && body?.error?.code !== 'no-such-route'
    ? null
    : `${status} ${body?.error?.message}`

test('each field accepts a plain value, so the other sweeps send requests that are otherwise valid', async () => {
  const faults = new Faults()

  for (const each of cases('text', 'number', 'duration', 'any')) {
    const name = stage.newName()
    const value = sampleOf(each.field.schema, each.field.place.at(-1) as string, `${name}a`)
    const rejection = denialOf(await send(stage.url, each.route, partsOf(each, value, name)))
    faults.judge(each.title, [], value, rejection, true)
  }

  faults.assertNone(100)
})

test('a text reaches its route exactly, or is refused', async () => {
  const faults = new Faults()

  // A proxy may change a path before the node sees it. So names must be sent in the query there.
  for (const [way, url] of stage.ways) {
    for (const namesIn of url === stage.url ? (['path', 'query'] as const) : (['query'] as const)) {
      for (const each of cases('text')) {
        for (const text of oddTexts) {
          const isInPath = each.field.place[0] === 'path'
          if (url === stage.url && namesIn === 'query' && !isInPath) continue
          stage.received.length = 0
          const parts = partsOf(each, text, stage.newName())
          const rejection = denialOf(await send(url, each.route, parts, namesIn))

          // A refusal of bytes that are not UTF-8 quotes them where they were sent.
          const names = isInPath && text === '\ud83d' ? ['url', 'name'] : each.names

          faults.judge(
            `${each.title}, ${way}, names in the ${namesIn},`,
            names,
            text,
            rejection,
            // A value of the store may have any bytes, also some that are not UTF-8.
            stage.received.some((got) => (Buffer.isBuffer(got) ? got.equals(bytesOf(text)) : got === text)),
          )
        }
      }
    }
  }

  faults.assertNone(5_000)
})

/** Creates a key, a job, a session and a lock with this name, so that requests get as far as they can. */
async function createAll(name: string): Promise<void> {
  const create = async (method: string, template: string, body: unknown, query = {}): Promise<void> => {
    const isBodyText = typeof body === 'string'
    const response = await send(stage.url, { method, template, isBodyText }, { body, query })
    if (response.status >= 300) throw new Error(`${method} ${template}: ${response.body?.error?.message}`)
  }

  await create('PUT', `/keys/${name}`, 'a', { ttlMs: 60_000 })
  await create('POST', '/commands/jobs/put', { job: name, spec: { handler: name } })
  await create('POST', '/commands/locks/openSession', { id: name })

  // Another session holds the lock, so requests for it wait.
  await create('POST', '/commands/locks/openSession', { id: `${name}-holder` })
  const wants = [{ mode: 'exclusive', lock: name }]
  await create('POST', '/commands/locks/acquire', { session: `ann:${name}-holder`, id: name, wants })
}

/** Returns the values that an answer has under this name, at any depth. */
const valuesOf = (response: unknown, name: string): unknown[] =>
  typeof response === 'object' && response !== null
    ? Object.entries(response).flatMap(([key, value]) => (key === name ? [value] : valuesOf(value, name)))
    : []

/**
 * The reads that show what a change has made. Each gets the fields of the change and of its result that it
 * needs.
 */
const readings: Readonly<Record<string, string>> = {
  '/keys/{*}': '/keys/{*}',
  '/commands/jobs/put': '/queries/jobs/get',
  '/commands/locks/openSession': '/queries/locks/session',
}

/**
 * Returns what the node says about a field after a change: in its answer, and when it is asked for the thing.
 */
async function echoesOf({ route, field }: Case, parts: Parts, response: HttpResponse): Promise<unknown[]> {
  if (route.isRead || response.status >= 300) return []
  const reading = routes.find(({ isRead, template }) => isRead && template === readings[route.template])
  const known = { ...(parts.body as object), ...(response.body as { result?: object }).result }
  const needed = reading?.schema.properties?.['body']?.required
  const body = needed && Object.fromEntries(needed.map((key) => [key, Reflect.get(known, key)]))
  const shown = reading && (await send(stage.url, reading, { path: { ...parts.path }, body }))

  ok(shown === undefined || shown.status === 200 || route.method === 'DELETE', JSON.stringify(shown))

  return valuesOf([response.body, shown?.body], field.place.at(-1) as string)
}

test('a number or duration counts exactly, or is refused', async () => {
  const faults = new Faults()

  for (const each of cases('number', 'duration', 'any')) {
    const { field, route } = each

    // The schema of each setting checks its numbers: see `sweepSettings`.
    if (/setting$/i.test(route.template)) continue
    const last = field.place.at(-1) as string

    // An empty parameter is what a script sends if its variable is unset.
    const blanks = field.place[0] === 'body' ? [] : ['', ' ']

    for (const number of [...oddNumbers, ...largeNumbers, ...blanks]) {
      const name = stage.newName()
      const value = field.kind === 'duration' ? `${number}ms` : number
      if (!route.isRead && Number.isSafeInteger(number)) await createAll(name)
      stage.received.length = 0
      const parts = partsOf(each, value, name)
      const response = await send(stage.url, route, parts)
      const isAllowed =
        typeof number === 'number' &&
        (field.kind === 'any'
          ? Math.abs(number) <= Number.MAX_SAFE_INTEGER
          : !isSenseless(number, last, field.kind === 'duration' || last.endsWith('Ms')))

      const isExact =
        isAllowed &&
        stage.received.includes(value) &&
        (await echoesOf(each, parts, response)).every((echo) => echo === value)

      // JSON has no NaN, so such a body has no fields.
      const names = field.place[0] === 'body' && Number.isNaN(value) ? ['JSON'] : each.names
      faults.judge(each.title, names, value, denialOf(response), isExact)
    }
  }

  faults.assertNone(500)
})

test.run()
