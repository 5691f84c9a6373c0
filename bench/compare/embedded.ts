// An application that embeds a replica, so that its calls need no client or server. On one node it runs as
// the driver, which also generates the load. On the other nodes it only replicates.
//
// Usage: embedded.ts DATA_DIRECTORY [driver]

import { openReplica } from '@quorate/core'
import { cpgTransport } from '@quorate/cpg-transport'
import { openStorage } from '@quorate/storage'
import { measureCalls } from '../support/callers.ts'
import { hotKey, smallValue } from '../support/clients/loads.ts'
import { serveCommands } from '../support/line-program.ts'
import { createBankCommands } from './bank-load.ts'
import { machine } from './bank-machine.ts'

const [path = '', role] = process.argv.slice(2)

const storage = await openStorage({ path })
const replica = await openReplica({ machine, group: 'bank', transport: cpgTransport(), storage })
await replica.ready({ deadlineMs: 60_000 })

const readBalance = (account: string) => replica.read(({ balances }) => balances.get(account) ?? 0)
const putHotKey = () => replica.submit.put({ key: hotKey, value: smallValue })
const getHotKey = () => replica.read(({ values }) => values.get(hotKey))
const measureReads = (callers = 1, durationMs = 1000) => measureCalls(getHotKey, callers, durationMs)

if (role === 'driver') {
  // Give the reads something to find.
  await putHotKey()

  await serveCommands({
    ...createBankCommands(replica.submit, readBalance),
    read: measureReads,
    readFollower: measureReads,
    write: (callers = 1, durationMs = 1000, perSecond = Number.POSITIVE_INFINITY) =>
      measureCalls(putHotKey, callers, durationMs, perSecond),
  })
  process.exit()
}
