import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { temporaryFolder } from '@quorate/test-support/temporary-folder'
import { test } from 'uvu'
import { is, match } from 'uvu/assert'
import { admitServiceUser } from './attach.ts'

const plainUnit = { ProtectSystem: 'no', Group: '' }
const sandboxedUnit = { ProtectSystem: 'strict', Group: 'quorate-corosync' }

const stopped = { ActiveState: 'inactive', MainPID: 0 }

/** This process stands in for a Corosync that runs without a sandbox. */
const running = { ActiveState: 'active', MainPID: process.pid }

const originalPath = process.env['PATH']
test.after.each(() => {
  process.env['PATH'] = originalPath
})

/** Makes `systemctl` show these properties of Corosync's unit. Returns a path for the access file. */
function createHost(unit: object): string {
  const folder = temporaryFolder('attach')
  const lines = Object.entries({ LoadState: 'loaded', ...unit }).map(([key, value]) => `echo ${key}=${value}`)
  writeFileSync(join(folder, 'systemctl'), `#!/bin/sh\n${lines.join('\n')}\n`, { mode: 0o755 })

  process.env['PATH'] = folder
  return join(folder, 'quorate')
}

const readFailure = (path: string): Promise<string> =>
  admitServiceUser({}, path).then(
    () => 'admitted',
    (error: Error) => error.message,
  )

const unsafeUnits = {
  'runs without a sandbox': { ...plainUnit, ...running },
  'will start without a sandbox': { ...plainUnit, ...stopped },
  'has not restarted since its sandbox was installed': { ...sandboxedUnit, ...running },
  "keeps root's group": { ...sandboxedUnit, Group: 'root', ...stopped },
  'has no unit': { LoadState: 'not-found' },
}

for (const [name, unit] of Object.entries(unsafeUnits)) {
  test(`the user is not admitted to a Corosync that ${name}`, async () => {
    const path = createHost(unit)

    match(await readFailure(path), /quorate could become root.*cluster attach --allow-root-access/)
    is(existsSync(path), false)
  })
}

test('the user is admitted to a Corosync that will start in its sandbox', async () => {
  const path = createHost({ ...sandboxedUnit, ...stopped })

  await admitServiceUser({}, path)

  match(readFileSync(path, 'utf8'), /^uidgid {\n {2}uid: quorate\n/m)
})

test('--allow-root-access admits the user with a warning, and is needed only once', async () => {
  const path = createHost({ ...plainUnit, ...stopped })

  match(`${await admitServiceUser({ allowRootAccess: true }, path)}`, /can become root/)
  is(await admitServiceUser({}, path), null)
  match(readFileSync(path, 'utf8'), 'uid: quorate')
})

test('a file in which the operator has disabled the admission does not count as consent', async () => {
  const path = createHost({ ...plainUnit, ...stopped })
  writeFileSync(path, '# uidgid {\n#  uid: quorate\n# }\n')

  match(await readFailure(path), /could become root/)
})

test.run()
