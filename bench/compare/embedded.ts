// An application with a replica inside. Arguments: its data directory, and `driver` if it also makes the
// calls.

import { openReplica } from '@quorate/core'
import { cpgTransport } from '@quorate/cpg-transport'
import { openStorage } from '@quorate/storage'
import { measureCalls } from '../support/callers.ts'
import { loadedKey, loadedValue } from '../support/clients/loads.ts'
import { serveCommands } from '../support/line-program.ts'
import { driveBank } from './bank-load.ts'
import { machine } from './bank-machine.ts'

const [path = '', role] = process.argv.slice(2)
const storage = await openStorage({ path })
const replica = await openReplica({ machine, group: 'bank', transport: cpgTransport(), storage })
await replica.ready({ deadlineMs: 60_000 })

if (role === 'driver') {
  const balance = (account: string) => replica.read(({ balances }) => balances.get(account) ?? 0)
  const put = () => replica.submit.put({ key: loadedKey, value: loadedValue })
  const get = () => replica.read(({ values }) => values.get(loadedKey))
  const read = (callers = 1, milliseconds = 1000) => measureCalls(get, callers, milliseconds)
  await put()
  await serveCommands({
    ...driveBank(replica.submit, balance),
    read,
    readFollower: read,
    write: (callers = 1, milliseconds = 1000, perSecond = Number.POSITIVE_INFINITY) =>
      measureCalls(put, callers, milliseconds, perSecond),
  })
  process.exit()
}
