// Sends odd strings and numbers to every field of every route in the OpenAPI document.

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

  // Only the operator socket serves delegations and `checkRecovery`, whose numbers the shell sweep covers.
  routes = (await readRoutes(stage.url)).filter(
    ({ template }) => !/admin\/(checkRecovery|delegate|endDelegation)/.test(template),
  )
})

test.after(() => stage.close())

interface Case {
  readonly route: Route
  readonly field: Field
  readonly title: string

  /** Words by which a rejection may name the field. */
  readonly names: readonly string[]
}

function listFieldNames(field: Field): string[] {
  const name = field.place.at(-1) as string
  if (name === '*') return ['key']
  if (name === 'body') return ['body', 'value']
  return [name]
}

function* cases(...kinds: Field['kind'][]): Iterable<Case> {
  for (const route of routes) {
    for (const field of fieldsOf(route.schema)) {
      const names = listFieldNames(field)
      const title = `${route.method} ${route.template} ${field.place.join('.')}`
      if (kinds.includes(field.kind)) yield { route, field, title, names }
    }
  }
}

/** Returns the handler or command that a job needs to be valid, unless it already has something to do. */
function chooseWork(spec: object, name: string): object {
  if ('request' in spec || 'handler' in spec) return {}
  return 'input' in spec ? { handler: name } : { command: 'true' }
}

/**
 * Returns a request with `value` in the field. Adds the fields that jobs and prefixes need: the document
 * lacks these rules.
 */
function buildRequest({ field }: Case, value: unknown, name: string): Parts {
  const parts = field.fill(value, name) as Parts
  if (field.place[1] === 'prefixes') {
    return { ...parts, body: { ...(parts.body as object), role: 'reader', allowLongerNames: true } }
  }
  if (!Object.hasOwn(parts.body ?? {}, 'spec')) return parts

  const { spec, ...body } = parts.body as { spec: { request?: object } }
  if (spec.request !== undefined && !('urlFile' in spec.request)) {
    spec.request = { url: 'http://127.0.0.1:1/', ...spec.request }
  }

  const work = chooseWork(spec, name)
  const cron = 'timeZone' in spec && { cron: '0 2 1 1 *' }
  return { ...parts, body: { ...body, spec: { ...work, ...cron, ...spec } } }
}

/** Returns a rejected or failed request's error. Statuses such as 404 and 409 count as accepted input. */
const readRejection = ({ status, body }: HttpResponse): string | null =>
  status < 500 && ![400, 403].includes(status) && body?.error?.code !== 'no-such-route'
    ? null
    : `${status} ${body?.error?.message}`

test('each field accepts a plain value, so the other sweeps send requests that are otherwise valid', async () => {
  const faults = new Faults()

  for (const testCase of cases('text', 'number', 'duration', 'any')) {
    const name = stage.newName()
    const value = sampleOf(testCase.field.schema, testCase.field.place.at(-1) as string, `${name}a`)
    const rejection = readRejection(
      await send(stage.url, testCase.route, buildRequest(testCase, value, name)),
    )
    faults.check(testCase.title, [], value, rejection, true)
  }

  // The argument is the minimum number of cases that the sweep must have tried.
  faults.assertNone(100)
})

async function sendOddStrings(
  faults: Faults,
  testCase: Case,
  via: string,
  url: string,
  namesIn: 'path' | 'query',
): Promise<void> {
  // On a direct connection, the pass with names in the path already covered all other fields.
  const isInPath = testCase.field.place[0] === 'path'
  if (url === stage.url && namesIn === 'query' && !isInPath) return

  for (const text of oddTexts) {
    stage.received.length = 0
    const parts = buildRequest(testCase, text, stage.newName())
    const rejection = readRejection(await send(url, testCase.route, parts, namesIn))

    // The rejection of invalid UTF-8 names the part of the URL that contained it.
    const names = isInPath && text === '\ud83d' ? ['url', 'name'] : testCase.names

    // A value in the store may contain any bytes, including invalid UTF-8.
    const isExact = stage.received.some((value) =>
      Buffer.isBuffer(value) ? value.equals(bytesOf(text)) : value === text,
    )
    faults.check(`${testCase.title}, ${via}, names in the ${namesIn},`, names, text, rejection, isExact)
  }
}

