// How a node reads its environment variables.

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { fileURLToPath } from 'node:url'
import { temporaryFolder } from '@quorate/test-support/temporary-folder'
import { test } from 'uvu'
import { equal, is, match, not, throws } from 'uvu/assert'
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

/** Returns the error or the warning of a node whose unit has this settings file, or '' if there is neither. */
function checkSettings(content: string | Uint8Array, env = {}): string {
  const folder = temporaryFolder('credentials')
  writeFileSync(join(folder, 'environment-file'), content)

  let warning = ''
  const warn = (message: unknown): void => {
    warning = `warning: ${message}`
  }

  try {
    checkSettingsFile('counter', { warn }, { ...env, CREDENTIALS_DIRECTORY: folder })
    return warning
  } catch (error) {
    return `error: ${(error as Error).message}`
  }
}

for (const [name, content, problem] of [
  ['export', '# No jobs.\nexport QUORATE_JOB_KINDS=hunter2\n', /line 2: .*"export"/],
  ['a byte order mark', '\ufeffQUORATE_PORT=1\n', /line 1: .*byte order mark/],
  ['a colon', 'A=1\r\n\r\nPASSWORD: hunter2\r\n', /line 3: .*NAME=VALUE/],
  ['an invalid name', 'A="1\n2"\nQUORATE-PORT=1\n2FA=hunter2', /line 3: .*\n.*line 4: /],
  ['a shell command', '. /etc/default/common\n', /line 1: .*NAME=VALUE/],
  ['an unclosed quote', "A='hunter2\nB=1\n", /line 1: .*quote/],
  ['a quote that a later line closes', 'A="hunter2\nQUORATE_PORT="1"\n', /line 1: .*QUORATE_PORT/],
  ['a backslash after a value', 'A=hunter2\\\nQUORATE_PORT=1\n', /line 1: .*QUORATE_PORT/],
  ['a backslash after a comment', '# See C:\\\nQUORATE_PORT=1\n', /line 2: .*backslash/],
  ['a value in Latin-1', Buffer.from('A=1\nB=hunter2\xe4\n', 'latin1'), /line 2: .*UTF-8/],
  ['UTF-16', Buffer.from('\ufeffA=1\nB=2\n', 'utf16le'), /^[^\n]*\n[^\n]*line 1: .*UTF-8[^\n]*$/],
] as const) {
  test(`a settings file with ${name} is reported, without its values`, () => {
    const message = checkSettings(content)

    match(message, problem)
    match(message, '/etc/default/counter')
    not.match(message, 'hunter2')
  })
}

test('a node refuses to start only if it loses one of its own settings', () => {
  const verdictOf = (content: string, env = {}) => checkSettings(content, env).split(':')[0]
  const afterComment = '# See C:\\\nQUORATE_PORT=1\n'

  for (const content of ['export QUORATE_PORT=1', 'QUORATE-PORT=1', "A='\nQUORATE_PORT=1", afterComment]) {
    is(verdictOf(content), 'error', content)
  }
  for (const content of [
    'export LANG=C',
    'set -a',
    'QUORATE_A=1\nexport QUORATE_A',
    "A='\n#QUORATE_PORT=1",
  ]) {
    is(verdictOf(content), 'warning', content)
  }

  // A newer systemd reads the line after the comment.
  is(verdictOf(afterComment, { QUORATE_PORT: '1' }), '')
})

test('a settings file is accepted if systemd reads all of it', () => {
  for (const content of [
    '',
    '\ufeff# A comment\nQUORATE_PORT=1\n',
    "  ; export A=1\n\t\n A = it's \\\n  long\r\nKEY='a\nexport b\n'\nEMPTY=\nB=\ufffd",
    '#A=1 \\\n#  2 \\\n\nB=1\n',
    Buffer.from('# J\xfcrgen\nA=1\n', 'latin1'),
    readFileSync(new URL('../../../../debian/quorate.default', import.meta.url)),
  ]) {
    is(checkSettings(content), '')
  }
})

test.run()
