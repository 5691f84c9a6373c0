import { test } from 'uvu'
import { equal, is } from 'uvu/assert'
import type { LeaveReason, Member, RingId, View } from './transport.ts'
import { ViewMerger } from './view-merger.ts'

const member = (nodeid: number, pid: number = nodeid * 10): Member => ({ nodeid, pid })
const ring = (seq: number, nodeid = 1): RingId => ({ nodeid, seq: BigInt(seq) })

/** Returns which of the changed members have joined, and which have left for this reason. */
function split(members: readonly Member[], changed: readonly Member[], reason: LeaveReason) {
  const isMember = ({ nodeid, pid }: Member) =>
    members.some((member) => member.nodeid === nodeid && member.pid === pid)
  const left = changed.filter((member) => !isMember(member)).map((member) => ({ ...member, reason }))
  return { joined: changed.filter(isMember), left }
}

/** Passes reports to one merger, whose own member runs on node 1. */
class Reports {
  readonly #merger = new ViewMerger(member(1))

  /** Reports that processes joined or left within the ring. */
  group(members: readonly Member[], ...changed: readonly Member[]): View | undefined {
    return this.#merger.groupChanged({ members, ...split(members, changed, 'left'), ringChanging: false })
  }

  /** Reports that whole nodes came or went. */
  nodes(members: readonly Member[], ...changed: readonly Member[]): View | undefined {
    return this.#merger.groupChanged({ members, ...split(members, changed, 'node-lost'), ringChanging: true })
  }

  ring(id: RingId, nodeids: readonly number[]): View | undefined {
    return this.#merger.ringChanged({ ring: id, nodeids })
  }

  quorum(quorate: boolean, id: RingId): ReturnType<ViewMerger['quorumReported']> {
    return this.#merger.quorumReported({ quorate, ring: id })
  }
}

/** Reports that our own member has joined the group, in ring 1. Nodes 1 and 2 have one member each. */
function joined(): Reports {
  const reports = new Reports()
  reports.group([member(2), member(1)], member(1))
  reports.ring(ring(1), [1, 2])
  return reports
}

test('the first view waits for the ring', () => {
  const reports = new Reports()

  is(reports.group([member(1)], member(1)), undefined)
  is(reports.group([member(2), member(1)], member(2)), undefined)
  equal(reports.ring(ring(1), [2, 1]), {
    type: 'view',
    members: [member(1), member(2)],
    left: [],
    ring: ring(1),
    nodeids: [1, 2],
    cause: 'membership',
    quorate: null,
  })
})

test('the first view waits for our own join, even if rings are reported earlier', () => {
  const reports = new Reports()

  is(reports.ring(ring(1), [1, 2]), undefined)
  is(reports.ring(ring(2), [1, 2]), undefined)
  is(reports.quorum(true, ring(2)), undefined)

  const first = reports.group([member(1)], member(1))
  equal(
    [first?.members, first?.ring, first?.cause, first?.quorate],
    [[member(1)], ring(2), 'membership', true],
  )
})

test('a ring that is reported again causes no view', () => {
  is(joined().ring(ring(1), [1, 2]), undefined)
})

test('a ring that is reported again with other nodes replaces the first report', () => {
  const reports = new Reports()
  reports.ring(ring(2), [1, 3])
  reports.ring(ring(2), [1, 2])

  const first = reports.group([member(1), member(2)], member(1))

  equal(
    [first?.nodeids, first?.members],
    [
      [1, 2],
      [member(1), member(2)],
    ],
  )
})

test('a member that was taken for a ghost appears if the nodes are corrected after the first view', () => {
  const reports = new Reports()
  reports.ring(ring(2), [1, 3])
  equal(reports.group([member(1), member(2)], member(1))?.members, [member(1)])

  equal(reports.ring(ring(2), [1, 2])?.members, [member(1), member(2)])
})

test('a membership change produces a view with the current ring', () => {
  equal(joined().group([member(1)], member(2)), {
    type: 'view',
    members: [member(1)],
    left: [{ ...member(2), reason: 'left' }],
    ring: ring(1),
    nodeids: [1, 2],
    cause: 'membership',
    quorate: null,
  })
})

