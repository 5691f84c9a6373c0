// Calls every route in the OpenAPI document as each role with prefixes, without a token, and with expired and
// revoked tokens. The route must either deny the request, or respond without revealing foreign names.

import type { Readable } from 'node:stream'
import { text as readText } from 'node:stream/consumers'
import type { RunInfo } from '@quorate/client'
import {
  type Field,
  fieldsOf,
  type Parts,
  type Route,
  readRoutes,
  sampleOf,
} from '@quorate/test-support/openapi'
import { isOperation, RawSocket } from '@quorate/test-support/raw-socket'
import { waitUntil } from '@quorate/test-support/wait-until'
import { suite } from 'uvu'
import { equal, ok } from 'uvu/assert'
import { Neighbours, names, prefixesOf, secret } from './neighbours.test-support.ts'
import { begin } from './send.test-support.ts'

const roles = ['reader', 'client', 'operator'] as const
type Role = (typeof roles)[number]

/** Marks the copy of an operation's route that is called on a WebSocket. */
const webSocketMethod = 'WebSocket'

const test = suite('sweep of permissions')
let group: Neighbours
let socket: RawSocket
let routes: readonly Route[]

/** Tokens of identities with the prefix `app/`. Each is named like its role. */
const tokens = {} as Record<Role, string>

/** Fencing token of the foreign run 1. */
let runToken: number

/** Index of the last entry that `plantOwn` has caused. */
let plantedIndex = 0

/** All responses in the current test. Streams stay open, and their `text` keeps growing. */
let responses: HttpResponse[] = []

test.before(async () => {
  group = await Neighbours.open()
  routes = await readRoutes(group.nodes.url(1))
  for (const role of roles) {
    tokens[role] = await group.nodes.createToken(role, { role, prefixes: prefixesOf('app/') })
  }
  runToken = (await group.call<RunInfo>(group.rival, 'queries/jobs/getRun', { run: 1 })).token
})

test.after.each(() => {
  for (const { stream } of responses) stream?.destroy()
  responses = []
})

test.after(() => group.close())

interface HttpResponse {
  readonly title: string
  readonly status: number
  text: string
  readonly stream: Readable | null
}

const titleOf = ({ method, template }: Route): string => `${method} ${template}`

async function start(route: Route, parts: Parts, token: string, namesIn?: 'query') {
  if (route.method === webSocketMethod) {
    return socket.begin(route.template, {
      token,
      body: JSON.stringify(parts.body),
      options: { ...parts.query },
    })
  }

  const headers = { authorization: token && `Bearer ${token}` }
  const body = await begin(group.nodes.url(1), route, { ...parts, headers }, namesIn)

  return {
    status: body.statusCode ?? 0,
    isStream: body.headers['content-type'] === 'text/event-stream',
    body,
  }
}

async function send(route: Route, parts: Parts, token: string, namesIn?: 'query'): Promise<HttpResponse> {
  const { status, isStream, body } = await start(route, parts, token, namesIn)
  const stream: Readable | null = isStream ? body : null
  const result = {
    title: `${titleOf(route)} ${JSON.stringify(parts)}`,
    status,
    text: isStream ? '' : await readText(body),
    stream,
  }

  stream?.on('data', (part) => {
    result.text += part
  })
  responses.push(result)
  return result
}

/** Adds what a valid request needs beyond its schema, and lets it use the session of its sender. */
function completeRequest(route: Route, sample: unknown, sender: string): Parts {
  const parts = JSON.parse(JSON.stringify(sample).replaceAll('"ann:', `"${sender}:`))
  const { body } = parts

  if (body?.spec !== undefined) {
    const { spec } = body
    if (spec.request !== undefined && !('urlFile' in spec.request)) spec.request.url ??= 'http://127.0.0.1:1/'
    const isCommand = ['user', 'directory', 'env', 'envFiles'].some((field) => field in spec)
    if (isCommand) spec.command = 'true'
    if (!('command' in spec || 'request' in spec)) spec.handler ??= names.own
  }

  if (route.template === '/commands/cluster/join') body.name = 'host'
  if (typeof body?.token === 'number') body.token = runToken
  return parts
}

/** Returns a minimal request for a route, with `name` in all its strings. */
const sampleRequest = (route: Route, name: string, sender: string): Parts =>
  completeRequest(route, sampleOf(route.schema, '', name), sender)

