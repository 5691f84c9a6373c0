import assert from 'node:assert/strict'
import { once } from 'node:events'
import { createServer, type RequestListener } from 'node:http'
import type { AddressInfo } from 'node:net'
import { MemoryNetwork, openReplica, type Replica } from '@quorate/core'
import { test } from 'uvu'
import { type FinishedRun, machine } from './machine.ts'
import { callWebhook, concurrency } from './webhook.ts'

/** Starts a scheduler as the README says, and a web server for its webhooks. */
async function start(respond: RequestListener) {
  const server = createServer(respond).listen(0, '127.0.0.1')
  await once(server, 'listening')
  const origin = `http://127.0.0.1:${(server.address() as AddressInfo).port}`

  const transport = new MemoryNetwork({ nodes: [1] }).node(1)
  const replica = await openReplica({ machine, group: 'scheduler', transport })
  replica.perform({ run: callWebhook }, { concurrency })

  return {
    replica,
    addJob: (name: string) => replica.submit.add({ name, cron: '* * * * * *', url: `${origin}/${name}` }),
    async [Symbol.asyncDispose]() {
      for (const [name] of replica.state.jobs) await replica.submit.remove(name)
      await replica.close()
      server.close().closeAllConnections()
    },
  }
}

function waitForRun(replica: Replica<typeof machine>): Promise<FinishedRun | undefined> {
  return new Promise((resolve) =>
    replica.changes(
      ({ history }) => history,
      ({ after }) => resolve(after),
    ),
  )
}

test('a redirect to a login page is a failure', async () => {
  await using scheduler = await start(({ url }, response) => {
    if (url !== '/login') response.writeHead(302, { location: '/login' })
    response.end()
  })

  await scheduler.addJob('ping')

  assert.equal((await waitForRun(scheduler.replica))?.outcome.status, 'failed')
})

test('webhooks that hang do not hold up the other jobs', async () => {
  await using scheduler = await start(({ url }, response) => url === '/ping' && response.end())

  for (const name of ['hang-1', 'hang-2', 'hang-3', 'ping']) await scheduler.addJob(name)

  assert.equal((await waitForRun(scheduler.replica))?.name, 'ping')
})

test.run()
