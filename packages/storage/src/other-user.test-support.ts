// Test program: becomes another user, opens the storage at the given path, and prints the result.

import { becomeNobody } from '@quorate/test-support/switch-user'
import { openStorage } from './open-storage.ts'

becomeNobody()
const result = await openStorage({ path: process.argv[2] as string }).then(
  () => 'open',
  ({ code, message }) => `${code}: ${message}`,
)
process.stdout.write(result)
