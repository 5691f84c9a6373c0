// Runs the example client, and upgrades a group of three nodes while it is in use.

import { execFile } from 'node:child_process'
import { once } from 'node:events'
import { createServer } from 'node:http'
import { json } from 'node:stream/consumers'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { connect } from '@quorate/client'
import { DevGroup } from '@quorate/server'
import { listen } from '@quorate/server/internal'
import { test } from 'uvu'
import { equal, is, match } from 'uvu/assert'
import * as v1 from './v1.ts'
import * as v2 from './v2.ts'

const nodeids = [1, 2, 3]
const options = { log: null, limits: { deadlineMs: 60_000 } }

test('the example client can run twice', async () => {
  const group = await DevGroup.open(v2.service, options)
  const args = [...process.execArgv, fileURLToPath(new URL('./client.ts', import.meta.url))]
  const env = { QUORATE_URL: nodeids.map((nodeid) => group.url(nodeid)).join(' ') }

  for (const _ of [1, 2]) {
    const { stdout } = await promisify(execFile)(process.execPath, args, { env })
    match(
      stdout,
      /^Ann has 10.0.0.1 until .*\nCyd has to wait.*\n(.*belongs.*\n)+10.0.0.2 is free\nLeases of Ann: \[\]\n$/,
    )
  }

  await group.close()
})

test('calls continue during an upgrade, and a lease of version 1 can be renewed and expires in version 2', async () => {
  const hook = createServer()
  const webhook = `http://127.0.0.1:${await listen(hook, 0, '127.0.0.1')}/`
  const group = await DevGroup.open(v1.service, options)
  const urls = nodeids.map((nodeid) => group.url(nodeid))

  await using oldClient = connect<typeof v1.service>(urls)
  await oldClient.submit.createPool({ name: 'lan', range: { network: '10.0.0', first: 1, last: 4 }, webhook })
  const leases = [await oldClient.submit.allocate({ pool: 'lan', owner: 'ann' })]

  let watchRestarts = 0
  const watch = oldClient.watch.leases(undefined, { onStartOver: () => watchRestarts++ })
  await watch.next()

  for (const nodeid of nodeids) {
    await group.crash(nodeid)
    await group.restart(nodeid, v2.service)

    // This client knows only the node that was just upgraded.
    await using pinnedClient = connect<typeof v1.service>(group.url(nodeid))
    leases.push(await pinnedClient.submit.allocate({ pool: 'lan', owner: 'ann' }))
    equal(await pinnedClient.query.leasesOf('ann'), leases)

    // The group stays on version 1 until its last node is upgraded.
    if (nodeid < 3) is(group.node(nodeid).replica.version, 1)
  }

  await using ipam = connect<typeof v2.service>(urls)
  await ipam.submit.addRange({ name: 'lan', range: { network: '10.0.1', first: 1, last: 1 } })
  is((await ipam.query.pools()).get('lan')?.length, 2)
  is((await ipam.submit.allocate({ pool: 'lan', owner: 'bob' })).address, '10.0.1.1')

  // The old client's watch continues, and starts over exactly once.
  while (!(await watch.next()).value?.some(({ key }) => key === '10.0.1.1'));
  is(watchRestarts, 1)

  const notified = once(hook, 'request')
  const [first] = leases
  const expired = first && (await ipam.submit.renew({ ...first, forMs: 100 }))
  const [request, response] = await notified
  equal(await json(request), JSON.parse(JSON.stringify({ expired })))

  response.end()
  await group.close()
  hook.close()
  hook.closeAllConnections()
})

test.run()
