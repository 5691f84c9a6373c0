// Access tokens and certificates.

import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { LockClient, type ServiceError } from '@quorate/client'
import { MemoryNetwork } from '@quorate/core'
import { openNode } from '@quorate/server'
import { Tls } from '@quorate/server/internal'
import { certify } from '@quorate/test-support/self-signed-certificate'
import { test } from 'uvu'
import { equal, is, match } from 'uvu/assert'
import { lockService } from '../server/service.ts'
import { timeouts } from './client-suite.test-support.ts'

test('a client sends its token only to a node whose certificate it trusts', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'lock-tls-'))
  const paths = certify(folder, 'node')
  const node = await openNode(lockService, {
    group: 'locks',
    transport: new MemoryNetwork({ nodes: [1] }).node(1),
    voters: [1],
    log: null,
    tls: new Tls(paths),
  })
  const urls = [await node.listen(0)]
  await node.replica.ready()
  await node.service.identities.addToken('ann', 'secret', { role: 'client' })
  const ca = readFileSync(paths.cert)

  const tryOpenSession = async (options: {
    readonly ca?: Buffer
    readonly token?: string
  }): Promise<ServiceError> => {
    await using client = new LockClient({ urls, ...timeouts, deadlineMs: 0, ...options })
    return await client.openSession().catch((error) => error)
  }

  equal(
    [(await tryOpenSession({ ca })).code, (await tryOpenSession({ ca, token: 'other' })).code],
    ['unauthorized', 'unauthorized'],
  )

  const untrusted = await tryOpenSession({ token: 'secret' })
  equal([untrusted.code, untrusted.outcome], ['unavailable', 'unapplied'])
  match(untrusted.message, 'self-signed certificate')

  await using client = new LockClient({ urls, ...timeouts, ca, token: 'secret' })
  const session = await client.openSession()
  match(session.id, /^ann:/)
  is((await client.forceRelease('x').catch((error) => error)).code, 'forbidden')

  await client.close()
  await node.close()
  rmSync(folder, { recursive: true })
})

test.run()