/** The sample of a run's id is 1, which is foreign. */
const namesRun = ({ schema }: Route): boolean =>
  schema.properties?.['body']?.properties?.['run'] !== undefined

/** A delegation is only open to its own token, which no role of this sweep has. */
const isOpenTo = ({ role: needed, prefixes, template }: Route, role: Role): boolean =>
  needed === undefined ||
  (!/delegat/i.test(template) &&
    roles.indexOf(role) >= roles.indexOf(needed as Role) &&
    prefixes !== 'unrestricted')

/** Restores the things of `app/`, if the previous route may have changed them. */
async function plantOwn(): Promise<void> {
  const { replica } = group.nodes.node(1)
  if (replica.status.applied === plantedIndex) return

  for (const role of ['client', 'operator'] as const) {
    await group.call(tokens[role], 'commands/locks/closeSession', { session: `${role}:${names.own}` })
  }

  await group.plant(tokens.operator, names.own, 'plain')
  await group.hold(tokens.client, names.own, 'plain')
  plantedIndex = replica.status.applied
}

/** Calls `act` for each route. The foreign state must not change, and no response may contain the secret. */
async function sweep(act: (route: Route, fault: (problem: string) => void) => Promise<void>): Promise<void> {
  const faults: string[] = []
  const calls = routes.filter(isOperation).map((route) => ({ ...route, method: webSocketMethod }))

  for (const route of [...routes, ...calls]) {
    // The node closes a connection that is idle for long.
    if (route === calls[0]) socket = await RawSocket.open(group.nodes.url(1))

    await plantOwn()
    const before = JSON.stringify(await group.capture())
    await act(route, (problem) => faults.push(problem))
    if (JSON.stringify(await group.capture()) !== before) {
      faults.push(`${titleOf(route)} has changed foreign things`)
    }
  }

  await stirStreams()
  for (const { title, text } of responses) {
    if (text.includes(secret)) faults.push(`${title} shows ${text.match(`.{0,60}${secret}.{0,20}`)}`)
  }

  equal(faults, [])
  ok(responses.length > routes.length)
}

/** Changes foreign things, and waits until each open stream has sent something since, if only a heartbeat. */
async function stirStreams(): Promise<void> {
  const streams = responses.filter(({ stream }) => stream !== null)
  if (streams.length === 0) return

  // A node delays the changes of jobs longer than any other notification.
  const witness = await send(
    routes.find(({ template }) => template === '/watches/jobs/changes') as Route,
    {},
    group.rival,
  )

  // The witness uses the rival's token and may see the secret, so it is exempt from the check.
  responses.pop()

  const name = await group.stir()
  await waitUntil(() => witness.text.includes(name))
  witness.stream?.destroy()

  const lengths = streams.map(({ text }) => text.length)
  await waitUntil(() =>
    streams.every(({ text, stream }, index) => stream?.closed || text.length > (lengths[index] as number)),
  )
}

test('each route is public, or states its role and how it treats prefixes', () => {
  const withoutRule = routes.filter(({ role, prefixes }) => role !== undefined && prefixes === undefined)

  equal(withoutRule.map(titleOf), [], "Give these routes a rule, as in allow('operator', 'unrestricted')")

  const changing = routes.filter(({ isRead, role = 'reader' }) => !isRead && role === 'reader')
  // A reader's delegation renews and revokes itself. A joining host has its join token in the input.
  equal(
    changing.map(titleOf),
    [
      'POST /commands/admin/delegate',
      'POST /commands/admin/endDelegation',
      'POST /commands/cluster/claimInvitation',
      'POST /commands/cluster/join',
    ],
    'A route that changes something needs at least the role client',
  )
})

test('only public routes respond without a token, or with an expired or revoked token', async () => {
  const permissions = { role: 'operator', prefixes: null } as const
  const expired = await group.nodes.createToken('late', { ...permissions, expiresAtMs: Date.now() })
  const revoked = await group.nodes.createToken('gone', permissions)
  await group.call(group.rival, 'commands/admin/revoke', { identity: 'gone' })

  await sweep(async (route, fault) => {
    for (const [kind, token] of Object.entries({ missing: '', expired, revoked })) {
      const { status, title } = await send(route, sampleRequest(route, names.foreign, 'rival'), token)
      if ((status === 401) !== (route.role !== undefined)) {
        fault(`${title} responds with ${status} to a ${kind} token`)
      }
    }
  })
})

