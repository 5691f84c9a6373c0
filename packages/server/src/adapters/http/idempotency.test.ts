import { ServiceError } from '@quorate/client'
import {
  errorOf,
  Node,
  type NodeResponse,
  Nodes,
  NoResponse,
  type Request,
  resultOf,
} from '@quorate/client/base'
import { suite } from 'uvu'
import { equal, is, ok } from 'uvu/assert'
import { type CounterGroup, openCounters } from '../../counter.test-support.ts'

interface Context {
  group: CounterGroup
}

const test = suite<Context>('idempotency keys')

test.before(async (context) => {
  context.group = await openCounters({ insecure: false })
  for (const name of ['ann', 'bob']) await context.group.createToken(name, { role: 'client', token: name })
})
test.after(({ group }) => group.close())

async function add(group: CounterGroup, nodeid: number, by: number, headers: object, token = 'ann') {
  const response = await group.node(nodeid).app.inject({
    method: 'POST',
    url: '/value',
    headers: { authorization: `Bearer ${token}`, ...headers },
    payload: { by },
  })
  const { value, error } = response.json()
  return value ?? [response.statusCode, error.code, error.outcome]
}

const readValue = (group: CounterGroup): Promise<number> => group.node(1).replica.read(({ value }) => value)

test("a repeated request gets the first outcome at any node, and only that of its own client's key", async ({
  group,
}) => {
  const [a, b] = [{ 'idempotency-key': 'a' }, { 'idempotency-key': 'b' }]
  equal(await Promise.all([1, 2, 3].map((nodeid) => add(group, nodeid, 5, a))), [5, 5, 5])
  is(await add(group, 1, 5, a, 'bob'), 10)
  equal(await add(group, 2, 6, a), [422, 'key-reused', 'unknown'])
  equal(await add(group, 1, 995, b), [507, 'too-high', 'unapplied'])
  is(await add(group, 1, -10, {}), 0)
  equal(await add(group, 3, 995, b), [507, 'too-high', 'unapplied'])
})

test('a deadline is a cluster time, and needs a key', async ({ group }) => {
  const headers = { authorization: 'Bearer ann' }
  const { nowMs } = (await group.node(2).app.inject({ url: '/queries/admin/time', headers })).json().result
  const until = (deadline: unknown) =>
    add(group, 1, 0, { 'idempotency-key': 'c', 'quorate-deadline': deadline })
  equal(await until(nowMs - 100_000), [410, 'command-expired', 'unknown'])
  for (const deadline of ['soon', '', '1.5', nowMs + 2 * 86_400_000])
    equal(await until(deadline), [400, 'bad-request', undefined])
  for (const bad of [
    { 'quorate-deadline': nowMs },
    { 'idempotency-key': '' },
    { 'idempotency-key': 'k'.repeat(256) },
  ])
    equal(await add(group, 1, 0, bad), [400, 'bad-request', undefined])
  is(await until(nowMs + 600_000), await readValue(group))
})

type Send = (node: Node, request: Request) => Promise<NodeResponse | NoResponse>

/** Returns a client whose attempts pass through `meddle`. */
function meddledWith(group: CounterGroup, meddle: (attempt: Send) => Send): Nodes {
  const urls = [1, 2, 3].map((nodeid) => group.url(nodeid))
  const nodes = new Nodes(urls, { token: 'ann', webSocket: false })
  const timeouts = { responseTimeoutMs: 60_000, limitMs: 60_000, silenceMs: 60_000 }
  const send = meddle((node, request) => Node.prototype.send.call(node, request, timeouts, undefined))
  for (const node of nodes.all) node.send = (request) => send(node, request)
  return nodes
}

const submit = (nodes: Nodes, by: number, options = {}): Promise<NodeResponse> =>
  nodes.exactlyOnce.submit(
    { method: 'POST', path: '/value', body: JSON.stringify({ by }), call: {} },
    options,
    false,
  )

test('a client repeats a command whose answers are lost, and it is applied once', async ({ group }) => {
  const before = await readValue(group)
  let lost = 0
  const nodes = meddledWith(group, (attempt) => async (node, request) => {
    const response = await attempt(node, request)
    return request.path === '/value' && lost++ < 2 ? new NoResponse('lost', true) : response
  })
  equal(resultOf(await submit(nodes, 1)), { value: before + 1 })
  equal([lost, await readValue(group)], [3, before + 1])
  nodes.close()
})

test('a client reads the cluster time again if its deadline has passed', async ({ group }) => {
  const before = await readValue(group)
  let readings = 0
  const nodes = meddledWith(group, (attempt) => async (node, request) => {
    const isWrong = request.path === '/queries/admin/time' && readings++ === 0
    return isWrong ? { node, status: 200, body: { result: { nowMs: 1 } } } : attempt(node, request)
  })
  equal(resultOf(await submit(nodes, 1)), { value: before + 1 })
  equal(resultOf(await submit(nodes, 1)), { value: before + 2 })
  is(readings, 2)
  nodes.close()
})

test('after a lost answer, only a refusal of the group counts as unapplied', async ({ group }) => {
  const outcomeOf = async (by: number, token: string): Promise<unknown> => {
    let copies = 0
    const nodes = meddledWith(group, (attempt) => async (node, request) => {
      if (request.path !== '/value') return attempt(node, request)
      if (copies++ === 0) return new NoResponse('lost', true)
      return {
        ...(await attempt(new Node(node.url, { token, webSocket: false }), request)),
        node,
      } as NodeResponse
    })
    const error = await submit(nodes, by).then(errorOf, (error) => error)
    nodes.close()
    ok(error instanceof ServiceError)
    return [error.code, error.outcome]
  }
  equal(await outcomeOf(5_000, 'ann'), ['too-high', 'unapplied'])
  equal(await outcomeOf(1, 'revoked'), ['unauthorized', 'unknown'])
})

test('with a key of the caller, only the group can tell that no earlier call was applied', async ({
  group,
}) => {
  const outcomeOf = async (url: string, token: string, by: number): Promise<unknown> => {
    const nodes = new Nodes([url], { token, webSocket: false, responseTimeoutMs: 60_000, deadlineMs: 0 })
    const sent = submit(nodes, by, { idempotencyKey: 'own' })
    const { code, outcome } = await sent.then(errorOf, (error) => error)
    nodes.close()
    return [code, outcome]
  }
  equal(await outcomeOf('http://127.0.0.1:1', 'ann', 5_000), ['unavailable', 'unknown'])
  equal(await outcomeOf(group.url(1), 'revoked', 5_000), ['unauthorized', 'unknown'])
  equal(await outcomeOf(group.url(1), 'ann', 5_000), ['too-high', 'unapplied'])
  equal(await outcomeOf(group.url(1), 'ann', 1), ['key-reused', 'unknown'])
})

test.run()
