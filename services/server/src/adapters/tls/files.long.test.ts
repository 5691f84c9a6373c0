// Tests unusable certificates, keys and CAs everywhere they are loaded.

import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { copyFileSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { Nodes, resultOf } from '@quorate/client/base'
import { temporaryFolder } from '@quorate/test-support/temporary-folder'
import { waitUntil } from '@quorate/test-support/wait-until'
import { test } from 'uvu'
import { equal, is, match, throws } from 'uvu/assert'
import { Tls, type TlsPaths } from './files.ts'

const folder = temporaryFolder('pairs')
const read = (path: string): string => readFileSync(path, 'utf8')

function createPair(name: string, options: string): TlsPaths {
  const cert = join(folder, `${name}.crt`)
  const key = join(folder, `${name}.key`)
  const args = `req -x509 -nodes -days 30 -subj /CN=${name} -addext subjectAltName=IP:127.0.0.1 -newkey ${options}`
  execFileSync('openssl', [...args.split(' '), '-out', cert, '-keyout', key], { stdio: 'ignore' })
  return { cert, key }
}

function write(name: string, text: string): string {
  writeFileSync(join(folder, name), text)
  return join(folder, name)
}

const curve = 'ec -pkeyopt ec_paramgen_curve:'
const rsa = createPair('rsa', 'rsa:2048')
const ecdsa = createPair('ecdsa', `${curve}P-256`)
const other = createPair('other', `${curve}P-256`)
const good = [rsa, ecdsa, other, createPair('ed25519', 'ed25519')]
const empty = write('empty', '')

/** Pairs that neither a client nor a server can use. */
const broken: readonly TlsPaths[] = [
  // Each certificate with the key of every other pair.
  ...good.flatMap(({ cert }) => good.filter((pair) => pair.cert !== cert).map(({ key }) => ({ cert, key }))),
  { ...ecdsa, cert: empty },
  { ...ecdsa, key: empty },
  { cert: ecdsa.key, key: ecdsa.cert },
  { ...ecdsa, cert: write('wrong-order', read(rsa.cert) + read(ecdsa.cert)) },
  { ...ecdsa, cert: write('truncated', read(ecdsa.cert) + read(rsa.cert).slice(0, 300)) },
]

function install({ cert, key }: TlsPaths): TlsPaths {
  const paths = { cert: join(folder, 'used.crt'), key: join(folder, 'used.key') }
  copyFileSync(cert, paths.cert)
  copyFileSync(key, paths.key)
  return paths
}

test('a node rejects an unusable pair at startup, and keeps the old pair on reload', () => {
  const tls = new Tls(install(rsa))
  const { pair } = tls
  const forClients = createPair('client', `${curve}P-256 -addext extendedKeyUsage=clientAuth`)

  for (const paths of [...broken, forClients, createPair('koblitz', `${curve}secp256k1`)]) {
    throws(() => new Tls(install(paths)), /^Cannot use certificate/, JSON.stringify(paths))
    throws(() => tls.reload(), /old certificate stays in use/)
    is(tls.pair, pair)
  }

  for (const paths of good) {
    install(paths)
    tls.reload()
    equal([`${tls.pair.cert}`, tls.problem], [read(paths.cert), null])
  }
})

test('a certificate outside its validity period is rejected on reload, but does not prevent startup', () => {
  const { now } = Date
  try {
    // The certificate is valid for 30 days from now.
    for (const days of [-1, 31]) {
      Date.now = () => now() + days * 86_400_000
      const tls = new Tls(ecdsa)
      throws(() => tls.reload(), /valid only from/)
    }
  } finally {
    Date.now = now
  }
})

test('a client rejects an unusable pair, and a CA without a certificate', () => {
  const urls = ['https://127.0.0.1:1']
  for (const { cert, key } of broken) {
    throws(() => new Nodes(urls, { cert: read(cert), key: read(key) }), /`cert` and `key`/, `${cert} ${key}`)
  }
  for (const ca of ['', '\n', read(rsa.key), rsa.cert]) throws(() => new Nodes(urls, { ca }), /The CA must/)
})

test('after SIGHUP with a key of another type, a node serves its old certificate and reports the problem', async () => {
  const { cert, key } = install(rsa)
  const script = fileURLToPath(new URL('../../cli/serve.test-support.ts', import.meta.url))
  const args = ['--dev', '--port', '0', '--tls-cert', cert, '--tls-key', key]
  const child = spawn(process.execPath, [...process.execArgv, script, ...args])
  let log = ''
  child.stdout.on('data', (chunk) => {
    log += chunk
  })

  const isReported = async (ca: string): Promise<boolean> => {
    const nodes = new Nodes([`${/listens on (\S+)/.exec(log)?.[1]}`], {
      ca: read(ca),
      responseTimeoutMs: 60_000,
    })
    const response = await nodes
      .ask(() => ({ method: 'GET', path: '/queries/admin/status' }))
      .finally(() => nodes.close())
    return JSON.stringify(resultOf(response)).includes('certificate-rejected')
  }

  try {
    await waitUntil(() => log.includes('in a browser'))

    install({ ...ecdsa, key: rsa.key })
    child.kill('SIGHUP')
    await waitUntil(() => isReported(rsa.cert))
    match(log, /ERROR.*the key belongs to another certificate/)

    install(ecdsa)
    child.kill('SIGHUP')
    await waitUntil(() => log.includes('Reloaded'))
    await waitUntil(async () => !(await isReported(ecdsa.cert)))
  } finally {
    child.kill()
    await once(child, 'exit')
  }
})

test.run()
