// Elections, fencing, and listing and watching locks.

import { setImmediate as turn } from 'node:timers/promises'
import { Fence, LockClient, type LockSession, ServiceError, shared } from '@quorate/client'
import { eventText, listen } from '@quorate/server/internal'
import { createStandIn } from '@quorate/test-support/stand-in'
import { equal, is, ok, throws } from 'uvu/assert'
import { clientSuite, openSessions } from './client-suite.test-support.ts'

const test = clientSuite('client coordination')

test('observers of an election see each leader, and each change of its value', async (context) => {
  const [a, b] = (await openSessions(context, 2)) as [LockSession, LockSession]
  const observed = context.client.observe('scheduler')
  const next = async (): Promise<string | null | undefined> => {
    const { value } = await observed.next()
    return value === null ? null : value?.value
  }

  is(await next(), null)

  const first = await a.campaign('scheduler', 'at a')
  is(await next(), 'at a')

  await first.proclaim('moved')
  is(await next(), 'moved')

  const second = b.campaign('scheduler', 'at b')
  await first.release()
  is(await next(), 'at b')

  await (await second).release()
  is(await next(), null)

  await a.campaign('scheduler', 'at a again')
  is(await next(), 'at a again')
  is((await first.proclaim('late').catch((error) => error)).code, 'not-holder')

  await observed.return(undefined)
})

test('a fence and the service both reject the token of a former holder', async (context) => {
  const [a] = (await openSessions(context, 1)) as [LockSession]
  const first = await a.acquire('file')
  const second = a.acquire('file')

  is(await context.client.validate('file', first.token), true)

  await context.client.forceRelease('file')
  const { token } = await second
  is(await context.client.validate('file', first.token), false)

  const fence = new Fence()
  for (const validToken of [first.token, token, token]) fence.check('file', validToken)
  throws(
    () => fence.check('file', first.token),
    (error: unknown) => error instanceof ServiceError && error.code === 'stale-token',
  )

  fence.check('another', first.token)
  // A missing token becomes NaN when it is converted to a number.
  throws(
    () => fence.check('another', Number(undefined)),
    (error: unknown) => error instanceof ServiceError && error.code === 'bad-request',
  )
})

test('locks are listed in name order, and a watch reports every change', async (context) => {
  const { client } = context
  const [a] = (await openSessions(context, 1)) as [LockSession]
  const names = Array.from({ length: 120 }, (_, i) => `seen/${String(i).padStart(3, '0')}`)
  await Promise.all(names.map((name) => a.acquire(shared(name))))

  const listed: string[] = []
  for await (const { lock } of client.list('seen/')) listed.push(lock)
  equal(listed, names)

  const controller = new AbortController()
  const watched = client.watch('seen/11', { signal: controller.signal })
  const next = async (): Promise<unknown[]> => {
    const { value } = await watched.next()
    return [value?.lock, value?.sharers]
  }
  for (let i = 110; i < 120; i++) equal(await next(), [`seen/${i}`, 1])

  await a.acquire(shared('seen/115'))
  equal(await next(), ['seen/115', 2])

  const aborted = watched.next().catch((error) => error)
  controller.abort('enough')
  is(await aborted, 'enough')
})

test('a watch reports the same values and releases as `get`', async (context) => {
  const { client } = context
  const [a] = (await openSessions(context, 1)) as [LockSession]
  const lock = await a.acquire('shown')
  const watched = client.watch('shown')
  await watched.next()

  for (const change of [
    () => lock.proclaim('me'),
    () => lock.setValue('size', '1'),
    () => lock.setValue('size', null),
    () => lock.release(),
  ]) {
    await change()
    equal({ ...(await watched.next()).value, tag: '' }, { ...(await client.get('shown')), tag: '' })
  }

  await watched.return(undefined)
})

test('a watch does not fall behind if a lock changes faster than the client can read it', async () => {
  const changes = [...Array.from({ length: 500 }, () => 'busy'), 'quiet']
  const format = (lock: string, index: number): string =>
    `${eventText('change', { key: lock, after: { lock } })}id: ${index}\n${eventText('position', {})}`
  const paths: unknown[] = []
  await using server = createStandIn((request, response) => {
    paths.push(request.url)
    response.setHeader('content-type', 'text/event-stream')
    response.write(changes.map(format).join(''))
  })

  await using client = new LockClient({
    urls: [`http://127.0.0.1:${await listen(server, 0)}`],
    webSocket: false,
  })

  let updates = 0
  for await (const { lock } of client.watch('')) {
    updates += 1
    if (lock === 'quiet') break
    await turn()
  }

  ok(updates < 50, `${updates} looks`)
  equal(paths, ['/watches/locks/locks'])
})

test('a request can name 64 locks with the longest names, whatever their characters', async ({ client }) => {
  const names = Array.from({ length: 64 }, (_, index) => `${index}`.padEnd(512, '€'))

  await using lock = await client.acquire(names)

  is(Object.keys(lock.tokens).length, names.length)
})

test.run()
