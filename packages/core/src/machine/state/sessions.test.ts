import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { Departed, Process } from '../../model/identity.ts'
import { choiceFrom } from '../../seeded-random.test-support.ts'
import { defaultMachineLimits } from '../define/limits.ts'
import { Ledger } from '../ledger.test-support.ts'
import { commands, process, type ViewParts, view } from '../machine.test-support.ts'
import { diffMembership, type GroupMember, Session, SessionTable } from './sessions.ts'

function newSession(): Session {
  return new Session(process(1), 1)
}

const openCommandsMax = 1000

// A command is open until the submitting process receives the result. `lowest` is the lowest open number.

test('a session applies commands in the order of their numbers, without a gap', () => {
  const session = newSession()

  assert.equal(session.dueRange({ first: 1, count: 3, lowest: 1 }, openCommandsMax), { from: 1, to: 4 })

  session.add(['a', 'b', 'c'])
  assert.equal(session.dueRange({ first: 2, count: 4, lowest: 1 }, openCommandsMax), { from: 4, to: 6 })
  assert.equal(session.dueRange({ first: 1, count: 3, lowest: 1 }, openCommandsMax), { from: 4, to: 4 })
  assert.equal(session.dueRange({ first: 5, count: 3, lowest: 1 }, openCommandsMax), { from: 4, to: 4 })
})

test('a session does not wait for commands below the lowest open number', () => {
  const session = newSession()
  assert.equal(session.dueRange({ first: 7, count: 2, lowest: 7 }, openCommandsMax), { from: 7, to: 9 })
  assert.equal(session.dueRange({ first: 7, count: 2, lowest: 6 }, openCommandsMax), { from: 6, to: 6 })
})

test('a session does not apply more open commands than the limit allows', () => {
  assert.equal(newSession().dueRange({ first: 1, count: 20, lowest: 1 }, 10), { from: 1, to: 11 })
})

test('a session keeps responses until they are confirmed, and an old message confirms nothing', () => {
  const session = newSession()

  session.add(['a', 'b', 'c'])
  session.confirm(3)
  session.confirm(2)
  assert.equal(
    [1, 2, 3, 4].map((number) => session.statusOf(number)),
    ['ignored', 'ignored', 'completed', 'passed-over'],
  )
  assert.is(session.responseTo(3), 'c')

  session.confirm(9)
  assert.is(session.next, 9)
  assert.equal(session.responses, [])
})

/** A naive session, which decides about one command at a time (R10.5). */
class NaiveSession {
  lowest = 1
  readonly applied = new Set<number>()

  propose(first: number, count: number, lowest: number): number[] {
    this.lowest = Math.max(this.lowest, lowest)

    const ran: number[] = []
    for (let number = first; number < first + count; number++) {
      const isRepeat = this.applied.has(number) || number < this.lowest
      if (!isRepeat && this.#allLowerAreApplied(number)) {
        this.applied.add(number)
        ran.push(number)
      }
    }

    return ran
  }

  #allLowerAreApplied(number: number): boolean {
    for (let lower = this.lowest; lower < number; lower++) if (!this.applied.has(lower)) return false
    return true
  }
}

test('a session and a naive model apply the same commands for random proposals', () => {
  const choose = choiceFrom(11)
  for (let run = 0; run < 2000; run++) {
    const session = newSession()
    const naive = new NaiveSession()

    for (let step = 0; step < 12; step++) {
      const first = 1 + choose(20)
      const count = 1 + choose(6)
      const lowest = 1 + choose(8)
      const { from, to } = session.dueRange({ first, count, lowest }, openCommandsMax)

      session.confirm(lowest)
      session.add(Array.from({ length: to - from }, (_, offset) => from + offset))

      assert.equal(
        naive.propose(first, count, lowest),
        Array.from({ length: to - from }, (_, offset) => from + offset),
      )
      for (let number = session.lowest; number < session.next; number++) {
        assert.is(session.responseTo(number), number)
      }
    }
  }
})