test('a fencer may report a fencing and nothing else, and only an operator may do that, too', async () => {
  const create = (role: Role | 'fencer') => group.nodes.createToken(`whole-${role}`, { role, prefixes: null })
  const fencer = await create('fencer')
  const client = await create('client')

  await sweep(async (route, fault) => {
    const request = sampleRequest(route, names.own, 'rival')
    const { status, title } = await send(route, request, fencer)

    const isFencing = route.template === '/commands/admin/reportFenced'
    const isAdmitted = status !== 403
    if (isAdmitted !== (route.role === undefined || isFencing)) fault(`${title} responds with ${status}`)
    if (isFencing && (await send(route, request, client)).status !== 403) fault(`${title} admits a client`)
  })
})

test('a role with prefixes can use its own names where the rule of the route says so, and sees no others', async () => {
  await sweep(async (route, fault) => {
    for (const role of roles) {
      const { status, title, text } = await send(route, sampleRequest(route, names.own, role), tokens[role])
      const isAdmitted = status !== 403
      if (isAdmitted !== isOpenTo(route, role) || status >= 500 || status === 400) {
        fault(`${title} responds to ${role} with ${status} ${text}`)
      }
      if (isAdmitted && namesRun(route) && ![404, 410].includes(status)) {
        fault(`${title} admits to ${role} that the foreign run exists`)
      }
    }
  })
})

/** Fields that may contain a foreign name, because they only select, or describe something of the sender. */
const unrestrictedFields = new Set([
  ...['prefix', 'cursor', 'historyId', 'text', 'seen'].map((name) => `read ${name}`),
  ...['id', 'name', 'owner', 'application', 'value', 'output', 'message'].map((name) => `body.${name}`),
  ...['description', 'tag'].map((name) => `body.spec.${name}`),
  ...['prefix', 'after', 'text'].map((name) => `query.${name}`),
  'body.keys.value',
  'path.id',
  'path.name',
  'body',
])

/** Fields that select by name. A foreign name is no error there, but must select what an unused one does. */
const nameFilters = new Set(['body.relatedTo'])

/** `npm test` tries the fields only with the role that reaches the most routes. */
const fieldRoles = process.env['QUORATE_TEST_ALL'] === '1' ? roles : (['operator'] as const)

/** Puts a foreign name into one field, and returns what the route did wrong. */
async function tryForeignName(route: Route, field: Field, role: Role): Promise<string[]> {
  const path = field.place.join('.')
  const isSession = path.endsWith('.session')
  const isUnrestricted =
    unrestrictedFields.has(path) || (route.isRead && unrestrictedFields.has(`read ${field.place[1]}`))
  const problems: string[] = []

  for (const namesIn of path.startsWith('path.') ? [undefined, 'query' as const] : [undefined]) {
    const sendName = (name: string): Promise<HttpResponse> => {
      const parts = completeRequest(route, field.fill(isSession ? `rival:${name}` : name, names.own), role)
      return send(route, parts, tokens[role], namesIn)
    }

    const { status, text, title } = await sendName(names.foreign)
    if (isUnrestricted) continue

    // Status 400 means that the field does not take a name, but a time, for example.
    const isExpected = nameFilters.has(path) ? status === 200 : status === 403 || status === 400
    if (!isExpected) problems.push(`${title} responds to ${role} with ${status} ${text}`)

    const unused = await sendName(names.unused)
    if (unused.text.replaceAll(names.unused, names.foreign) !== text) {
      problems.push(`${title} tells ${role} whether the name exists`)
    }
  }

  return problems
}

test('each field rejects a foreign name, in the same words whether it exists or not', async () => {
  await sweep(async (route, fault) => {
    // A public route has no identity to restrict.
    if (route.role === undefined) return

    for (const field of fieldsOf(route.schema)) {
      if (field.kind !== 'text') continue

      for (const role of fieldRoles) {
        for (const problem of await tryForeignName(route, field, role)) fault(problem)
      }
    }
  })
})

test('a search finds nothing foreign', async () => {
  await sweep(async (route) => {
    for (const { place, kind, fill } of fieldsOf(route.schema)) {
      if (route.isRead && place[0] !== 'path' && kind === 'text') {
        for (const text of ['', 'app', 'app.', secret.slice(0, -1)]) {
          await send(route, completeRequest(route, fill(text, names.own), 'operator'), tokens.operator)
        }
      }
    }
  })
})

test.run()
