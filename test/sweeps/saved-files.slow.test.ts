// Every kind of text file that the CLI or a node reads means the same however an editor saves it. The files that
// root's Perl scripts read have such tests in services/privileged.

import { once } from 'node:events'
import { readFileSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:https'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import type { TLSSocket } from 'node:tls'
import { type ClientOptions, StoreClient } from '@quorate/client'
import { managedMark } from '@quorate/privileged'
import { Tls } from '@quorate/server/internal'
import { createCli } from '@quorate/server/internal/command-line'
import { addNodeOptions, readNodeOptions } from '@quorate/server/internal/command-line/nodes'
import { listLinks, listValues, readEnvironmentFile } from '@quorate/server/internal/commands'
import { certify } from '@quorate/test-support/self-signed-certificate'
import { temporaryFolder } from '@quorate/test-support/temporary-folder'
import { suite } from 'uvu'
import { equal, is, match } from 'uvu/assert'
import { findClusterId } from '../../services/quorate/src/cluster/conf.ts'
import { openJobNodes } from '../../services/quorate/src/job/nodes.test-support.ts'
import { parseJobFile } from '../../services/quorate/src/job/yaml.ts'
import { addEtcdOptions, readEtcdOptions } from '../../services/quorate/src/kv/etcd-options.ts'
import { type Nodes, start, timeouts, token } from '../../services/quorate/src/program.test-support.ts'
import { readTextOrEmpty } from '../../services/quorate/src/text.ts'

const withMark = (text: string): string => `\ufeff${text}`
const withCrlf = (text: string): string => text.replaceAll('\n', '\r\n')
const withoutNewline = (text: string): string => text.trimEnd()

const savers: Readonly<Record<string, (text: string) => string>> = {
  'as it is': (text) => text,
  'with a byte order mark': withMark,
  'with CRLF': withCrlf,
  'without a final newline': withoutNewline,
  'in all of these ways': (text) => withMark(withCrlf(withoutNewline(text))),
}

interface FileKind {
  readonly text: string

  /** Lets the product read the file, and returns what it made of it. */
  read(path: string): unknown

  readonly expected: unknown
}

const folder = temporaryFolder('saved-files')
const pair = certify(folder, 'host')

/** Runs a command that must succeed, and returns its output. */
async function quorate(args: readonly string[], input: string | Uint8Array = ''): Promise<string> {
  const running = start(args, { input })
  is(await running.code, 0, running.problems.join('\n'))
  return running.stdout()
}

/** Returns a kind for a command's file argument, and another for its standard input. */
function asFileAndInput(
  name: string,
  kind: Omit<FileKind, 'read'>,
  read: (argument: string, input?: Uint8Array) => unknown,
): Record<string, FileKind> {
  return {
    [name]: { ...kind, read: (path) => read(path) },
    [`${name} on the standard input`]: { ...kind, read: (path) => read('-', readFileSync(path)) },
  }
}

async function applyJobs(argument: string, input?: Uint8Array): Promise<unknown> {
  await quorate(['job', 'apply', argument, '--yes'], input)
  const jobs = parseJobFile(await quorate(['job', 'export', 'backup']), 'export')

  await quorate(['job', 'delete', 'backup'])
  return jobs
}

async function importCrontab(argument: string, input?: Uint8Array): Promise<unknown> {
  const options = ['--user', 'ann', '--time-zone', 'UTC']
  return parseJobFile(await quorate(['job', 'import', 'crontab', argument, ...options], input), 'import')
}

async function importKeys(argument: string, input?: Uint8Array): Promise<unknown> {
  await quorate(['kv', 'import', argument], input)
  const values = [await quorate(['kv', 'get', 'a']), await quorate(['kv', 'get', 'b'])]

  for (const key of ['a', 'b']) await quorate(['kv', 'delete', key])
  return values
}

async function readSecret(path: string): Promise<string> {
  const spec = { command: 'echo "<$PASSWORD>"', envFiles: { PASSWORD: path } }
  await quorate(['job', 'apply', '-', '--yes'], JSON.stringify({ secret: spec }))
  await quorate(['job', 'run', 'secret', '--wait'])
  return quorate(['job', 'logs', 'secret'])
}

function readEtcdFiles(...options: string[]) {
  const command = createCli('import', '')
  addNodeOptions(command, 'http://127.0.0.1')
  addEtcdOptions(command)
  command.parse(['--from-etcd', 'https://127.0.0.1', ...options], { from: 'user' })
  return readEtcdOptions(command)
}

function readClientFiles(...options: string[]) {
  const command = createCli('status', '')
  addNodeOptions(command, 'http://127.0.0.1')
  return readNodeOptions(command.parse(options, { from: 'user' }))
}

/** Lets our client call a server with a node's certificate. Returns whether the server accepted the client's. */
async function shakeHands(
  { ca, cert, key }: Pick<ClientOptions, 'ca' | 'cert' | 'key'>,
  serverPaths = pair,
): Promise<boolean> {
  const options = { ...new Tls(serverPaths).pair, ca: readFileSync(pair.cert), requestCert: true }
  let isAuthorized = false
  const server = createServer(options, (request, response) => {
    isAuthorized = (request.socket as TLSSocket).authorized
    response.writeHead(200, { 'content-type': 'application/json', 'quorate-node': 1 })
    response.end('{"result":null}')
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')

  try {
    const urls = [`https://127.0.0.1:${(server.address() as AddressInfo).port}`]
    await using client = new StoreClient({ urls, ca, cert, key, webSocket: false, ...timeouts })
    is(await client.get('a'), null)
    return isAuthorized
  } finally {
    server.close().closeAllConnections()
  }
}

/** A PEM file with the content of `original`, for which a handshake must succeed. */
function pemKind(original: string, read: (path: string) => Promise<boolean>): FileKind {
  return { text: readFileSync(original, 'utf8'), read, expected: true }
}

const clientFiles = (...options: string[]) =>
  readClientFiles('--ca', pair.cert, '--cert', pair.cert, '--key', pair.key, ...options)

const etcdFiles = (...options: string[]) =>
  readEtcdFiles('--etcd-ca', pair.cert, '--etcd-cert', pair.cert, '--etcd-key', pair.key, ...options)?.tls ??
  {}

async function trustAsSystemCa(path: string): Promise<boolean> {
  process.env['SSL_CERT_FILE'] = path
  try {
    return await shakeHands({ cert: readFileSync(pair.cert), key: readFileSync(pair.key) })
  } finally {
    delete process.env['SSL_CERT_FILE']
  }
}

const kinds: Readonly<Record<string, FileKind>> = {
  ...asFileAndInput(
    'a YAML file of jobs',
    {
      text: 'backup:\n  env:\n    PORT: 80 # a comment\n  description: >\n    a\n    b\n  command: |\n    cd /tmp\n    pwd\n',
      expected: { backup: { description: 'a b\n', command: 'cd /tmp\npwd\n', env: { PORT: '80' } } },
    },
    applyJobs,
  ),
  ...asFileAndInput(
    'a JSON file of jobs',
    { text: '{\n  "backup": { "command": "pwd" }\n}\n', expected: { backup: { command: 'pwd' } } },
    applyJobs,
  ),
  ...asFileAndInput(
    'a crontab',
    {
      text: 'MODE="fast"\n# Nightly\n0 2 * * * backup /srv\n',
      expected: {
        backup: {
          cron: '0 2 * * *',
          command: 'backup /srv',
          user: 'ann',
          env: { MODE: 'fast' },
          whenLost: 'fail',
        },
      },
    },
    importCrontab,
  ),
  ...asFileAndInput(
    'an export of keys',
    {
      text: '{"key":"a","value":"1"}\n{"key":"b","value":"\ufeff2\\r\\n"}\n',
      expected: ['1', '\ufeff2\r\n'],
    },
    importKeys,
  ),

  "a job's secret": { text: 'sesame\n', read: readSecret, expected: '<sesame>\n' },
  'a token file': {
    text: `${token}\n`,
    read: (path) => (readClientFiles('--token-file', path).token as () => string)(),
    expected: token,
  },
  "etcd's password": {
    text: 'sesame\n',
    read: (path) => readEtcdFiles('--etcd-user', 'ann', '--etcd-password-file', path)?.user?.password,
    expected: 'sesame',
  },
  "a service's settings": {
    text: 'QUORATE_STORAGE=/srv/data\n# A comment\nQUORATE_HOST="10.0.0.1"\nQUORATE_PORT=80\n',
    read: readEnvironmentFile,
    expected: { QUORATE_STORAGE: '/srv/data', QUORATE_HOST: '10.0.0.1', QUORATE_PORT: '80' },
  },
  'corosync.conf': {
    text: `${managedMark}\ntotem {\n  cluster_name: quorate-0123abcd\n}\nnodelist {\n  node {\n    nodeid: 1\n    ring0_addr: 10.0.0.1\n  }\n}\n`,
    read(path) {
      const conf = readTextOrEmpty(path)
      return [findClusterId(conf), listValues(conf, /nodeid/), listLinks(conf)]
    },
    expected: ['0123abcd', ['1'], ['10.0.0.1']],
  },

  '--tls-cert': pemKind(pair.cert, (cert) => shakeHands(clientFiles(), { ...pair, cert })),
  '--tls-key': pemKind(pair.key, (key) => shakeHands(clientFiles(), { ...pair, key })),
  '--ca': pemKind(pair.cert, (path) => shakeHands(clientFiles('--ca', path))),
  '--cert': pemKind(pair.cert, (path) => shakeHands(clientFiles('--cert', path))),
  '--key': pemKind(pair.key, (path) => shakeHands(clientFiles('--key', path))),
  '--etcd-ca': pemKind(pair.cert, (path) => shakeHands(etcdFiles('--etcd-ca', path))),
  '--etcd-cert': pemKind(pair.cert, (path) => shakeHands(etcdFiles('--etcd-cert', path))),
  '--etcd-key': pemKind(pair.key, (path) => shakeHands(etcdFiles('--etcd-key', path))),
  SSL_CERT_FILE: pemKind(pair.cert, trustAsSystemCa),
}

const test = suite<{ nodes: Nodes }>('saved files')

test.before(async (context) => {
  context.nodes = await openJobNodes()
})

test.after(({ nodes }) => nodes.close())

let fileCount = 0

function saveFile(content: string | Uint8Array): string {
  fileCount += 1
  const path = join(folder, `${fileCount}`)
  writeFileSync(path, content)
  return path
}

for (const [name, { text, read, expected }] of Object.entries(kinds)) {
  for (const [way, save] of Object.entries(savers)) {
    test(`${name}, saved ${way}`, async () => {
      equal(await read(saveFile(save(text))), expected)
    })
  }
}

test("a key's value is data, and keeps its bytes", async () => {
  for (const save of Object.values(savers)) {
    const value = save('one\ntwo\n')
    await quorate(['kv', 'put', 'value'], value)
    is(await quorate(['kv', 'get', 'value']), value)
  }
})

test('a file in another encoding is rejected, with a message that says so', async ({ nodes }) => {
  const etcdOptions = ['--from-etcd', nodes.url(1), '--etcd-user', 'ann', '--etcd-password-file']
  const commands = [
    ['job', 'apply'],
    ['job', 'import', 'crontab', '--system'],
    ['kv', 'import'],
    ['kv', 'import', ...etcdOptions],
  ]

  for (const encoding of ['latin1', 'utf16le'] as const) {
    const path = saveFile(Buffer.from('sésame\n', encoding))

    for (const command of commands) {
      const { code, problems } = start([...command, path])
      is((await code) === 0, false)
      match(problems.join(), 'must be UTF-8')
    }
  }
})

test.run()