// The session table. Sessions are listed as 'INCARNATION since INDEX', with the index of the entry that
// opened them.

const one = process(1)
const two = process(2)
const three = process(3)
const limits = { ...defaultMachineLimits, sessionTimeoutMs: 100 }

interface TableFixture {
  readonly table: SessionTable
  applyView(index: number, parts: ViewParts): void
  sessions(): string[]
}

function newTable(sessionsMax = 10): TableFixture {
  const table = new SessionTable()
  return {
    table,
    applyView: (index, parts) =>
      table.applyView(index, view(parts), parts.timeMs ?? 0, { ...limits, sessionsMax }),
    sessions: () => table.all().map(({ process, index }) => `${process.incarnation} since ${index}`),
  }
}

test('a session opens for each participant that has none', () => {
  const { applyView, sessions } = newTable()

  applyView(1, { participants: [one, two] })
  applyView(5, { participants: [one, three], bystanders: [two] })

  assert.equal(sessions(), ['1 since 1', '2 since 1', '3 since 5'])
})

test('a session closes when the view contains its node, but not its process', () => {
  const { applyView, sessions } = newTable()

  applyView(1, { participants: [one, two] })
  applyView(2, { participants: [one], bystanders: [process(2, 9)] })

  assert.equal(sessions(), ['1 since 1'])
})

test('a session closes when its process has another incarnation, but not when the incarnation is unknown', () => {
  const { applyView, sessions, table } = newTable()

  applyView(1, { participants: [one, two] })
  const withoutTwo = view({ participants: [one] })
  const unknown = { nodeid: two.nodeid, pid: two.pid, incarnation: 0 as const }
  table.applyView(2, { ...withoutTwo, members: [...withoutTwo.members, unknown] }, 0, limits)
  assert.equal(sessions(), ['1 since 1', '2 since 1'])

  applyView(3, { participants: [one, { ...two, incarnation: three.incarnation }] })
  assert.equal(sessions(), ['1 since 1', '3 since 3'])
})

test('a session survives an absence up to the session timeout', () => {
  const { applyView, sessions } = newTable()

  applyView(1, { participants: [one, two], timeMs: 0 })
  applyView(2, { participants: [one], timeMs: 50 })
  applyView(3, { participants: [one, two], timeMs: 150 })
  applyView(4, { participants: [one], timeMs: 1000 })
  applyView(5, { participants: [one], timeMs: 1100 })

  assert.equal(sessions(), ['1 since 1', '2 since 1'])
})

test('a session expires after an absence longer than the timeout, and a new one opens in the same entry', () => {
  const { applyView, sessions } = newTable()

  applyView(1, { participants: [one, two], timeMs: 0 })
  applyView(2, { participants: [one], timeMs: 50 })
  applyView(3, { participants: [one, two], timeMs: 151 })

  assert.equal(sessions(), ['1 since 1', '2 since 3'])
})

test('beyond the limit, the processes that have been absent longest lose their sessions', () => {
  const { applyView, sessions } = newTable(2)

  applyView(1, { participants: [one, two], timeMs: 0 })
  applyView(2, { participants: [two], timeMs: 1 })
  applyView(3, { participants: [three], timeMs: 2 })

  assert.equal(sessions(), ['2 since 1', '3 since 3'])
})

// Membership changes

const learner = process(3, 3, 'learner')

test("a member's role follows the voter set, even if the member does not participate", () => {
  const members = [one, process(2, 2, 'standby'), learner]
  const voters = { nodeids: [2, 3], policy: 'majority' } as const
  const after = { ...view({ participants: members.slice(1), bystanders: [one] }), voters }

  const roles = diffMembership(members.map(member), after).members.map(({ role }) => role)

  assert.equal(roles, ['standby', 'voter', 'learner'])
})

