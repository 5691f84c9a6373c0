// Tests GET /backup on a service that has no backup-specific code.

import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { get, type IncomingMessage } from 'node:http'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setImmediate as turn } from 'node:timers/promises'
import { downloadBackup } from '@quorate/client'
import { defineMachine, type StateOf } from '@quorate/core'
import { stateAtEnd } from '@quorate/core/internal/tools'
import { openBackup, writeBackup } from '@quorate/storage'
import { waitUntil } from '@quorate/test-support/wait-until'
import { suite } from 'uvu'
import { equal, is, ok } from 'uvu/assert'
import { patientLimits } from '../counter.test-support.ts'
import { DevGroup } from '../node/dev-group.ts'
import { defineService } from '../service/define-service.ts'
import { backupsMax } from './backup.ts'

const test = suite('GET /backup')
const folder = mkdtempSync(join(tmpdir(), 'quorate-backup-'))

/** Makes the state much larger than the socket buffers. */
const pageCount = 1_000
const page = 'x'.repeat(64 * 1024)

const machine = defineMachine({
  name: 'book',
  version: 1,
  initial: () => ({ pages: [] as string[], edition: 0 }),
  reducers: {
    fill(state) {
      state.pages = Array.from({ length: pageCount }, () => page)
    },
    revise: (state) => ++state.edition,
  },
})

const group = await DevGroup.open(defineService({ machine }), { log: null, limits: patientLimits })
await group.createToken('ann', { role: 'operator', token: 'ann' })
await group.createToken('bob', { role: 'client', token: 'bob' })
await group.node(1).replica.submit.fill()

test.after(async () => {
  await group.close()
  rmSync(folder, { recursive: true })
})

const download = (nodeid: number, token?: string) =>
  downloadBackup({ urls: [group.url(nodeid)], token, responseTimeoutMs: 60_000, silenceMs: 60_000 })

/** Requests a backup without reading the response body. */
async function startBackup(nodeid: number): Promise<IncomingMessage> {
  const request = get(`${group.url(nodeid)}/backup`, { headers: { authorization: 'Bearer ann' } })
  return (await once(request, 'response'))[0]
}

async function readEdition(name: string, blocks: AsyncIterable<Uint8Array>): Promise<number> {
  const { stored, close } = await openBackup((await writeBackup(join(folder, name), blocks)).file)
  const { pages, edition } = (await stateAtEnd(machine, stored)).state as StateOf<typeof machine>
  await close()

  is(pages.length, pageCount)
  return edition
}

test('only an operator whose identity is proven gets a backup', async () => {
  const tryDownload = (token?: string) =>
    download(1, token)
      .next()
      .catch(({ code }) => code)

  equal(await Promise.all([undefined, 'guessed', 'bob'].map(tryDownload)), [
    'identity-needed',
    'identity-needed',
    'forbidden',
  ])
})

test('a paused reader delays no command, fills no buffer, and gets the state as of its request', async () => {
  const { app, replica } = group.node(2)
  const before = await group.node(1).replica.submit.revise()
  const [[, response], paused] = await Promise.all([once(app.server, 'request'), startBackup(2)])

  // Encoding the whole state would take one turn of the event loop for every two pages.
  for (let count = 0; count < pageCount; count++) await turn()
  await replica.submit.revise()

  ok(response.writableLength < 4 * 2 ** 20, `${response.writableLength} bytes are buffered`)
  is(await readEdition('paused', paused), before)
})

test('a partitioned node sends no backup until it has caught up', async () => {
  group.network.partition([[1, 2], [3]])
  const { replica } = group.node(1)

  // Wait until nodes 1 and 2 have formed a majority without node 3.
  await waitUntil(() => !(!replica.status.primary || replica.status.members.length > 2))
  const confirmed = await replica.submit.revise()

  const edition = readEdition('cut-off', download(3, 'ann'))
  await once(group.node(3).app.server, 'request')
  await turn()
  group.network.heal()

  is(await edition, confirmed)
})

test('concurrent backups are limited per operator, and an abandoned backup frees its slot', async () => {
  const open = await Promise.all(Array.from({ length: backupsMax }, () => startBackup(1)))

  is((await startBackup(1)).resume().statusCode, 429)

  for (const response of open) response.destroy()

  // Retry until the node has noticed the closed connections.
  for (let status = 429; status !== 200;) status = (await startBackup(1)).destroy().statusCode ?? 0
})

test('a download fails if its node dies', async () => {
  const blocks = download(3, 'ann')

  await blocks.next()
  await group.crash(3)

  is((await writeBackup(join(folder, 'interrupted'), blocks).catch((error) => error)).code, 'interrupted')
})

test.run()
