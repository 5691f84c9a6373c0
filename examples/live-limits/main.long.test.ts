// Runs the commands of the README as users do.

import { execFile } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { DevGroup } from '@quorate/server'
import { test } from 'uvu'
import { is, match } from 'uvu/assert'
import { service } from './service.ts'

test("a custom service's CLI shows and changes its settings", async () => {
  await using group = await DevGroup.open(service, { log: null, limits: { deadlineMs: 60_000 } })
  const main = fileURLToPath(new URL('./main.ts', import.meta.url))

  const run = async (nodeid: number, ...args: string[]): Promise<string> => {
    const argv = [...process.execArgv, main, ...args, '--url', group.url(nodeid)]
    return (await promisify(execFile)(process.execPath, argv)).stdout
  }

  is(await run(2, 'config', 'set', 'ticketsMax', '0'), 'ticketsMax is 0 on all nodes\n')
  match(await run(3, 'config', 'ls', 'tickets'), /ticketsMax +0 +3 +\S+ on node 2 +group +Number of tickets/)
  match(await run(1, 'call', 'buy', '"ann"').catch(String), /Sold out \(limit: 0\)/)
})

test.run()
