// Tests the guarantees that every call has, for the short and long form of an operation and through each
// adapter. The service runs alone, combined with others, and during an upgrade.
//
// The service is a bank that takes amounts in euros and returns balances in cents. The token 'tenant' is
// limited to accounts under `own/`, and 'user-N' is a user whom only version N of the service accepts. An
// adapter returns either the result, or the error's code and outcome as one string.

import { randomUUID } from 'node:crypto'
import { connect } from '@quorate/client'
import { countPolls } from '@quorate/test-support/count-polls'
import { waitUntil } from '@quorate/test-support/wait-until'
import { suite } from 'uvu'
import { equal, is, match, not, ok } from 'uvu/assert'
import { generateToken } from '../access/tokens.ts'
import { patientLimits } from '../counter.test-support.ts'
import { DevGroup } from '../index.ts'
import {
  adapters,
  type bank,
  combined,
  deploy,
  deployments,
  openers,
  post,
  seen,
  setUp,
} from './guarantees.test-support.ts'

const holdMs = 50_000

/** Reads a stream until it contains `text` and ends with a position event. */
async function readUntil(
  { body }: { readonly body: AsyncIterable<Uint8Array> },
  text: string,
): Promise<string> {
  let received = ''
  for await (const part of body) {
    received += Buffer.from(part)
    if (received.includes(text) && received.endsWith('event: position\ndata: {}\n\n')) break
  }
  return received
}

