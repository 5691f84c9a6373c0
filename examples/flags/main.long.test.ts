// Runs the example as users do, on three nodes in one process, and uses it from the shell and with plain JSON.

import { spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { createInterface } from 'node:readline'
import { fileURLToPath } from 'node:url'
import { test } from 'uvu'
import { equal, is } from 'uvu/assert'

const program = [...process.execArgv, fileURLToPath(new URL('./main.ts', import.meta.url))]

test('a flag that is set on one node appears in the watch and the queries of other nodes', async () => {
  const nodes = spawn(process.execPath, [...program, '--dev', '--port', '0'])
  const urls: string[] = []
  for await (const line of createInterface(nodes.stdout)) {
    const [, url] = / listens on (.*)/.exec(line) ?? []
    if (url !== undefined && urls.push(url) === 3) break
  }
  const watch = spawn(process.execPath, [...program, 'watch', 'percents', '--url', `${urls[2]}`])
  const call = (...args: string[]): unknown[] => {
    const { status, stdout, stderr } = spawnSync(process.execPath, [
      ...program,
      'call',
      ...args,
      '--url',
      `${urls[0]}`,
    ])
    return [status, `${stdout}${stderr}`]
  }
  const set = (percent: number): Promise<Response> =>
    fetch(`${urls[1]}/commands/set`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({ name: 'search', percent }),
    })
  equal([(await set(100)).status, (await set(101)).status, (await set(0.5)).status], [200, 400, 400])
  equal(call('featuresOf', '"ann"'), [0, '["search"]\n'])
  equal(call('remove', '"other"'), [3, "not-found: There is no flag 'other'\n"])
  is((await once(createInterface(watch.stdout), 'line'))[0], '{"key":"search","after":100}')
  // As with `| head -1`, the watch ends when it finds that nobody reads its next line.
  watch.stdout.destroy()
  await set(5)
  equal(await once(watch, 'exit'), [141, null])
  nodes.kill('SIGINT')
  equal(await once(nodes, 'exit'), [0, null])
})

test.run()
