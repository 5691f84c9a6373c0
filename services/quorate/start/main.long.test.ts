// More ways to use `npm start`: JSON output, Ctrl-C, and a port that is taken.

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { type AddressInfo, createServer } from 'node:net'
import { createInterface } from 'node:readline'
import { text } from 'node:stream/consumers'
import { fileURLToPath } from 'node:url'
import { test } from 'uvu'
import { equal, is, match } from 'uvu/assert'
import { run, start } from './main-process.test-support.ts'

const quorate = fileURLToPath(new URL('../src/main.ts', import.meta.url))

test('--json prints one object per line, and the digests of all nodes are equal at the end', async () => {
  const { stdout, code } = await run('--once', '--json')
  is(code, 0)
  const events = stdout
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line))
  equal(events[0], { event: 'stage', stage: 'memory' })
  const statuses = new Set(events.filter(({ event }) => event === 'request').map(({ status }) => status))
  equal([...statuses].sort(), [200, 201, 412, 503])
  is(events.at(-1).event, 'end')
  is(new Set(events.at(-1).digests).size, 1)
})

test('the printed commands work, and Ctrl-C ends the program', async () => {
  const child = start('--port', '0')
  const commands: string[] = []
  for await (const line of createInterface(child.stdout)) {
    if (line.startsWith('  ')) commands.push(line)
    else if (line.includes('Ctrl-C')) break
  }
  const script = commands.filter((line) => !line.endsWith('# until Ctrl-C')).join('\n')
  match(script, /^ {2}export QUORATE_URL=.*\n.* kv put .*\n.* kv get .*\n.* lock run .*\n.* job add /)
  const program = [process.execPath, ...process.execArgv, quorate].join(' ')
  const shell = spawn('sh', ['-euc', script.replaceAll(/(npx )?quorate (?=kv|lock|job)/g, `${program} `)])
  const printed = (await text(shell.stdout)).split('\n')
  // Only a terminal gets a line feed after the value.
  equal(printed[1], '10I have the lock')
  match(printed[3] ?? '', /^hello +every 1m /)
  child.kill('SIGINT')
  equal(await once(child, 'exit'), [0, null])
})

test('Ctrl-C during the tour ends it with a message', async () => {
  const child = start('--once', '--json')
  const said = text(child.stderr)
  await once(child.stdout, 'data')
  child.kill('SIGINT')
  equal(await once(child, 'exit'), [130, null])
  match(await said, 'Interrupted before the end of the tour.')
})

test('the error for a port that is in use says what to do', async () => {
  const other = createServer().listen(0, '127.0.0.1')
  await once(other, 'listening')
  const { port } = other.address() as AddressInfo
  const { stderr, code } = await run('--port', `${port}`)
  other.close()
  is(code, 1)
  match(stderr, `Port ${port} is already in use. Choose another one with --port`)
})

test.run()
