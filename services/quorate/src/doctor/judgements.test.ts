// Cases that test/operations/doctor.long.test.ts does not cover with real daemons.

import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { root } from '@quorate/test-support/workspace'
import { test } from 'uvu'
import { equal, is, match } from 'uvu/assert'
import { checkGroupClock } from './clocks.ts'
import { checkLinkStats, checkVersion, corosyncVersionMin } from './corosync.ts'
import { checkShmUsage } from './file-systems.ts'
import { checkVotes } from './group.ts'

test('a Corosync version before 3.1.6 fails the check, and an unknown version is a warning', () => {
  const check = (version: string): string =>
    checkVersion(`Corosync Cluster Engine, version '${version}'`).result

  for (const version of ['2.4.6', '3.0.10', '3.1.5', '3.1.5.12-abcd']) is(check(version), 'failed', version)
  for (const version of ['3.1.6', '3.1.6-dirty', '3.1.10', '3.2.0', '10.0.0']) {
    is(check(version), 'ok', version)
  }
  is(check('UNKNOWN'), 'warning')
})

test('a voter to which Corosync gives no vote is a warning', () => {
  const nodes = [1, 1, 0].map((votes, index) => ({ nodeid: index + 1, votes }))

  match(checkVotes([1, 2, 3], nodes)?.hint ?? '', 'quorate members remove 3')
  is(checkVotes([1, 2], nodes), null)
})

test('little room in /dev/shm fails the check only while no node is ready here', () => {
  const stats = { bavail: 1000, blocks: 16_000, bsize: 4096 }

  is(checkShmUsage(stats, [], { isNodeReady: false }).result, 'failed')
  is(checkShmUsage(stats, [], { isNodeReady: true }).result, 'warning')
})

test('the Debian package requires the same Corosync version as doctor', () => {
  const control = readFileSync(join(root, 'debian/control'), 'utf8')
  is(/^Depends: corosync \(>= (.*)\),$/m.exec(control)?.[1], corosyncVersionMin)
})

test('the link check fails if the second link is down, even though the first one works', () => {
  const line = (node: number, link: number, connected: number): string =>
    `stats.knet.node${node}.link${link}.connected (u8) = ${connected}\nstats.knet.node${node}.link${link}.enabled (u8) = 1\n`

  // As seen from node 1, node 2 is connected on link 0 but not on link 1.
  const { result, message } = checkLinkStats(`${line(1, 0, 1)}${line(2, 0, 1)}${line(2, 1, 0)}`, 1)

  equal([result, message], ['failed', 'Not connected: link 1 to node 2'])
})

test('links that Corosync does not report do not count as connected', () => {
  is(checkLinkStats('', 1).result, 'skipped')
})

test("the clock check compares against a node's clock, taking the group's view of that clock into account", () => {
  // Node 1 reports the time 100,000 between two readings of this host's clock. The group considers the clock
  // of `wrongNode` to be wrong.
  const check = (requestedMs: number, respondedMs: number, wrongNode: number, quorum = true): string => {
    const problems = [{ code: 'wrong-clock', message: '', hint: '', node: wrongNode, isCritical: false }]
    return checkGroupClock({ node: 1, quorum, timeMs: 100_000, problems }, requestedMs, respondedMs).result
  }

  is(check(0, 200_000, 2), 'ok', 'a slow answer')
  is(check(0, 10, 2), 'failed', 'this host is behind')
  is(check(100_000, 100_010, 1), 'failed', 'this host shares the wrong clock of the node')
  is(check(0, 10, 1), 'skipped', 'either clock may be wrong')
  is(check(100_000, 100_010, 2, false), 'skipped', 'no majority')
})

test("the clock check fails while the voters disagree, even if the clock matches the group's time", () => {
  const problems = [{ code: 'clocks-disagree', message: '', hint: '', node: 2, isCritical: false }]
  is(checkGroupClock({ node: 1, quorum: true, timeMs: 5, problems }, 0, 10).result, 'failed')
})

test.run()
