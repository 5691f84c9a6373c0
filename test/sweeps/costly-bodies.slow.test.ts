// Sends bodies that take far more memory than their length once they are parsed, or once their errors are
// described. The routes and their lists come from the OpenAPI document. The nodes have a small heap, and must
// survive.

import { type ChildProcess, fork } from 'node:child_process'
import { once } from 'node:events'
import { type IncomingMessage, request } from 'node:http'
import { text } from 'node:stream/consumers'
import { plainJson, typedJson } from '@quorate/client/internal'
import { type Route, readRoutes, type Schema } from '@quorate/test-support/openapi'
import { suite } from 'uvu'
import { is, match, ok } from 'uvu/assert'
import { token } from '../../services/quorate/src/program.test-support.ts'

const heapMiB = 160
const errorLengthMax = 8_192

const test = suite('sweep of costly bodies')
let child: ChildProcess
let exited: Promise<unknown>
let url: string
let routes: readonly Route[]

test.before(async () => {
  child = fork(new URL('small-heap.test-support.ts', import.meta.url), {
    execArgv: [...process.execArgv, `--max-old-space-size=${heapMiB}`],
  })
  exited = once(child, 'exit')
  const [message] = await once(child, 'message')
  url = message

  routes = (await readRoutes(url)).filter(
    ({ schema, isBodyText }) => schema.properties?.['body'] && !isBodyText,
  )

  ok(routes.length > 40)
})

test.after(async () => {
  child.kill()
  await exited
})

type Target = Pick<Route, 'method' | 'template'>

/** If `body` is a number, the request announces that length but sends nothing. */
async function send({ method, template }: Target, body: string | number, type = plainJson.mediaType) {
  const length = typeof body === 'number' ? body : body.length
  const headers = { authorization: `Bearer ${token}`, 'content-type': type, 'content-length': length }
  const sent = request(url + template.replaceAll(/{.*?}/g, '1'), { method, headers, agent: false })
  sent.write(typeof body === 'number' ? '' : body)

  const [response] = (await once(sent, 'response')) as [IncomingMessage]
  const message = await text(response)
  sent.destroy()

  return { status: response.statusCode ?? 0, message }
}

/** Announces a body of 1 GiB, and reads the route's limit from the error. */
async function findBytesMax(route: Route): Promise<number> {
  const { message } = await send(route, 2 ** 30)
  match(message, /at most \d+ bytes/, `${route.template}: ${message}`)
  return Number(/\d+/.exec(message))
}

async function expectRejection(route: Target, body: string, type?: string): Promise<void> {
  const { status, message } = await send(route, body, type)
  const title = `${route.template} with ${body.slice(0, 40)}: ${status}, ${message.length} characters`
  ok([400, 413].includes(status) && message.length <= errorLengthMax, title)
}

const jsonList = (item: string, count: number): string => `[${`${item},`.repeat(count - 1)}${item}]`

const jsonObject = (count: number): string =>
  `{${Array.from({ length: count }, (_, index) => `"-${index.toString(36)}":0`)}}`

/** Returns bodies of at most `bytes`: deep nesting, many items, many keys, and one long key. */
const buildCostlyBodies = (bytes: number): string[] => [
  '['.repeat(bytes / 2) + ']'.repeat(bytes / 2),
  jsonList('{}', bytes / 3 - 1),
  jsonObject(Math.min(bytes / 10, 200_000)),
  `{"${'k'.repeat(bytes - 10)}":0}`,
]

/**
 * Yields a body for each list and record in a schema. It has `count` invalid items there, below a long key if
 * possible.
 */
function* listInvalid(schema: Schema, count: number): Iterable<string> {
  const { properties = {}, additionalProperties: others, items, anyOf, oneOf } = schema

  for (const alternative of anyOf ?? oneOf ?? []) yield* listInvalid(alternative, count)
  for (const [key, inner] of Object.entries(properties)) {
    for (const body of listInvalid(inner, count)) yield `{"${key}":${body}}`
  }

  if (items !== undefined) {
    yield jsonList('{}', count)
    for (const body of listInvalid(items, count)) yield `[${body}]`
  }

  if (typeof others !== 'object') return
  yield jsonObject(count / 3)
  for (const body of listInvalid(others, count / 2)) yield `{"${'k'.repeat(count)}":${body}}`
}

test('a list or a record of invalid items gets a short error', async () => {
  for (const route of routes) {
    // Each item takes three bytes (`{},`), and the enclosing fields need some room.
    const count = Math.min((await findBytesMax(route)) / 3 - 100, 65_000)
    for (const body of listInvalid(route.schema.properties?.['body'] as Schema, count)) {
      await expectRejection(route, body)
    }
  }
})

test('each route rejects the deepest and the widest JSON that fits into its body', async () => {
  for (const route of routes) {
    for (const body of buildCostlyBodies(await findBytesMax(route))) await expectRejection(route, body)
  }

  for (const body of buildCostlyBodies(12e6)) {
    await expectRejection({ method: 'POST', template: '/commands/store/put' }, body, typedJson.mediaType)
  }
})

test("etcd's gateway rejects such JSON even in a field that it ignores", async () => {
  for (const body of [...buildCostlyBodies(2e6).slice(0, 3), jsonList('0', 1e6)]) {
    await expectRejection({ method: 'POST', template: '/v3/kv/txn' }, `{"other":${body}}`)
  }
})

test('the largest valid requests are accepted, also with JSON in their values', async () => {
  const put = async (name: string, input: object): Promise<void> =>
    is(
      (await send({ method: 'POST', template: `/commands/store/${name}` }, JSON.stringify(input))).status,
      200,
    )

  await put('put', { key: 'a\\', value: jsonList('{"\\\\":["\\""]}', 100_000) })
  await put('putAll', { keys: Array.from({ length: 10_000 }, (_, key) => ({ key: `${key}`, value: '' })) })
})

test.run()
