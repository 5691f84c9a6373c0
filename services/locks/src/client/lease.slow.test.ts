// A client detects that its session has expired without asking the service.
// Needs its own process: the system's clock keeps the suspends that it has seen.

import { fork } from 'node:child_process'
import { once } from 'node:events'
import { fileURLToPath } from 'node:url'
import { Fence, LockClient, type LockSession } from '@quorate/client'
import { listen } from '@quorate/server/internal'
import { ShiftedClocks } from '@quorate/test-support/shifted-clocks'
import { createStandIn } from '@quorate/test-support/stand-in'
import { waitUntil } from '@quorate/test-support/wait-until'
import { test } from 'uvu'
import { equal, is, match, ok, throws } from 'uvu/assert'
import { Nodes } from '../server/service.test-support.ts'

test('the signals of a session and its lock fire after a pause, even if they were kept in variables', async () => {
  const { now } = performance
  const server = createStandIn(({ url = '' }, response) => {
    const isGrant = url.includes('/acquire')
    response.end(
      JSON.stringify({
        result: isGrant ? { status: 'granted', tokens: { x: 1 } } : { session: 'a', ttlMs: 60_000 },
      }),
    )
  })

  await using client = new LockClient({
    urls: [`http://127.0.0.1:${await listen(server, 0)}`],
    webSocket: false,
  })
  const session = await client.openSession()
  const { signal } = await session.acquire('x')
  const released = await session.acquire('x')
  is(signal.aborted, false)

  performance.now = () => now.call(performance) + 60_000
  try {
    equal([signal.aborted, signal.reason?.code], [true, 'session-ended'])
    await released.release()
    is(released.signal.aborted, true)
  } finally {
    performance.now = now
    server.close()
  }
})

/** Grants every session a minute, and every lock. `onOpen` runs while the client waits for its session. */
async function connectToGrantor(onOpen = () => {}) {
  const server = createStandIn(({ url = '' }, response) => {
    if (url.includes('/openSession')) onOpen()

    const isGrant = url.includes('/acquire')
    const result = isGrant ? { status: 'granted', tokens: { x: 1 } } : { session: 'a', ttlMs: 60_000 }
    response.end(JSON.stringify({ result }))
  })

  const client = new LockClient({ urls: [`http://127.0.0.1:${await listen(server, 0)}`], webSocket: false })
  return { client, [Symbol.asyncDispose]: () => client.close().finally(() => server.close()) }
}

test('a holder that wakes from a suspend has lost its lock, but not one whose clock was set', async () => {
  using clocks = new ShiftedClocks()
  await using grantor = await connectToGrantor()
  const lock = await (await grantor.client.openSession()).acquire('x')

  clocks.setWallClock(120_000)
  is(lock.signal.aborted, false)

  clocks.suspend(60_000)
  equal([lock.signal.aborted, lock.signal.reason?.code, lock.expiresAtNs()], [true, 'session-ended', 0n])
})

test('a suspend between the request for a session and its response counts too', async () => {
  using clocks = new ShiftedClocks()
  await using grantor = await connectToGrantor(() => clocks.suspend(60_000))

  const session = await grantor.client.openSession()

  is(session.signal.aborted, true)
})

test('a holder leaves a tenth of the TTL for a slow clock', async () => {
  await using grantor = await connectToGrantor()

  const session = await grantor.client.openSession()
  const lock = await session.acquire('x')

  ok(lock.expiresAtNs() - process.hrtime.bigint() <= 54_000_000_000n)
  ok(session.safeUntilMs - performance.now() <= 49_000)
})

