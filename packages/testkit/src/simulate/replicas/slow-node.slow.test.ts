// One slow node stalls the others for less than 1 % of the time (docs/protocol/liveness.md).

import { test } from 'uvu'
import { equal, is, ok } from 'uvu/assert'
import { type SlowNodeOptions, SlowNodeRun } from './slow-node.test-support.ts'

const isThorough = process.env['QUORATE_TEST_ALL'] === '1'
const tenMinutesMs = 600_000

/** A slow disk causes its stalls at the start, so the shorter run of `npm test` is no easier. */
const diskRunMs = isThorough ? tenMinutesMs : 90_000
const delaysMs: SlowNodeOptions['delayMs'][] = [[1000, 5000]]
if (isThorough) delaysMs.push([600, 600])

/** Adds a test for each delay. By default, the disk is slow. */
function testSlow(
  name: string,
  options: Partial<SlowNodeOptions> & Pick<SlowNodeOptions, 'slow'>,
  scenario: (run: SlowNodeRun) => void,
): void {
  for (const delayMs of options.delayMs === undefined ? delaysMs : [options.delayMs]) {
    for (let seed = 1; seed <= (isThorough ? 3 : 1); seed++) {
      test(`${name} (node ${options.slow}, ${delayMs.join(' to ')} ms, seed ${seed})`, () =>
        scenario(new SlowNodeRun({ seed, part: 'disk', delayMs, ...options })))
    }
  }
}

function assertFewStalls(run: SlowNodeRun, forMs = diskRunMs): void {
  run.pass(forMs)
  ok(run.stalledMs < forMs / 100, `the others were stalled for ${run.stalledMs} of ${forMs} ms`)
}

for (const options of [{ slow: 1 }, { slow: 3 }, { slow: 4, standbys: 1 }, { slow: 4, learners: 1 }]) {
  testSlow('a node with a slow disk rejoins after a view change and a restart', options, (run) => {
    run.changeView()
    run.pass(30_000)
    ok(run.replica(options.slow).state.active)

    run.group.world.injectFault('crash', options.slow)
    assertFewStalls(run)
    ok(run.replica(options.slow).state.active)
  })
}

// Node 1 ranks first, so it is the coordinator.
for (const slow of [1, 3]) {
  testSlow('a rolling upgrade completes', { slow, upgrade: true }, (run) => {
    for (const nodeid of [1, 2, 3]) {
      run.pass(30_000)
      // While a healthy node restarts, the group needs the slow one.
      run.stalledMs = 0
      run.group.builds.upgradeNext([nodeid])
    }

    assertFewStalls(run)
    for (const { loop } of run.group.replicas.values()) is(loop.replicated.versions.machine, 2)
  })

  const limits = { uncommittedEntriesMax: 2, backlogEntriesMax: 6 }

  testSlow(
    'a backlog that keeps overflowing causes few stalls',
    { slow, limits, delayMs: [1000, 5000] },
    (run) => {
      assertFewStalls(run)
      ok(run.group.census.statistics.of('epoch left until the disk has caught up') >= 5)
    },
  )

  testSlow('a process that keeps pausing causes few stalls', { slow, part: 'process' }, (run) => {
    run.changeView()
    assertFewStalls(run, tenMinutesMs)
  })
}

for (const slow of [1, 3, 4]) {
  testSlow('node 4 replaces node 1 as a voter', { slow, standbys: 1 }, (run) => {
    run.changeVoters([2, 3, 4])
    assertFewStalls(run)
    for (const { state } of run.group.replicas.values()) {
      equal(state.voters, { nodeids: [2, 3, 4], policy: 'majority' })
    }
  })
}

for (const policy of ['majority', 'votequorum'] as const) {
  const options = { slow: 1, nodes: 2, policy, delayMs: [10_000, 10_000] } as const

  testSlow(
    `with ${policy}, a group commits even if it needs a disk that is slower than any timeout`,
    options,
    (run) => {
      run.changeView()
      run.pass(diskRunMs)

      const { active, sawCommit, epoch } = run.replica(2).state
      ok(active)
      equal(sawCommit, epoch.ballot)
    },
  )
}

test.run()