test('a new ring of the same members causes a view, because messages may have been missed', () => {
  const view = joined().ring(ring(2), [1, 2])
  equal([view?.cause, view?.ring, view?.members], ['ring', ring(2), [member(1), member(2)]])
})

test('members are sorted by node id, then by process id, as numbers', () => {
  const members = [member(10, 5), member(9, 100), member(9, 20), member(2, 7)]

  const view = joined().nodes(members, member(10, 5))

  equal(view?.members, [member(2, 7), member(9, 20), member(9, 100), member(10, 5)])
})

test('the members of a view have only a node id and a process id, even if more was reported', () => {
  const reported = { ...member(1), reason: 'JOIN' }
  equal(joined().group([reported], reported)?.members, [member(1)])
})

// A ghost is a process that CPG still lists as a member, although its node is not in the ring.

test('a member whose node is not in the ring is a ghost and appears in no view', () => {
  const reports = joined()

  const lost = reports.ring(ring(2), [1])
  equal([lost?.members, lost?.left], [[member(1)], [{ ...member(2), reason: 'node-lost' }]])

  const view = reports.group([member(1), member(2), member(1, 11)], member(1, 11))
  equal(view?.members, [member(1), member(1, 11)])
})

test('the first view has no ghosts, even if the ring was known before our own join', () => {
  const reports = new Reports()

  reports.ring(ring(1), [1, 2])

  const first = reports.group([member(1), member(2), member(3)], member(1))
  equal(first?.members, [member(1), member(2)])
})

test('a ghost stays hidden when other processes of its node return', () => {
  const reports = joined()

  reports.ring(ring(2), [1])

  const view = reports.nodes([member(1), member(2), member(2, 21)], member(2, 21))
  equal(view?.members, [member(1), member(2, 21)])
})

test('a ghost becomes a member again when its node returns to the ring, although CPG does not report it as joined', () => {
  const reports = joined()

  reports.ring(ring(2), [1])

  equal(reports.ring(ring(3), [1, 2])?.members, [member(1), member(2)])
})

test('a ghost that is reported as joined is a member again', () => {
  const reports = joined()

  reports.ring(ring(2), [1])

  equal(reports.nodes([member(1), member(2)], member(2))?.members, [member(1), member(2)])
})

test('a member whose node is about to join the ring is not a ghost', () => {
  const members = [member(1), member(2), member(3)]
  equal(joined().nodes(members, member(3))?.members, members)
})

// Quorum reports

test('a quorum report for the current ring is delivered once', () => {
  const reports = joined()

  equal(reports.quorum(true, ring(1)), { type: 'quorum', ring: ring(1), quorate: true })
  is(reports.quorum(true, ring(1)), undefined)
  equal(reports.quorum(false, ring(1)), { type: 'quorum', ring: ring(1), quorate: false })
})

test('a quorum report for a later ring is delivered in the view of that ring', () => {
  const reports = joined()

  is(reports.quorum(true, ring(2)), undefined)
  is(reports.ring(ring(2), [1, 2])?.quorate, true)
  is(reports.quorum(true, ring(2)), undefined)
})

test('a quorum report counts only for the ring with the same node id and sequence number', () => {
  const reports = joined()
  for (const other of [ring(0), ring(2), ring(1, 2)]) {
    is(reports.quorum(true, other), undefined)
    is(reports.group([member(1)])?.quorate, null)
  }
})

test('a later view of the same ring repeats the quorum report', () => {
  const reports = joined()

  reports.quorum(true, ring(1))

  is(reports.group([member(1)], member(2))?.quorate, true)
})

test('while the ring changes, quorum is unknown', () => {
  const reports = joined()

  reports.quorum(true, ring(1))

  is(reports.nodes([member(1)], member(2))?.quorate, null)
  is(reports.quorum(false, ring(1)), undefined)
  is(reports.ring(ring(2), [1])?.quorate, null)
  equal(reports.quorum(true, ring(2)), { type: 'quorum', ring: ring(2), quorate: true })
})

test.run()