test('a session follows the default TTL, never has its lease shortened, and warns about a short TTL', async () => {
  const nodes = await Nodes.open()
  const warnings: string[] = []
  const client = new LockClient({
    urls: nodes.urls,
    responseTimeoutMs: 60_000,
    warn: (warning) => warnings.push(warning),
  })
  const setFailureDetection = async (ms: number): Promise<void> => {
    nodes.network.setFailureDetection(3, ms)
    await waitUntil(() => nodes.replica(1).status.failureDetectionMs === ms)
  }
  const renew = async ({ id }: LockSession) => (await nodes.submit('keepAlive', { session: id })).body

  // The default TTL is 2.5 times the failure detection time, plus a margin of 7 s.
  await setFailureDetection(8_000)
  const withDefaultTtl = await client.openSession()
  const withFixedTtl = await client.openSession({ ttlMs: 40_000 })
  equal([withDefaultTtl.ttlMs, withDefaultTtl.graceMs, warnings], [27_000, 5_000, []])

  await setFailureDetection(24_000)
  const longer = await renew(withDefaultTtl)
  equal([longer.ttlMs, (await renew(withFixedTtl)).ttlMs], [67_000, 40_000])

  await setFailureDetection(8_000)
  const shorter = await renew(withDefaultTtl)
  is(shorter.ttlMs, 27_000)
  ok(shorter.expiresAtMs >= longer.expiresAtMs)

  // The client does not repeat a warning, so these three sessions cause two.
  for (const options of [{ ttlMs: 20_000 }, { ttlMs: 20_000 }, { graceMs: 10_000 }]) {
    await client.openSession(options)
  }
  is(warnings.length, 2)
  match(warnings[0] as string, /ttl of 20s, the death of any host .* about 8s .* 27s/)
  match(warnings[1] as string, 'a grace of 10s')
  is((await nodes.submit('openSession', { ttlMs: 20_000 })).body.warning, warnings[0])

  await client.close()
  await nodes.close()
})

test('a client that was paused past its lease does not renew the session', async () => {
  const { now } = performance
  const urls: string[] = []
  const server = createStandIn(({ url = '' }, response) => {
    urls.push(url)
    const result = url.endsWith('/get') ? { holders: [] } : { session: 'a', ttlMs: 3_000 }
    response.end(JSON.stringify({ result }))
  })
  await using client = new LockClient({
    urls: [`http://127.0.0.1:${await listen(server, 0)}`],
    webSocket: false,
  })
  const { signal } = await client.openSession()

  performance.now = () => now.call(performance) + 60_000
  try {
    if (!signal.aborted) await once(signal, 'abort')
  } finally {
    performance.now = now
  }

  await client.get('x')

  equal(urls, ['/commands/locks/openSession', '/queries/locks/get'])

  server.close()
})

test('`acquire` fails if the client was paused past its lease, even if the lock was granted', async () => {
  const { now } = performance
  const server = createStandIn(({ url = '' }, response) => {
    const isGrant = url.includes('/acquire')

    // Simulates the pause by advancing the clock, so that the response arrives before the lease timer fires.
    if (isGrant) performance.now = () => now.call(performance) + 60_000
    const body = isGrant ? { status: 'granted', tokens: { x: 1 } } : { session: 'a', ttlMs: 60_000 }
    response.end(JSON.stringify({ result: body }))
  })

  await using client = new LockClient({
    urls: [`http://127.0.0.1:${await listen(server, 0)}`],
    webSocket: false,
  })
  const session = await client.openSession()

  try {
    is(await session.acquire('x').catch(({ code }) => code), 'session-ended')
  } finally {
    performance.now = now
    server.close()
  }
})

// Fencing protects against a holder that is paused (SIGSTOP) until its session expires, and then resumes.

const application = fileURLToPath(new URL('./lock-holder.test-support.ts', import.meta.url))

interface HolderReport {
  readonly token: number
  readonly isLost: boolean
}

test('when a paused holder resumes, its signal has already fired and a fence rejects its token', async () => {
  const nodes = await Nodes.open()
  const { urls } = nodes
  const paused = fork(application, urls)
  const nextReport = async (): Promise<HolderReport> => (await once(paused, 'message'))[0]

  const { token, isLost } = await nextReport()
  const fence = new Fence()
  fence.check('file', token)
  paused.kill('SIGSTOP')

  await using client = new LockClient({ urls })
  const session = await client.openSession({ ttlMs: 60_000 })
  // The lock is free once the session of the paused holder has expired.
  const lock = await session.acquire('file')
  fence.check('file', lock.token)

  // This is the first message that the paused process reads when it resumes.
  paused.send('write')
  paused.kill('SIGCONT')
  const later = await nextReport()
  equal([isLost, later], [false, { token, isLost: true }])
  throws(() => fence.check('file', later.token), /is outdated/)

  paused.kill('SIGKILL')
  await once(paused, 'exit')
  await client.close()
  await nodes.close()
})

test.run()
