// Verifies our certificates with OpenSSL, an independent implementation.

import { spawnSync } from 'node:child_process'
import { generateKeyPairSync, X509Certificate } from 'node:crypto'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { hostname, tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'uvu'
import { equal, is } from 'uvu/assert'
import { certifyClient, certifyNode, createCa } from './certificates.ts'
import { listNames } from './names.ts'

const issuer = await createCa()
const names = listNames([
  'Node1.Example.',
  'bücher.example',
  '[FD00:0::1]',
  '::ffff:10.0.0.1',
  'a b',
  '*',
  '::',
  '',
])
const nodeCert = (await certifyNode(issuer, 1, names)).cert
const { publicKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' })
const clientCert = await certifyClient(issuer, 'ann_b@example', publicKey, null)

const folder = mkdtempSync(join(tmpdir(), 'quorate-certificates-'))
const caPath = join(folder, 'ca.pem')
writeFileSync(caPath, issuer.cert)
test.after(() => rmSync(folder, { recursive: true }))

function isValid(cert: string, ...options: string[]): boolean {
  const strict = ['-x509_strict', '-check_ss_sig', '-auth_level', '3', '-CAfile', caPath]
  const { status, error } = spawnSync('openssl', ['verify', ...strict, ...options], { input: cert })
  if (error) throw error
  return status === 0
}

test("a node's certificate is valid only for a server, and a client's only for a client", () => {
  const purposes = (cert: string): string[] =>
    ['sslserver', 'sslclient'].filter((purpose) => isValid(cert, '-purpose', purpose))

  equal([purposes(nodeCert), purposes(clientCert)], [['sslserver'], ['sslclient']])
  is(new X509Certificate(clientCert).subject, 'CN=ann_b@example')
})

test("a node's certificate lists its host names in normalized form, and omits invalid names", () => {
  const certificate = new X509Certificate(nodeCert)

  for (const name of ['node1.example', 'xn--bcher-kva.example', 'localhost', hostname().toLowerCase()]) {
    is(certificate.checkHost(name), name)
  }
  for (const address of ['127.0.0.1', '::1', 'fd00::1', '::ffff:10.0.0.1']) {
    is(certificate.checkIP(address), address)
  }

  // No name is empty, unspecified (::) or link-local, or contains a space or a wildcard.
  equal(
    names.filter((name) => /^(|::|fe80:.*)$|[ *]/.test(name)),
    [],
  )
})

test('certificates are valid for clients whose clock is wrong', async () => {
  const atDay = (days: number): string[] => ['-attime', `${Math.round(Date.now() / 1_000 + days * 86_400)}`]
  const days = [-2, -0.9, 89, 91, 36_500]
  const validDays = (cert: string): number[] => days.filter((day) => isValid(cert, ...atDay(day)))

  const expiring = await certifyClient(issuer, 'ann', publicKey, Date.now() + 86_400_000)

  // A node's certificate is valid from a day ago until 90 days from now. A client's is valid from the distant
  // past, and expires only if it was given an expiry.
  equal([validDays(nodeCert), validDays(clientCert), validDays(expiring)], [[-0.9, 89], days, [-2, -0.9]])
})

test.run()
