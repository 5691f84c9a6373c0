import { type Lock, LockClient } from '@quorate/client'
import { listen } from '@quorate/server/internal'
import { createStandIn } from '@quorate/test-support/stand-in'
import { waitUntil } from '@quorate/test-support/wait-until'
import { test } from 'uvu'

for (const method of ['release', Symbol.asyncDispose, Symbol.dispose] satisfies (keyof Lock)[]) {
  test(`${String(method)} is retried if a node rejects it`, async () => {
    let releases = 0
    const server = createStandIn(({ url = '' }, response) => {
      const result = url.includes('/acquire')
        ? { status: 'granted', tokens: { x: 1 } }
        : { session: 'a', ttlMs: 600_000 }
      if (url.includes('/release') && ++releases === 1) {
        response.writeHead(500).end(JSON.stringify({ error: { code: 'internal', message: 'A bug' } }))
      } else {
        response.end(JSON.stringify({ result }))
      }
    }).unref()

    await using client = new LockClient({
      urls: [`http://127.0.0.1:${await listen(server, 0)}`],
      responseTimeoutMs: 60_000,
    })
    const lock = await (await client.openSession()).acquire('x')

    await Promise.allSettled([lock[method]()])
    await waitUntil(() => releases === 2)
  })
}

test.run()
