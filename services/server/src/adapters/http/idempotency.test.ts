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

/** Returns the counter's new value, or the status, code and outcome of the error. */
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

test('a retry gets the first outcome on any node, and keys are scoped to their client', async ({ group }) => {
  const keyA = { 'idempotency-key': 'a' }
  const keyB = { 'idempotency-key': 'b' }

  equal(await Promise.all([1, 2, 3].map((nodeid) => add(group, nodeid, 5, keyA))), [5, 5, 5])
  is(await add(group, 1, 5, keyA, 'bob'), 10)
  equal(await add(group, 2, 6, keyA), [422, 'key-reused', 'unknown'])

  // The counter's limit is 1,000. The retry gets the same rejection, although 995 would fit by then.
  equal(await add(group, 1, 995, keyB), [507, 'too-high', 'unapplied'])
  is(await add(group, 1, -10, {}), 0)
  equal(await add(group, 3, 995, keyB), [507, 'too-high', 'unapplied'])
})

test('a deadline is in cluster time and requires a key, and invalid deadlines and keys are rejected', async ({
  group,
}) => {
  const headers = { authorization: 'Bearer ann' }
  const { nowMs } = (await group.node(2).app.inject({ url: '/queries/admin/time', headers })).json().result
  const addWithDeadline = (deadline: unknown) =>
    add(group, 1, 0, { 'idempotency-key': 'c', 'quorate-deadline': deadline })

  equal(await addWithDeadline(nowMs - 100_000), [410, 'command-expired', undefined])
  for (const deadline of ['soon', '', '1.5', nowMs + 2 * 86_400_000]) {
    equal(await addWithDeadline(deadline), [400, 'bad-request', undefined])
  }

  for (const badHeaders of [
    { 'quorate-deadline': nowMs },
    { 'idempotency-key': '' },
    { 'idempotency-key': 'k'.repeat(256) },
  ]) {
    equal(await add(group, 1, 0, badHeaders), [400, 'bad-request', undefined])
  }

  is(await addWithDeadline(nowMs + 600_000), await readValue(group))
})

test.run()
