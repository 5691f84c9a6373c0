import { test } from 'uvu'
import { equal } from 'uvu/assert'
import { listAdmissions } from './corosync-access.ts'

/** A stray is a user or group that Corosync admits, although its configuration does not list it. */
const listStrays = async (all: string, configured: string): Promise<string[]> =>
  (await listAdmissions({ all, configured })).filter(({ isStray }) => isStray).map(({ key }) => key)

const configuredLine = 'uidgid.config.uid.65534 (u8) = 1'
const admittedLine = 'uidgid.uid.65534 (u8) = 1'

test('a configured user is not a stray', async () => {
  equal(await listStrays(`${configuredLine}\n${admittedLine}`, configuredLine), [])
})

test('a client cannot hide an admission with a string that looks like a line of the configuration', async () => {
  // Corosync 3.1.7 prints this after `corosync-cmapctl -s uidgid.note str $'x\nuidgid.config…'`.
  equal(await listStrays(`uidgid.note (str) = x\n${configuredLine}\n${admittedLine}`, ''), [
    'uidgid.uid.65534',
  ])
})

test.run()
