import { suite } from 'uvu'
import { equal, is } from 'uvu/assert'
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
  const a = { 'idempotency-key': 'a' }

  const b = { 'idempotency-key': 'b' }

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

  equal(await until(nowMs - 100_000), [410, 'command-expired', undefined])
  for (const deadline of ['soon', '', '1.5', nowMs + 2 * 86_400_000]) {
    equal(await until(deadline), [400, 'bad-request', undefined])
  }
  for (const bad of [
    { 'quorate-deadline': nowMs },
    { 'idempotency-key': '' },
    { 'idempotency-key': 'k'.repeat(256) },
  ]) {
    equal(await add(group, 1, 0, bad), [400, 'bad-request', undefined])
  }
  is(await until(nowMs + 600_000), await readValue(group))
})

test.run()
