// Tests what a `ViewMerger` makes of the reports of our model of Corosync.

import { test } from 'uvu'
import { equal } from 'uvu/assert'
import { assertNoticed } from '../../seeded-faults/assert-noticed.ts'
import { importFaulty } from '../../seeded-faults/faulty-copy.ts'
import type { View } from '../ports/transport.ts'
import { ViewMerger } from '../ports/view-merger.ts'
import { Daemon, type ModelDriver } from './daemon.ts'
import { formRing } from './ring.ts'

const driver: ModelDriver = {
  isQuorate: () => true,
  mergeLoss: () => 0,
  losesInRecovery: () => false,
  keepsGhosts: () => false,
  count() {},
}

/** Asks a daemon to join the group, and returns the list to which the process's views will be added. */
function join(daemon: Daemon, Merger: typeof ViewMerger): View[] {
  const self = { nodeid: daemon.nodeid, pid: 10 }
  const merger = new Merger(self)
  const views: View[] = []
  const record = (view: View | undefined): void => {
    if (view !== undefined) views.push(view)
  }

  daemon.connect({
    self,
    group: 'test',
    message() {},
    quorumReported() {},
    groupChanged: (change) => record(merger.groupChanged(change)),
    ringChanged: (change) => record(merger.ringChanged(change)),
  })
  return views
}

function joinWhileRingForms(Merger: typeof ViewMerger): void {
  const first = new Daemon(1, driver)
  const second = new Daemon(2, driver)
  join(second, Merger)
  second.order()

  const views = join(first, Merger)
  formRing([first, second])
  first.sync()
  first.order()

  const seen = views.map(({ nodeids, members }) => ({
    nodeids,
    members: members.map(({ nodeid }) => nodeid),
  }))
  equal(seen, [{ nodeids: [1, 2], members: [1, 2] }])
}

test('a process that joins while a ring forms sees the nodes and members of the new ring (F7)', () => {
  joinWhileRingForms(ViewMerger)
})

test("… which fails with the seeded fault 'first-nodes-of-ring'", async () => {
  const faulty = await importFaulty('first-nodes-of-ring', 'ports/view-merger.ts')

  await assertNoticed('first-nodes-of-ring', () => joinWhileRingForms(faulty.ViewMerger))
})

test.run()