test('a string reaches its route unchanged, or is rejected', async () => {
  const faults = new Faults()

  for (const [via, url] of stage.ways) {
    // A proxy may rewrite the path before the node sees it, so names must go into the query there.
    const locations = url === stage.url ? (['path', 'query'] as const) : (['query'] as const)
    for (const namesIn of locations) {
      for (const testCase of cases('text')) await sendOddStrings(faults, testCase, via, url, namesIn)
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

/** Returns the values that a response has under this name, at any depth. */
const findValues = (response: unknown, name: string): unknown[] =>
  typeof response === 'object' && response !== null
    ? Object.entries(response).flatMap(([key, value]) => (key === name ? [value] : findValues(value, name)))
    : []

/** Maps each write to the read that shows its effect. Its input comes from the write and its result. */
const readings: Readonly<Record<string, string>> = {
  '/keys/{*}': '/keys/{*}',
  '/commands/jobs/put': '/queries/jobs/get',
  '/commands/locks/openSession': '/queries/locks/session',
}

/** Returns the values that the node reports for a field, both in its response and in a later read. */
async function readEchoes({ route, field }: Case, parts: Parts, response: HttpResponse): Promise<unknown[]> {
  if (route.isRead || response.status >= 300) return []

  const reading = routes.find(({ isRead, template }) => isRead && template === readings[route.template])
  const known = { ...(parts.body as object), ...(response.body as { result?: object }).result }
  const needed = reading?.schema.properties?.['body']?.required
  const body = needed && Object.fromEntries(needed.map((key) => [key, Reflect.get(known, key)]))
  const shown = reading && (await send(stage.url, reading, { path: { ...parts.path }, body }))

  ok(shown === undefined || shown.status === 200 || route.method === 'DELETE', JSON.stringify(shown))

  return findValues([response.body, shown?.body], field.place.at(-1) as string)
}

function isAcceptable(field: Field, value: number | string): boolean {
  if (typeof value !== 'number') return false
  if (field.kind === 'any') return Math.abs(value) <= Number.MAX_SAFE_INTEGER

  const name = field.place.at(-1) as string
  return !isSenseless(value, name, field.kind === 'duration' || name.endsWith('Ms'))
}

test('a number or duration is used exactly as given, or is rejected', async () => {
  const faults = new Faults()

  for (const testCase of cases('number', 'duration', 'any')) {
    const { field, route } = testCase

    // The schema of each setting checks its numbers: see `sweepSettings`.
    if (/setting$/i.test(route.template)) continue

    // An empty parameter is what a script sends if its variable is unset.
    const blanks = field.place[0] === 'body' ? [] : ['', ' ']

    for (const number of [...oddNumbers, ...largeNumbers, ...blanks]) {
      const name = stage.newName()
      const value = field.kind === 'duration' ? `${number}ms` : number
      if (!route.isRead && Number.isSafeInteger(number)) await createAll(name)
      stage.received.length = 0

      const parts = buildRequest(testCase, value, name)
      const response = await send(stage.url, route, parts)

      const isExact =
        isAcceptable(field, number) &&
        stage.received.includes(value) &&
        (await readEchoes(testCase, parts, response)).every((echo) => echo === value)

      // JSON has no NaN, so such a body has no fields.
      const names = field.place[0] === 'body' && Number.isNaN(value) ? ['JSON'] : testCase.names
      faults.check(testCase.title, names, value, readRejection(response), isExact)
    }
  }

  faults.assertNone(500)
})

test.run()
