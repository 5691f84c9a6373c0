import { test } from 'uvu'
import { equal } from 'uvu/assert'
import { listAdmissions } from './corosync-access.ts'

const listStrays = async (all: string, configured: string): Promise<string[]> =>
  (await listAdmissions({ all, configured })).filter(({ isStray }) => isStray).map(({ key }) => key)

const configured = 'uidgid.config.uid.65534 (u8) = 1'
const admitted = 'uidgid.uid.65534 (u8) = 1'

test('a configured user is not a stray', async () => {
  equal(await listStrays(`${configured}\n${admitted}`, configured), [])
})

test('a client cannot hide an admission with a string that looks like a line of the configuration', async () => {
  // Corosync 3.1.7 prints this after `corosync-cmapctl -s uidgid.note str $'x\nuidgid.config…'`.
  equal(await listStrays(`uidgid.note (str) = x\n${configured}\n${admitted}`, ''), ['uidgid.uid.65534'])
})

test.run()