for (const [title, [first, next]] of Object.entries(deployments)) {
  const test = suite(title)
  let stage: Awaited<ReturnType<typeof deploy>>

  test.before(async () => {
    stage = await deploy(first, next)
  })

  test.after(() => stage.group.close())

  const connectTo = (nodeid: number, token = 'client') =>
    connect<typeof bank>(stage.group.url(nodeid), { namespace: 'bank', token, responseTimeoutMs: 60_000 })

  async function untilPolls(count: number): Promise<void> {
    await waitUntil(async () => (await countPolls(stage.group.node(1))) === count)
  }

  for (const [adapter, send] of Object.entries(adapters)) {
    const call = (path: string, input: unknown, { token = 'client', nodeid = 1, key = '' } = {}) =>
      send({
        url: stage.group.url(nodeid),
        path,
        token,
        input,
        headers: key ? { 'idempotency-key': key } : {},
      })

    for (const form of ['', 'Long']) {
      const pay = `/commands/bank/pay${form}`
      const balance = `/queries/bank/balance${form}`

      test(`${adapter} ${pay}: roles and prefixes are enforced`, async () => {
        const account = randomUUID()

        for (const [token, code] of [
          ['unknown', 'unauthorized'],
          ['user-2', 'unauthorized'],
          ['reader', 'forbidden'],
          ['tenant', 'forbidden'],
        ]) {
          is(await call(pay, { account, amount: 1 }, { token }), code)
        }
        is(await call(balance, { account }, { token: 'tenant' }), 'forbidden')
        is(await call(`/commands/bank/claim${form}`, undefined, { token: 'tenant' }), 'forbidden')

        equal(await call(pay, { account, amount: 1 }, { token: 'user-1' }), { cents: 100 })
        equal(await call(pay, { account: `own/${account}`, amount: 1 }, { token: 'tenant' }), { cents: 100 })
        equal(await call(balance, { account }, { token: 'reader' }), { cents: 100 })
      })

      test(`${adapter} ${pay}: the input is parsed once, regardless of the caller`, async () => {
        for (const token of ['client', 'tenant', 'operator']) {
          seen.parses = 0
          equal(await call(pay, { account: `own/${randomUUID()}`, amount: 5 }, { token }), { cents: 500 })
          is(seen.parses, 1)
        }
      })

      test(`${adapter} ${pay}: a retry at any node gets the first outcome`, async () => {
        const account = randomUUID()
        const key = randomUUID()
        const rejectedKey = randomUUID()

        for (const nodeid of [1, 2, 1]) {
          is(await call(pay, { account, amount: -1 }, { nodeid, key: rejectedKey }), 'overdrawn unapplied')
          equal(await call(pay, { account, amount: 5 }, { nodeid, key }), { cents: 500 })
        }
        is(await call(pay, { account, amount: 6 }, { key }), 'key-reused unknown')
      })

      test(`${adapter} ${pay}: only a call that changed nothing is unapplied`, async () => {
        for (const isKeyed of [false, true]) {
          const account = randomUUID()
          const payOnce = (amount: number) =>
            call(pay, { account, amount }, { key: isKeyed ? randomUUID() : '' })

          // The reducer throws for an amount of 13.
          is(await payOnce(13), 'reducer-failed unapplied')

          // A tenth of a cent is applied, but the result schema allows only integers. The refund proves that
          // it was applied.
          is(await payOnce(0.001), 'bad-result unknown')
          equal(await payOnce(-0.001), { cents: 0 })
        }
      })

      test(`${adapter} ${pay}: the audit log records operators' actions and rejections`, async () => {
        const account = randomUUID()

        stage.audit.length = 0
        await call(pay, { account, amount: 1 })
        for (const amount of [1, -9, 'much']) await call(pay, { account, amount }, { token: 'operator' })

        // The client's call is not logged. The operator's calls log their body and then their status, except
        // that the invalid one logs only its status.
        equal(
          stage.audit.map(({ url, body, status }) => url === pay && (body ?? status)),
          [{ account }, 200, { account }, 409, 400],
        )
      })
    }

    test(`${adapter}: a failed call cannot submit a command later`, async () => {
      const account = randomUUID()
      match(`${await call('/commands/bank/giveUp', { account, amount: 1 })}`, 'too-slow')
      is(await seen.payLate().catch(({ code }) => code), 'Aborted')
    })

    test(`${adapter}: a second command fails, without reporting the first as unapplied`, async () => {
      const account = randomUUID()
      const payments = [1, 2].map((amount) => ({ account, amount }))

      for (const nodeid of [1, 2]) {
        is(await call('/commands/bank/payEach', payments, { nodeid, key: account }), 'second-command unknown')
      }
      equal(await call('/queries/bank/balance', { account }), { cents: 100 })
    })
  }

  test('a numbered call keeps its outcomes across nodes and adapters, and never runs after a later one', async () => {
    const account = randomUUID()
    const deadline = Math.round(stage.group.node(1).replica.status.nowMs) + 600_000

    const pay = (adapter: keyof typeof adapters, nodeid: number, sequence: number, token = 'client') =>
      adapters[adapter]({
        url: stage.group.url(nodeid),
        path: '/commands/bank/payEach',
        token,
        input: [{ account, amount: 1 }],
        headers: {
          'quorate-client': account,
          'quorate-sequence': `${sequence}`,
          'quorate-deadline': `${deadline}`,
        },
      })

    equal([await pay('webSocket', 1, 1), await pay('http', 2, 1)], Array(2).fill([100]))
    equal([await pay('http', 1, 2), await pay('webSocket', 3, 2)], Array(2).fill([200]))
    is(await pay('webSocket', 2, 1), 'command-expired')

    // Another identity has its own sequence numbers.
    equal(await pay('webSocket', 2, 1, 'operator'), [300])
  })

  for (const form of ['', 'Long'] as const) {
    for (const [adapter, open] of Object.entries(openers)) {
      test(`${adapter} accounts${form}: a watch checks the role, filters its rows, and resumes at another node`, async () => {
        await using client = connectTo(3)

        const watch = (nodeid: number, token: string, headers = {}) =>
          open({ url: stage.group.url(nodeid), path: `/watches/bank/accounts${form}`, token, headers })
        for (const token of ['reader', 'tenant']) is((await watch(1, token)).status, 403)

        const [, position] = /id: (\S+)/.exec(await readUntil(await watch(2, 'client'), '')) ?? []
        const account = randomUUID()
        for (const amount of [1, 2]) await client.submit.pay({ account, amount })
        const resumed = await readUntil(
          await watch(1, 'client', { 'last-event-id': position }),
          '"cents":300',
        )
        equal(resumed.match(/\{"key.*/g), [JSON.stringify({ key: account, after: { cents: 300 } })])
      })
    }

    test(`claim${form}: blocking claims get one task each, and a retry gets the same one`, async () => {
      await using client = connectTo(1)
      await using other = connectTo(2)
      const keys = [randomUUID(), randomUUID(), randomUUID()]
      const claim = (connection: typeof client, idempotencyKey: string, ms = holdMs) =>
        connection.submit[`claim${form}`](undefined, { holdMs: ms, idempotencyKey }).catch(({ code }) => code)

      const claims = Promise.all(keys.map((key, index) => claim(index === 0 ? other : client, key)))
      await untilPolls(2)
      for (const task of 'abc') await other.submit.post(task)
      equal((await claims).toSorted(), ['a', 'b', 'c'])
      equal(await Promise.all(keys.map((key) => claim(other, key))), await claims)

      const key = randomUUID()
      is(await claim(client, key, 20), 'empty')

      await client.submit.post('d')
      is(await claim(other, key, 20), 'empty', 'A late copy must not take a task')
      is(await claim(client, randomUUID()), 'd')
    })

    test(`claim${form}: a disconnected client claims nothing, and a long poll returns before its deadline`, async () => {
      await using client = connectTo(1)
      const call = {
        url: stage.group.url(1),
        path: `/commands/bank/claim${form}?holdMs=${holdMs}`,
        token: 'client',
      }

      const controller = new AbortController()
      const aborted = post(call, controller.signal).catch(({ name }) => name)

      await untilPolls(1)
      controller.abort()
      is(await aborted, 'AbortError')

      await untilPolls(0)
      await client.submit.post('e')
      is(await client.submit.claim(), 'e')

      const { nowMs } = await client.admin.query.time()

      // The node reserves the last 2 s for a final attempt, which leaves 50 ms to wait.
      const headers = { 'idempotency-key': randomUUID(), 'quorate-deadline': `${nowMs + 2_050}` }
      // On a slow host, the deadline may pass anyway. After the whole wait, the outcome would be unknown.
      match(`${await adapters.http({ ...call, headers })}`, /^(empty|command-expired) unapplied$/)
    })
  }

  test('a user reaches only the operations of its own service', async () => {
    const url = stage.group.url(1)
    const { paths = {} } = stage.group.node(1).app.swagger()

    for (const path of Object.keys(paths).filter((route) =>
      /^\/(commands|queries|watches|events)/.test(route),
    )) {
      const isOwn = /\/bank\b|admin\/time$/.test(path)
      const call = { url, path, token: 'user-1', input: 7 }
      for (const send of Object.values(adapters)) {
        is(await send(call), isOwn ? 'bad-request' : 'unauthorized', path)
      }
    }
  })

  test('the running version has its own context, feeds, settings and metrics', async () => {
    await using client = connectTo(1, 'operator')
    await using old = connectTo(2, 'operator')
    const name = first === combined ? 'bank.fee' : 'fee'
    const paid = client.watch.paid()

    const expectVersion = async (version: number): Promise<void> => {
      while ((await paid.next()).value !== `version ${version}`);
      is(await client.query.context(), version)

      await client.submit.pay({ account: 'topic', amount: 1 })
      is((await paid.next()).value, 'topic')

      await old.admin.submit.setSetting({ name, value: version })
      equal(
        (await client.admin.query.settings({ prefix: name })).map(({ value }) => value),
        [version],
      )
      is((await client.admin.submit.setSetting({ name, value: 9 })).value, 9)
      equal((await stage.group.node(1).app.inject('/metrics')).payload.match(/^bank_version.*/gm), [
        `bank_version ${version}`,
      ])
    }

    await expectVersion(1)

    if (next === undefined) return

    const call = {
      url: stage.group.url(1),
      path: `/queries/bank/isEmptied?holdMs=${holdMs}`,
      token: 'user-1',
    }
    const waiting = adapters.http(call)
    await untilPolls(1)
    for (const nodeid of [2, 3]) await stage.upgrade(nodeid)
    is(await waiting, 'version-too-new')
    await expectVersion(2)
    is(await adapters.http(call), 'unauthorized')

    // Version 1 has been cleaned up, and version 2 is set up once on each node.
    await waitUntil(() => !setUp.includes(1))
    equal(setUp, [2, 2, 2])
  })

  test.run()
}

const test = suite('users')

test("an insecure node does not treat a user as an operator, and no service sees the group's tokens", async () => {
  await using group = await DevGroup.open(combined, { log: null, limits: patientLimits })
  const call = (path: string, token: string) => adapters.http({ url: group.url(1), path, token })

  is(await call('/queries/bank/context', 'expired'), 'unauthorized')
  is(await call('/queries/vault/size', 'user-1'), 'unauthorized')

  const token = generateToken()
  await call('/queries/bank/context', token)
  ok(seen.tokens.has('expired'))
  not.ok(seen.tokens.has(token))
})

test('users of two services do not share idempotency keys, even if they have the same name', async () => {
  await using group = await DevGroup.open(combined, { log: null, limits: patientLimits })
  for (const [part, token] of [
    ['bank', 'user-1'],
    ['desk', 'clerk'],
  ] as const) {
    await using client = connect<typeof combined>(group.url(1), { token, responseTimeoutMs: 60_000 })
    is((await client.part(part).submit.pay({ account: 'a', amount: 1 }, { idempotencyKey: 'k' })).cents, 100)
  }
})

test.run()
