// `quorate backup` of a running group. test/storage/backup.slow.test.ts restores one on real daemons.

import { once } from 'node:events'
import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import type { RequestListener } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { openOperatorSocket } from '@quorate/server/internal'
import { createStandIn } from '@quorate/test-support/stand-in'
import { waitUntil } from '@quorate/test-support/wait-until'
import { suite } from 'uvu'
import { equal, is, match } from 'uvu/assert'
import { finish, openNodes, start, token } from '../program.test-support.ts'

const sigintExitCode = 130

const test = suite('quorate backup')
const nodes = await openNodes()
const folder = mkdtempSync(join(tmpdir(), 'quorate-backup-'))
const completeBackup = join(folder, 'whole')

/** Stays empty, because all backups into it fail. */
const emptyFolder = mkdtempSync(join(folder, 'empty-'))
const failedBackup = join(emptyFolder, 'file')

test.after(async () => {
  await nodes.close()
  rmSync(folder, { recursive: true })
})

/** Starts a web server that stands in for a node, or for a proxy in front of one. */
async function openProxy(respond: RequestListener) {
  const server = createStandIn((request, response) =>
    respond(request, response.setHeader('content-type', 'application/vnd.quorate.backup')),
  )
  await once(server.listen(0, '127.0.0.1'), 'listening')

  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
  return { url, [Symbol.dispose]: () => server.close().closeAllConnections() }
}

test('the first node that responds sends the backup, which only its owner can read', async () => {
  await finish('kv', 'put', 'greeting', 'hello', '--url', nodes.url(1))

  const urls = ['--url', 'http://127.0.0.1:1', '--url', nodes.url(2)]
  const { code, out, problems } = await finish('backup', completeBackup, ...urls, '--token', token, '--json')
  equal([code, problems], [0, []])

  const { size, mode } = statSync(completeBackup)
  const { digest, snapshot } = JSON.parse((await finish('inspect', completeBackup, '--json')).out.join())
  equal(JSON.parse(out.join()), { file: completeBackup, bytes: size, digest, index: snapshot.index })
  is(mode & 0o777, 0o600)
  match((await finish('replay', completeBackup)).out.join(), /key: 'greeting',\s+value: 'hello'/)
})

test('without a token, a backup is available only through the operator socket', async () => {
  const denied = await finish('backup', failedBackup, '--url', nodes.url(1))
  is(denied.code, 1)
  match(denied.problems.join(), /as root .* or use the access token of an operator/)
  equal(readdirSync(emptyFolder), [])

  const socket = join(folder, 'operator')
  await using _ = await openOperatorSocket(nodes.node(1).app, socket)
  is((await finish('backup', join(folder, 'by-socket'), '--url', `unix:${socket}`)).code, 0)
})

test('a truncated download leaves no file, even if HTTP reports a success', async () => {
  using proxy = await openProxy((_, response) => response.end(readFileSync(completeBackup).subarray(0, -1)))

  const { code, out, problems } = await finish('backup', failedBackup, '--url', proxy.url)

  equal([code, out, readdirSync(emptyFolder)], [1, [], []])
  match(problems.join(), /ends too early.* No file was left/)
})

test('a download shows progress and writes to a temporary file, which Ctrl-C removes', async () => {
  using proxy = await openProxy((_, response) => {
    const timer = setInterval(() => response.write(Buffer.alloc(2 ** 16)), 10)
    response.on('close', () => clearInterval(timer))
  })
  const shown: string[] = []
  const { code, problems, interrupt } = start(['backup', failedBackup, '--url', proxy.url], {
    progress: (message) => shown.push(message),
  })

  await waitUntil(() => shown.length > 0)
  match(shown.at(-1) ?? '', /^\d+ MiB written$/)
  match(readdirSync(emptyFolder).join(), /^\.file\.[\w-]+\.unfinished$/)

  interrupt()
  equal([await code, problems, shown.at(-1), readdirSync(emptyFolder)], [sigintExitCode, [], '', []])
})

test('`-` streams a backup, and fails if it is incomplete', async () => {
  const piped = start(['backup', '-', '--url', nodes.url(1), '--token', token])
  equal([await piped.code, piped.problems], [0, []])

  const file = join(folder, 'piped')
  writeFileSync(file, piped.bytes())
  match((await finish('replay', file)).out.join(), 'greeting')

  using proxy = await openProxy((_, response) => response.end(piped.bytes().subarray(0, -1)))
  is((await finish('backup', '-', '--url', proxy.url)).code, 1)
})

test.run()
