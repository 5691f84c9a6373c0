// Child process: switches to another user, opens the given data directory, and prints the result.

import { becomeNobody } from '@quorate/test-support/switch-user'
import { openStorage } from './open-storage.ts'

becomeNobody()
const result = await openStorage({ path: process.argv[2] as string }).then(
  () => 'open',
  ({ code, message }) => `${code}: ${message}`,
)
process.stdout.write(result)
