// Tests that scrapes of `/metrics`, which anyone may send, share their work without returning old values.

import { addGauges } from '@quorate/monitor'
import { waitUntil } from '@quorate/test-support/wait-until'
import { Gauge } from 'prom-client'
import { suite } from 'uvu'
import { equal, match, ok } from 'uvu/assert'
import { openCounters } from '../../counter.test-support.ts'

const test = suite('scrapes of /metrics')

test('concurrent scrapes share their collections', async () => {
  const scrapeCount = 100
  await using group = await openCounters()
  const { app, service } = group.node(1)
  let collections = 0
  addGauges(service.metrics, 'test_', { collections: ['Collections so far', () => ++collections] })

  const responses = await Promise.all(Array.from({ length: scrapeCount }, () => app.inject('/metrics')))

  for (const { body } of responses) match(body, /^test_collections \d+$/m)

  // On a slow host, the scrapes spread over several turns of the event loop.
  ok(collections <= scrapeCount / 2, `There were ${collections} collections`)
})

test('a scrape does not join a collection that started before it', async () => {
  await using group = await openCounters()
  const { app, service } = group.node(1)
  const unfinishedCollections: (() => void)[] = []
  new Gauge({
    name: 'test_slow',
    help: 'A gauge that delays its collection',
    registers: [service.metrics],
    collect: () => new Promise<void>((finish) => unfinishedCollections.push(finish)),
  })
  const first = app.inject('/metrics').then(({ statusCode }) => statusCode)
  await waitUntil(() => unfinishedCollections.length === 1)

  const second = app.inject('/metrics').then(({ statusCode }) => statusCode)

  await waitUntil(() => unfinishedCollections.length === 2)
  for (const finish of unfinishedCollections) finish()
  equal(await Promise.all([first, second]), [200, 200])
})

test('a failed collection does not fail the next scrape', async () => {
  await using group = await openCounters()
  const { app, service } = group.node(1)
  let collections = 0
  const failOnce = (): number => {
    collections += 1
    if (collections === 1) throw new Error('A bug in a gauge')
    return collections
  }
  addGauges(service.metrics, 'test_', { flaky: ['A gauge that throws once', failOnce] })

  const first = await app.inject('/metrics')
  const second = await app.inject('/metrics')

  equal([first.statusCode, second.statusCode], [500, 200])
})

test.run()
