// A replica with the default options, whose reducer chooses a seat by something that differs on each node.

import { defineMachine, openReplica, QuorateError, type Replica } from '@quorate/core'
import { cpgTransport } from '@quorate/cpg-transport'
import { openStorage } from '@quorate/storage'
import { report, serve } from '../remote.ts'

let favoriteSeat = 0

const machine = defineMachine({
  name: 'box-office',
  version: 1,
  initial: () => ({ owners: new Map<number, string>() }),
  reducers: {
    sellAny: ({ owners }, owner: string) => void owners.set(favoriteSeat, owner),
    sell({ owners }, { seat, owner }: { seat: number; owner: string }, ctx) {
      if (owners.has(seat)) throw ctx.rejection('taken')
      owners.set(seat, owner)
    },
  },
})

let replica: Replica<typeof machine>

/** Returns the result of a call, or the code and the outcome of its error. */
function settle(call: Promise<unknown>): Promise<unknown> {
  return call.catch((error) => {
    if (!(error instanceof QuorateError)) throw error
    return [error.code, error.outcome]
  })
}

/** Opens the replica without waiting for its group. Each warning about the states is reported. */
async function join(path: string, seat: number): Promise<void> {
  favoriteSeat = seat
  const storage = await openStorage({ path })
  replica = await openReplica({ machine, group: 'box-office', transport: cpgTransport(), storage })

  replica.on('warning', (warning) => {
    if (warning.notice === 'states-differ') report(warning.nodeids)
  })
}

serve({
  join,
  async open(path: string, seat: number) {
    await join(path, seat)
    await replica.ready()
  },
  catchUp: () => replica.ready(),
  sellAny: (owner: string) => settle(replica.submit.sellAny(owner)),
  sell: (seat: number, owner: string) => settle(replica.submit.sell({ seat, owner })),
  read: () => settle(replica.read(({ owners }) => [...owners])),
  readStale: () => [...replica.state.owners],
  statesDiffer: () => replica.status.statesDiffer,
  divergences: () => replica.status.divergences,
  removeVoters: (remove: number[]) => replica.admin.changeVoters({ remove }),
  close: () => replica.close(),
})
