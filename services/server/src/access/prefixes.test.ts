// Permissions by prefix, for hand-written and derived routes.

import type { Identity } from '@quorate/client'
import { defineMachine, Table } from '@quorate/core'
import { suite } from 'uvu'
import { equal, is, match } from 'uvu/assert'
import { z } from 'zod'
import { allow } from '../adapters/http/access.ts'
import { DevGroup } from '../node/dev-group.ts'
import { defineService } from '../service/define-service.ts'
import { query } from '../service/shorthand.ts'
import { Scope } from './prefixes.ts'

/** Removes everything up to `../`, like path normalization. */
const path = z.string().transform((raw) => raw.replace(/^.*\.\.\//, ''))

const machine = defineMachine({
  name: 'files',
  version: 1,
  initial: () => ({ files: new Table<true>() }),
  inputs: { touch: path, move: z.object({ from: path, to: path }), clear: z.void() },
  reducers: {
    touch: ({ files }, name) => void files.set(name, true),
    move() {},
    clear: ({ files }) => files.clear(),
  },
})

const files = defineService({
  machine,
  prefixKinds: ['files'],
  commands: {
    touch: { role: 'client', names: (name) => ({ files: name }) },
    move: { role: 'client', names: ({ from, to }) => ({ files: [from, to] }) },
    clear: 'client',
  },
  queries: {
    list: query(z.string().optional(), ({ files }, prefix) => [...files.prefix(prefix ?? '')], {
      names: (prefix) => ({ files: prefix }),
    }),
    some: query(z.any(), ({ files }) => [...files], { names: (input) => ({ files: input }) }),
    count: ({ files }) => files.size,
  },
  events: 'reader',
  routes(app) {
    app.get('/files/:file', { schema: {}, ...allow('reader', { files: 'file' }) }, () => ({}))
    app.get('/folders/:folder', allow('reader', { folders: 'folder' }), () => ({}))
    app.get('/forgotten', allow('reader'), () => ({}))
  },
})

const createIdentity = (prefixes: Identity['prefixes']): Identity => ({
  name: 'ann',
  role: 'client',
  isProven: true,
  prefixes,
})

const test = suite<{ group: DevGroup<typeof machine>; ask(path: string, body?: unknown): Promise<number> }>(
  'prefixes',
)

test.before(async (context) => {
  const group = await DevGroup.open(files, { insecure: false, log: null, limits: { deadlineMs: 60_000 } })
  const token = await group.createToken('ann', { role: 'operator', prefixes: { files: ['app/'] } })
  const headers = { authorization: `Bearer ${token}`, 'content-type': 'application/json' }
  context.group = group

  context.ask = async (path, body) => {
    const method = /^\/(commands|queries)/.test(path) ? 'POST' : 'GET'
    const response = await fetch(`${group.url(1)}${path}`, { method, headers, body: JSON.stringify(body) })
    await response.body?.cancel()
    return response.status
  }
})

test.after(({ group }) => group.close())

test('a path parameter must match a prefix, even if it is passed in the query string', async ({ ask }) => {
  const paths = [
    '/files/app%2Fa',
    '/files/-?name=app/a',
    '/files/other',
    '/files/-?name=other',
    '/folders/app%2Fa',
  ]

  // Only the first two paths name a file under `app/`. The token has no prefix for folders.
  equal(await Promise.all(paths.map((url) => ask(url))), [200, 200, 403, 403, 403])
})

test('a route without a rule denies an identity with prefixes', async ({ ask }) => {
  for (const url of ['/forgotten', '/commands/clear', '/queries/count', '/events']) {
    is(await ask(url), 403, url)
  }
})

test('derived routes check all names of the parsed input', async ({ ask }) => {
  is(await ask('/commands/touch', 'app/a'), 200)
  is(await ask('/commands/touch', 'app/../other'), 403, 'the schema removes the prefix')
  is(await ask('/commands/move', { from: 'app/a', to: 'app/b' }), 200)
  is(await ask('/commands/move', { from: 'app/a', to: 'other' }), 403)
  is(await ask('/queries/list', 'app/'), 200)
  is(await ask('/queries/list'), 403)
})

test('an identity with prefixes is denied if the input contains no name', async ({ ask }) => {
  is(await ask('/queries/some', ['app/a']), 200)
  for (const input of [undefined, null, '', [], [null]]) {
    is(await ask('/queries/some', input), 403, JSON.stringify(input))
  }
})

test('a rule for an unknown parameter is rejected at startup', async () => {
  const opening = DevGroup.open(
    defineService({
      machine,
      routes: async (app) => void app.get('/files/:file', allow('reader', { files: 'name' }), () => ({})),
    }),
    { log: null },
  )

  match(await opening.then((group) => group.close().then(() => 'opened'), String), /must name a parameter/)
})

test('a list has each permitted name once, in order, however the prefixes overlap', () => {
  const table = new Table(['a', 'a/1', 'a/2', 'a0', 'b/1', 'c/1', 'c/2'].map((key) => [key, true] as const))
  const scope = new Scope(createIdentity({ files: ['c/', 'a/1', 'a/', 'c/'] }), 'files')
  const list = (range = {}): string => [...scope.list(table, range)].map(([key]) => key).join(' ')

  is(list(), 'a/1 a/2 c/1 c/2')
  is(list({ prefix: 'a' }), 'a/1 a/2')
  is(list({ prefix: 'c/2' }), 'c/2')
  is(list({ prefix: 'b' }), '')
  is(list({ cursor: 'a/1' }), 'a/2 c/1 c/2')
  is(list({ cursor: 'b' }), 'c/1 c/2')

  // A kind must not be looked up in `Object.prototype`.
  is(new Scope(createIdentity({}), 'constructor').has(''), false)
})

test.run()
