// A command never exits with 0 after a step has failed.

import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { fileURLToPath } from 'node:url'
import { DevGroup } from '@quorate/server'
import { openOperatorSocket, Tls } from '@quorate/server/internal'
import { certify } from '@quorate/test-support/self-signed-certificate'
import { temporaryFolder } from '@quorate/test-support/temporary-folder'
import { waitUntil } from '@quorate/test-support/wait-until'
import { suite } from 'uvu'
import { equal, is, match } from 'uvu/assert'
import { finish } from '../../services/quorate/src/program.test-support.ts'
import { service } from '../../services/quorate/src/serve.ts'

const test = suite('exit codes')
const folder = temporaryFolder('exit-codes')

const paths = certify(folder, 'node')
const valid = readFileSync(paths.cert, 'utf8')
const expired = `${execFileSync('openssl', ['x509', '-in', paths.cert, '-key', paths.key, '-days', '0'])}`
writeFileSync(paths.cert, expired)

const tls = new Tls(paths)
const nodes = await DevGroup.open(service, { log: null, limits: { deadlineMs: 60_000 }, tls })
const socket = await openOperatorSocket(nodes.node(1).app, join(folder, 'operator'))
const urlArgs = ['--url', `unix:${join(folder, 'operator')}`]
const cli = [
  process.execPath,
  ...process.execArgv,
  fileURLToPath(new URL('../../services/quorate/src/main.ts', import.meta.url)),
]

test.after(async () => {
  await socket[Symbol.asyncDispose]()
  await nodes.close()
})

test('a backup fails if its reader has closed the pipe', async () => {
  const child = spawn('env', [...cli, 'backup', '-', ...urlArgs])

  child.stdout.destroy()

  // 141 is 128 + SIGPIPE.
  equal(await once(child, 'close'), [141, null])
})

test('a command fails if its last write to a file is truncated', async () => {
  is((await finish('kv', 'put', 'long', 'x'.repeat(1_000_000), ...urlArgs)).code, 0)

  const script = `ulimit -f 1000; exec "$@" >${join(folder, 'value')}`
  const child = spawn('sh', ['-c', script, 'sh', ...cli, 'kv', 'get', 'long', ...urlArgs])
  const [problems, exit] = await Promise.all([text(child.stderr), once(child, 'close')])

  equal(exit, [1, null])
  match(problems, 'EFBIG')
})

/** Returns a single finding of `doctor`, because other checks fail on a host without Corosync. */
async function diagnose(check: string, ...options: string[]): Promise<string> {
  const { out } = await finish('doctor', '--json', '--storage', folder, ...options)
  const { result, message } = JSON.parse(out.join()).findings.find(
    (finding: { check: string }) => finding.check === check,
  )
  return `${result}: ${message}`
}

test('doctor fails if it cannot use the node that --url names', async () => {
  match(await diagnose('service', '--url', nodes.url(1)), /^failed: /)
})

test("status and doctor fail while any certificate in the nodes' chain is expired", async () => {
  const listsProblem = async (): Promise<boolean> =>
    /Node 1: .*--tls-cert/.test((await finish('status', ...urlArgs)).out.join())

  await waitUntil(listsProblem)
  is((await finish('status', ...urlArgs)).code, 1)
  match(await diagnose('problems', ...urlArgs), /^failed: /)

  writeFileSync(paths.cert, valid)
  tls.reload()
  await waitUntil(async () => (await finish('status', ...urlArgs)).code === 0)

  writeFileSync(paths.cert, valid + expired)
  tls.reload()
  await waitUntil(listsProblem)
  is((await finish('status', ...urlArgs)).code, 1)
})

test.run()
