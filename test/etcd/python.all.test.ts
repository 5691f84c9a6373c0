// Debian's python3-etcd3 (gRPC) and python3-etcd3gw (the gateway), with TLS and a token that is restricted to
// its prefixes.

import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { DevGroup } from '@quorate/server'
import { Tls } from '@quorate/server/internal'
import { storeService } from '@quorate/store'
import { suite } from 'uvu'
import { is } from 'uvu/assert'
import { findMissing } from '../support/peers.ts'
import { certify } from '../support/self-signed-certificate.ts'
import { temporaryFolder } from '../support/temporary-folder.ts'
import { hangLimitMs } from '../support/wait-until.ts'

const tests = suite('Python etcd clients')
const missing = findMissing('pythonEtcd3', 'pythonEtcd3gw')
if (missing !== null) console.log(`"Python etcd clients" is skipped. ${missing}`)
const test = missing === null ? tests : tests.skip

for (const library of ['etcd3', 'etcd3gw']) {
  test(`${library} uses keys, watches, leases and locks`, async () => {
    const files = certify(temporaryFolder('python'), 'node')
    const limits = { deadlineMs: hangLimitMs }
    await using group = await DevGroup.open(storeService, {
      insecure: false,
      log: null,
      limits,
      tls: new Tls(files),
    })

    await group.createToken('app', {
      role: 'client',
      prefixes: { keys: ['app/', '/locks/'] },
      token: 'secret',
    })

    const args = ['test/etcd/python-clients.py', library, new URL(group.url(1)).port, files.cert, 'secret']
    is((await promisify(execFile)('/usr/bin/python3', args, { timeout: hangLimitMs })).stdout, 'done\n')
  })
}

tests.run()