function member({ nodeid, pid, incarnation, role }: GroupMember): GroupMember {
  return { nodeid, pid, incarnation, role }
}

const before = [one, two].map(member)

test('new participants are reported as joined, and missing members as left, sorted by node', () => {
  const change = diffMembership(before, view({ participants: [learner, process(2, 7), one] }))
  assert.equal(change, {
    joined: [process(2, 7), learner].map(member),
    left: [{ ...member(two), reason: 'process-died' }],
    members: [one, process(2, 7), learner].map(member),
  })
})

test('a member that misses a round stays, and a process that never took part is not a member', () => {
  const change = diffMembership(before, view({ participants: [one], bystanders: [two, learner] }))
  assert.equal(change, { joined: [], left: [], members: before })
})

test('a process that has restarted since the last view is reported as left and as joined', () => {
  const restarted = { ...two, incarnation: learner.incarnation }
  const change = diffMembership(before, view({ participants: [one, restarted] }))

  const left = [{ ...member(two), reason: 'process-died' }]
  assert.equal([change.left, change.joined], [left, [member(restarted)]])
})

test('a member leaves with the reason in the VIEW entry, or with node-lost if the entry has none', () => {
  const reasonWith = (left: readonly Departed<Process>[]) =>
    diffMembership(before, view({ participants: [one], left })).left.map(({ reason }) => reason)

  assert.equal(reasonWith([{ ...two, reason: 'left' }]), ['left'])
  assert.equal(reasonWith([{ ...two, incarnation: learner.incarnation, reason: 'left' }]), ['node-lost'])
  assert.equal(reasonWith([]), ['node-lost'])
})

// Sessions in a replicated state

test('a repeated command is applied once and gets its original response again', () => {
  const ledger = new Ledger()
  const body = commands([
    ['add', 5],
    ['spoil', { code: 'no', by: 1 }],
  ])
  const first = ledger.apply(body).outcomes

  ledger.submit(['add', 100])

  assert.equal(ledger.apply(body).outcomes, first)
  assert.is(ledger.total, 5)
})

test('commands after a gap are passed over, and commands below the lowest open number are ignored', () => {
  const ledger = new Ledger()

  const gap = ledger.apply(commands([['add', 1]], { first: 2 })).outcomes
  assert.equal(gap, [{ type: 'passed-over', number: 2 }])

  ledger.apply(
    commands([
      ['add', 1],
      ['add', 1],
    ]),
  )

  const below = ledger.apply(
    commands(
      [
        ['add', 1],
        ['add', 1],
        ['add', 1],
      ],
      { lowest: 2 },
    ),
  ).outcomes

  assert.equal(
    below.map(({ type }) => type),
    ['ignored', 'result', 'result'],
  )
  assert.is(ledger.total, 3)
})

test('commands of an unknown session are never applied', () => {
  const ledger = new Ledger()

  for (const parts of [{ session: 7 }, { origin: 9 }]) ledger.apply(commands([['add', 1]], parts))

  assert.equal(ledger.apply(commands([['add', 1]], { session: 7 })).outcomes, [
    { type: 'expired', number: 1 },
  ])
  assert.is(ledger.total, 0)
})

test('a replica gets only the outcomes of its own commands', () => {
  const ledger = new Ledger()
  assert.equal(ledger.apply(commands([['add', 1]], { origin: 2 })).outcomes, [])
  assert.is(ledger.total, 1)
})

test('a caller that changes its result does not change the replicated state', () => {
  const ledger = new Ledger()
  const input = { bytes: new Uint8Array([1]) }

  const [outcome] = ledger.apply(commands([['echo', input]])).outcomes
  assert.ok(outcome?.type === 'result')

  const result = outcome.result as typeof input
  assert.equal(result, input)

  const digest = ledger.replicated.digest()
  result.bytes[0] = 9
  assert.is(ledger.replicated.digest(), digest)
})

test.run()
