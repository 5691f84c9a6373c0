// How a node reads its environment variables.

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { fileURLToPath } from 'node:url'
import { temporaryFolder } from '@quorate/test-support/temporary-folder'
import { test } from 'uvu'
import { equal, is, match, throws } from 'uvu/assert'
import { counterService } from '../counter.test-support.ts'
import { createCli, nodeids } from './command-line/index.ts'
import { addNodeOptions } from './command-line/nodes.ts'
import { checkSettingsFile } from './environment.ts'
import { serveCommand } from './serve.ts'

const script = fileURLToPath(new URL('./serve.test-support.ts', import.meta.url))

/** Starts a node, and stops it once it listens. Returns its exit code and its lines about variables. */
async function startWith(variables: Readonly<Record<string, string>>) {
  const env = { ...process.env, ...variables }
  const child = spawn(process.execPath, [...process.execArgv, script, '--dev', '--port', '0'], { env })
  const lines: string[] = []

  for (const stream of [child.stdout, child.stderr]) {
    createInterface(stream).on('line', (line) => {
      if (line.includes('listens on')) child.kill('SIGTERM')
      if (line.includes('variable')) lines.push(line)
    })
  }

  const [code] = await once(child, 'close')
  return { code, lines }
}

test('a node refuses to start with a misspelt variable, and names the right one', async () => {
  const { code, lines } = await startWith({ QUORATE_GREETINGS: 'Hi', quorate_insecure: '1' })

  is(code, 2)
  match(lines.join(), /QUORATE_GREETINGS.* QUORATE_GREETING\?.*quorate_insecure.* QUORATE_INSECURE\?/)
})

test('a node warns about any other unknown variable, but not about those of a client', async () => {
  const { code, lines } = await startWith({
    QUORATE_COLOUR: 'red',
    QUORATE_CERT: 'x',
    QUORATE_GREETING: 'Hi',
  })

  equal([code, lines.length], [0, 1])
  match(lines.join(), 'QUORATE_COLOUR')
})

test('a name that differs in more than two letters is no misspelling', async () => {
  const { code, lines } = await startWith({ QUORATE_GREETING_ID: '7' })

  equal([code, lines.length], [0, 1])
})

test('commas and spaces separate the items of every list', () => {
  for (const separator of [',', ' ', ', ']) {
    const node = serveCommand({ service: () => counterService, name: 'a', description: '', port: 0 })
    node.parseOptions(['--allow-host', ['A.example.com', 'b.example.com'].join(separator)])
    equal(node.getOptionValue('allowHost'), ['a.example.com', 'b.example.com'])

    const client = createCli('a', '')
    addNodeOptions(client, 'http://127.0.0.1')
    client.parseOptions(['--url', ['http://a', 'http://b'].join(separator)])
    equal(client.getOptionValue('url'), ['http://a', 'http://b'])

    equal(nodeids([1, 2].join(separator)), [1, 2])
  }
})

test('a host name that no request can have is rejected', () => {
  const parse = (names: string) =>
    serveCommand({ service: () => counterService, name: 'a', description: '', port: 0 })
      .configureOutput({ writeErr() {} })
      .parseOptions(['--allow-host', names])

  for (const names of ['a;b', 'https://a', 'a:8090', '*.example.com', 'a # comment']) {
    throws(() => parse(names), /must be host names/)
  }
  parse('a_b.example.com 10.0.0.1 fd00::1')
})

test('a settings file is rejected if its byte order mark hides a variable from systemd', () => {
  const path = join(temporaryFolder('settings'), 'counter')

  writeFileSync(path, '\ufeff# A comment\nQUORATE_PORT=1\n')
  checkSettingsFile(path)

  writeFileSync(path, '\ufeffQUORATE_PORT=1\n')
  throws(() => checkSettingsFile(path), /byte order mark.*QUORATE_PORT/)
})

test.run()
