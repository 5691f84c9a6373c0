// The recorder is needed only once for each release, and would otherwise break unnoticed in between.

import { execFile } from 'node:child_process'
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { temporaryFolder } from '@quorate/test-support/temporary-folder'
import { root } from '@quorate/test-support/workspace'
import { test } from 'uvu'
import { equal, ok } from 'uvu/assert'

const recorder = fileURLToPath(new URL('record.ts', import.meta.url))

test('the recorder covers every command and table of this version', async () => {
  const folder = join(temporaryFolder('golden'), 'trial')

  await promisify(execFile)(process.execPath, [...process.execArgv, recorder, folder])

  const files = ['SHA256SUMS', 'backup', 'exchange.jsonl', 'replica', 'states.json', 'storages.tar.gz']
  equal(readdirSync(folder).sort(), files)
  ok(!readFileSync(join(folder, 'backup')).includes(root), 'The backup contains a path of this host')
})

test.run()
