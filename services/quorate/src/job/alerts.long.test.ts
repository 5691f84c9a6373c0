// Runs the alert example from the job service's README against a webhook that rejects its first request.

import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { hostname } from 'node:os'
import { json } from 'node:stream/consumers'
import { waitUntil } from '@quorate/test-support/wait-until'
import { test } from 'uvu'
import { equal, is, match, ok } from 'uvu/assert'
import { finish, start, urlsOf } from '../program.test-support.ts'
import { openJobNodes } from './nodes.test-support.ts'

test("the README's alert is delivered even though the webhook returns 503 once", async () => {
  const messages: string[] = []
  const webhook = createServer(async (request, response) => {
    const count = messages.push(((await json(request)) as { text: string }).text)
    response.writeHead(count === 1 ? 503 : 200).end()
  }).listen(0, '127.0.0.1')
  await once(webhook, 'listening')
  const nodes = await openJobNodes()

  try {
    const page = readFileSync(new URL('../../../../docs/services/jobs.md', import.meta.url), 'utf8')
    const [example = ''] = /^alert:\n[^`]+/m.exec(page) ?? []
    const recipe = example.replaceAll(
      'https://chat.example.org',
      `http://127.0.0.1:${(webhook.address() as AddressInfo).port}`,
    )

    const input = `${recipe}\nreports/daily:\n  command: echo No space left; exit 1\n`
    is(await start(['job', 'apply', '-', '--yes'], { input }).code, 0)
    is((await finish('job', 'run', 'reports/daily', '--wait')).code, 1)

    const { replica } = nodes.node(1)
    await waitUntil(() => replica.state.jobs.lastRun === 2 && replica.state.jobs.openRuns === 0)
    const [failed, alert] = [...replica.state.jobs.runs].map(([, run]) => run)
    equal([alert?.status, messages.length], ['succeeded', 2])

    const text = messages[1] as string
    match(
      text,
      `reports/daily has started to fail on ${hostname()} (node ${failed?.node}, run 1): Exit code 1`,
    )
    match(text, '\nNo space left\n')
    ok(
      urlsOf(nodes).some((url) => text.endsWith(`\n${url}/#/jobs/reports%2Fdaily/1`)),
      text,
    )
  } finally {
    await nodes.close()
    webhook.close()
  }
})

test.run()
