// The lock service and the configuration store behind a real nginx. It buffers and compresses responses, and
// replaces the Host header.

import { StoreClient } from '@quorate/client'
import { lockService } from '@quorate/locks'
import { DevGroup } from '@quorate/server'
import { storeService } from '@quorate/store'
import * as uvu from 'uvu'
import { is, match } from 'uvu/assert'
import { hasNginx, Nginx, upgradeDirectives } from '../support/nginx.ts'
import { changes } from '../support/store-visitor.ts'

const test = hasNginx ? uvu.test : uvu.test.skip

test('lock service events pass through the proxy immediately', async () => {
  const group = await DevGroup.open(lockService)

  {
    await using nginx = await Nginx.open(group.url(1))
    const { body } = await fetch(`${nginx.url}/watches/locks/changes`, { method: 'POST' })
    const reader = body?.pipeThrough(new TextDecoderStream()).getReader()

    match((await reader?.read())?.value ?? '', /^event: item/)

    await reader?.cancel()
  }

  await group.close()
})

test('store changes pass through the proxy immediately, and ETags still work', async () => {
  const limits = { deadlineMs: 60_000 }
  const group = await DevGroup.open(storeService, { limits })

  {
    await using nginx = await Nginx.open(group.url(1))
    const put = (value: string, headers = {}) =>
      fetch(`${nginx.url}/keys/a`, { method: 'PUT', headers, body: value })

    const watched = changes(nginx.url, {}, new AbortController().signal)
    is((await watched.next()).value?.change, 'current')
    is((await put('x')).status, 201)

    let change = await watched.next()
    while (change.value?.change === 'current') change = await watched.next()
    is(change.value?.data.value, 'x')

    const tag = (await fetch(`${nginx.url}/keys/a`)).headers.get('etag') ?? ''
    // nginx weakens the ETag of a response that it compresses.
    match(tag, /^W/)
    is((await put('y', { 'if-match': tag })).status, 200)

    await watched.return()
  }

  await group.close()
})

for (const [title, directives] of Object.entries({
  'passes upgrades on': upgradeDirectives,
  'ignores upgrades': '',
  'rejects upgrades': 'if ($http_upgrade) { return 403; }',
})) {
  test(`the client works through a proxy that ${title}`, async () => {
    await using group = await DevGroup.open(storeService, { limits: { deadlineMs: 60_000 }, insecure: false })
    await using nginx = await Nginx.open(`${group.url(1)}/`, '/api/', directives)
    const token = await group.createToken('ann', { role: 'client' })
    await using client = new StoreClient({ urls: [nginx.url], token, responseTimeoutMs: 60_000 })
    const watch = client.watch('')
    await watch.next()

    let requests = 0
    group.node(1).app.server.on('request', () => requests++)
    await Promise.all(['a', 'b'].map((key) => client.put(key, 'x')))
    is((await watch.next()).value.value, 'x')
    is((await client.get('b'))?.value, 'x')
    // Calls use the WebSocket if the proxy passes upgrades on, and HTTP requests otherwise.
    is(requests === 0, directives === upgradeDirectives)

    await client.put('large', 'x'.repeat(500_000))
    is((await client.get('large'))?.value.length, 500_000)
  })
}

uvu.test.run()
