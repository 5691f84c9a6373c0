// Plays the clients of all services against their nodes. For many seeds:
//
//   npm run simulate:services -- --seeds 1000

import { simulateService } from '@quorate/testkit'
import { createBoardWorkload } from './board-callers.ts'
import { createJobWorkload } from './job-callers.ts'
import { createLedgerWorkload } from './ledger-callers.ts'
import { createLockWorkload } from './lock-callers.ts'
import { createBuilds } from './service.ts'
import { createStoreWorkload } from './store-callers.ts'

export default function play({ seed }: { readonly seed: number }) {
  const ledger = createLedgerWorkload()
  const board = createBoardWorkload()
  // Most runs have one workload, which keeps them short. The faults then hit each of its callers more often.
  const all = [ledger, createStoreWorkload(), createLockWorkload(), createJobWorkload(), board]
  const workloads =
    seed % 9 === 0 ? all : all.filter((_, place) => place === Math.floor(seed / 2) % all.length)
  const { service } = createBuilds(ledger.task)
  return simulateService(service, {
    seed,
    // `addAndGive` has this bug on purpose.
    expectedErrors: [/a second command, 'give'/],
    // With a short history, slow readers must start over.
    ...(workloads[0] === board && seed % 3 > 0 && { node: { history: { entriesMax: 32 } } }),
    onStart: ({ replica }) => workloads.includes(board) && board.follow(replica),
    callers: Object.assign({}, ...workloads.map(({ callers }) => callers)),
    // A few seeds may call `open` only in the older version, which forbids it.
    neverSucceeds: ['ledger/refuse', 'ledger/addAndGive', 'ledger/open'],
    invariant: (state) =>
      state.ledger.isBreached && 'A client has submitted a command that only operators may',
    async check(_, run) {
      const { cluster } = run
      await cluster.callNode(1, ({ service }) =>
        service.identities.addToken('checker', 'checker', { role: 'operator' }),
      )
      for (const each of workloads) await each.check(run, { urls: cluster.urls(), token: 'checker' })
    },
  })
}
