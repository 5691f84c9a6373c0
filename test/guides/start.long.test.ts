// `npm start -- --corosync` shows the tour on three real nodes. They must also answer requests from outside.

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { createInterface } from 'node:readline'
import { is, match, ok } from 'uvu/assert'
import { clusterTest } from '../support/cluster-test.ts'

const test = clusterTest('npm start -- --corosync')

/** A line of the output of `--json`. */
interface TourEvent {
  readonly event: string
  readonly urls?: readonly string[]
  readonly digests?: readonly string[]
  readonly status?: number
  readonly kind?: string
}

test('the tour runs on corosync, and the endpoints answer until Ctrl-C', async () => {
  const options = [
    ...process.execArgv,
    'services/quorate/start/main.ts',
    '--corosync',
    '--json',
    '--port',
    '0',
  ]
  const child = spawn(process.execPath, options, { stdio: ['ignore', 'pipe', 'inherit'] })
  const exit = once(child, 'exit')
  try {
    const output: TourEvent[] = []
    for await (const line of createInterface(child.stdout)) {
      output.push(JSON.parse(line))
      if (output.at(-1)?.event === 'serving') break
    }
    is(new Set(output.find(({ event }) => event === 'end')?.digests).size, 1)
    ok(output.some(({ status }) => status === 503))
    for (const wanted of ['settings', 'ring', 'round', 'transfer'])
      ok(output.some(({ kind }) => kind === wanted))
    const [first, , third] = output.at(-1)?.urls ?? []
    is((await fetch(`${first}/keys/app/greeting`, { method: 'PUT', body: 'hello' })).status, 201)
    match(await (await fetch(`${third}/keys/app/greeting`)).text(), /"value":"hello"/)
  } finally {
    child.kill('SIGINT')
  }
  const [code] = await exit
  is(code, 0)
})

test.run()
