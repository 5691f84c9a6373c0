// The names of a version, and the trial that precedes a higher version (R5.42, R5.43, R5.49).

import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { unmigratable } from '../actor.test-support.ts'
import { count, Ensemble, type Protocol, runs } from '../ensemble.test-support.ts'
import { testRule } from '../test-rule.test-support.ts'

const test = suite('upgrade')
const all = [1, 2, 3]
const mapActors = <T>(ensemble: Ensemble, select: (actor: ReturnType<Ensemble['actor']>) => T): T[] =>
  all.map((id) => select(ensemble.actor(id)))

// `versions` and `trials` return one number per node: its machine version, and how many trials it has run.
const versions = (ensemble: Ensemble) => mapActors(ensemble, ({ machine }) => machine.versions.machine)
const trials = (ensemble: Ensemble) => mapActors(ensemble, (actor) => actor.trials)
const installs = (ensemble: Ensemble) => ensemble.takeTranscript().filter((line) => line.includes('install'))

/** Nodes 1 and 2 run versions 1 and 2. Node 3 runs only version 1. */
function almostUpgraded(protocol?: Protocol): Ensemble {
  const ensemble = new Ensemble({ voters: all, protocol })
  for (const id of all) ensemble.start(id, runs(1, id === 3 ? 1 : 2))
  ensemble.view(all)
  ensemble.deliver()
  return ensemble
}

/** Restarts node 3 with version 2. */
function upgradeLast(ensemble: Ensemble, names?: readonly string[]): void {
  ensemble.start(3, runs(1, 2, names), ensemble.crash(3))
  ensemble.takeTranscript()
  ensemble.view(all)
}

testRule(
  test,
  'the voters catch up, try the migration once, and switch',
  'trial-before-catching-up',
  (protocol) => {
    const ensemble = almostUpgraded(protocol)

    ensemble.view([1, 2], [3])
    ensemble.submit(1, 'word')
    ensemble.deliver()
    assert.equal(trials(ensemble), [0, 0, 0])

    upgradeLast(ensemble)
    ensemble.pass(60_000)
    assert.equal(installs(ensemble), [
      '1: install 3.1 at 3 for 1 2 3',
      '1: install 4.1 at 4 for 1 2 3, trial',
      '1: install 5.1 at 5 for 1 2 3',
    ])
    assert.equal(
      [versions(ensemble), trials(ensemble)],
      [
        [2, 2, 2],
        [1, 1, 1],
      ],
    )
  },
)

testRule(test, 'commands wait during the trial', 'proposals-during-trial', (protocol) => {
  const ensemble = almostUpgraded(protocol)

  upgradeLast(ensemble)
  ensemble.deliverUntil(({ type }) => type === 'tried')
  ensemble.submit(2, 'word')
  ensemble.deliver()

  assert.equal([versions(ensemble), trials(ensemble), ensemble.words(1)], [[2, 2, 2], [1, 1, 1], 'word'])
})

testRule(test, 'no command comes between the trial and the switch', 'outdated-trial-counted', (protocol) => {
  const ensemble = almostUpgraded(protocol)

  upgradeLast(ensemble)
  ensemble.deliverUntil(({ type }) => type === 'tried')
  ensemble.submit(2, unmigratable)
  ensemble.deliver()

  const { log } = ensemble.actor(1).state
  const commandsIndex = log.slice(0, log.last).findIndex(({ body }) => body.type === 'commands') + 1
  assert.equal([log.versionsAt(commandsIndex).machine, versions(ensemble)], [2, [2, 2, 2]])
})

test('after a failed trial, the group keeps its version and retries only in the next view', () => {
  const ensemble = almostUpgraded()

  ensemble.submit(1, unmigratable)
  ensemble.deliver()
  upgradeLast(ensemble)
  ensemble.submit(3, 'later')
  ensemble.pass(60_000)
  assert.equal(
    [versions(ensemble), trials(ensemble)],
    [
      [1, 1, 1],
      [1, 1, 1],
    ],
  )
  assert.is(ensemble.words(2), `${unmigratable} later`)

  ensemble.view(all)
  ensemble.pass(60_000)
  assert.equal(
    [versions(ensemble), trials(ensemble)],
    [
      [1, 1, 1],
      [2, 2, 2],
    ],
  )
})

test('a new view during the trial does not repeat it', () => {
  const ensemble = almostUpgraded()

  upgradeLast(ensemble)
  ensemble.deliverUntil(({ type }) => type === 'tried')
  ensemble.view(all)
  ensemble.pass(60_000)

  assert.equal(
    [versions(ensemble), trials(ensemble)],
    [
      [2, 2, 2],
      [1, 1, 1],
    ],
  )
})

test('new views repeat a failed trial only after ten times its duration', () => {
  const ensemble = almostUpgraded()
  ensemble.submit(1, unmigratable)
  ensemble.deliver()

  // The trial on node 1 fails after one second.
  upgradeLast(ensemble)
  ensemble.actor(1).hangsInTrial = true
  ensemble.deliverUntil(({ type }) => type === 'tried')
  ensemble.now += 1000
  Object.assign(ensemble.actor(1), { hung: false, hangsInTrial: false })
  ensemble.input(1, { type: 'trial', index: ensemble.actor(1).machine.index, version: 1, hasFailed: true })

  // The view after 6 s is too early for a second trial, but the view after 12 s is not.
  for (const trialCount of [1, 2]) {
    ensemble.pass(6000)
    ensemble.view(all)
    ensemble.deliver()

    assert.equal(trials(ensemble), [trialCount, trialCount, trialCount])
  }
})

test('a trial that fails on one node prevents the switch', () => {
  const ensemble = almostUpgraded()

  upgradeLast(ensemble)
  ensemble.actor(3).machine.words.push(unmigratable)
  ensemble.pass(60_000)

  assert.equal(
    [versions(ensemble), trials(ensemble)],
    [
      [1, 1, 1],
      [1, 1, 1],
    ],
  )
})

for (const hung of all) {
  test(`the group switches if node ${hung} hangs in its trial`, () => {
    const ensemble = almostUpgraded()

    upgradeLast(ensemble)
    ensemble.actor(hung).hangsInTrial = true
    const other = hung === 2 ? 3 : 2
    ensemble.submit(other, 'word')
    ensemble.pass(2000)

    assert.equal([ensemble.words(other), ensemble.actor(other).machine.versions.machine], ['word', 2])
  })
}

test('no round starts while a majority is still in its trial', () => {
  const ensemble = almostUpgraded()

  upgradeLast(ensemble)
  for (const id of [2, 3]) ensemble.actor(id).hangsInTrial = true
  ensemble.pass(600_000)

  assert.equal(trials(ensemble), [1, 1, 1])
  assert.is(count(ensemble.takeTranscript(), '1: prepare'), 1)
})

// Holds. In the model machine, the word `hold` blocks upgrades until the word `release` follows.

function submit(ensemble: Ensemble, word: string): void {
  ensemble.submit(2, word)
  ensemble.pass(60_000)
}

for (const fault of ['hold-ignored', 'rounds-while-held'] as const) {
  testRule(test, 'a held group commits without further rounds', fault, (protocol) => {
    const ensemble = almostUpgraded(protocol)

    submit(ensemble, 'hold')
    upgradeLast(ensemble)
    ensemble.deliver(1000)
    assert.is(installs(ensemble).length, 1)

    submit(ensemble, 'new')
    assert.equal([versions(ensemble), installs(ensemble), ensemble.words(3)], [[1, 1, 1], [], 'hold new'])
  })
}

test('a held group accepts an old build, and upgrades once the hold is released', () => {
  const ensemble = almostUpgraded()

  submit(ensemble, 'hold')
  upgradeLast(ensemble)
  submit(ensemble, 'new')

  ensemble.start(3, runs(1, 1), ensemble.crash(3))
  ensemble.view(all)
  submit(ensemble, 'old')
  assert.equal(
    [versions(ensemble), trials(ensemble), ensemble.words(3)],
    [[1, 1, 1], [0, 0, 0], 'hold new old'],
  )

  upgradeLast(ensemble)
  ensemble.pass(60_000)
  submit(ensemble, 'release')
  // One INSTALL each for the restart of node 3, the trial and the switch.
  assert.equal([versions(ensemble), installs(ensemble).length], [[2, 2, 2], 3])
})

testRule(
  test,
  'a hold counts although no member had applied it in the round',
  'held-state-tried',
  (protocol) => {
    const ensemble = almostUpgraded(protocol)

    ensemble.submit(2, 'hold')
    ensemble.deliverUntil(({ type }) => type === 'ack')
    upgradeLast(ensemble)
    submit(ensemble, 'word')

    assert.equal([versions(ensemble), ensemble.words(3)], [[1, 1, 1], 'hold word'])
  },
)

test('a hold also pins the protocol version', () => {
  const ensemble = Ensemble.running({ voters: all }, ...all)
  const protocols = () => mapActors(ensemble, ({ machine }) => machine.versions.protocol)

  submit(ensemble, 'hold')
  for (const id of all) {
    ensemble.start(id, { protocolVersions: { lowest: 1, highest: 2 } }, ensemble.crash(id))
  }

  ensemble.view(all)
  submit(ensemble, 'word')
  assert.equal(protocols(), [1, 1, 1])

  submit(ensemble, 'release')
  assert.equal(protocols(), [2, 2, 2])
})

// Builds that have the same version but different command names

const refund = "command 'refund'"
const addsRefund = { added: [refund], removed: [] }

for (const changed of [1, 3]) {
  testRule(
    test,
    `node ${changed} is left out if its command names differ`,
    'other-names-counted',
    (protocol) => {
      const ensemble = Ensemble.running({ voters: all, protocol }, ...all)

      ensemble.start(changed, runs(1, 1, [refund]), ensemble.crash(changed))
      ensemble.view(all)
      ensemble.submit(changed, 'refund')
      ensemble.submit(2, 'buy')
      ensemble.pass(60_000)
      assert.is(ensemble.words(2), 'buy')

      const needed = { protocol: 1, machine: 1 }
      const obstacle = { reason: 'version', needed, nodeids: [changed], names: addsRefund }
      assert.equal(ensemble.actor(changed).state.view?.obstacle, obstacle)
    },
  )
}

test('a group does not start if command names differ, and the report blames the minority', () => {
  const ensemble = new Ensemble({ voters: all })

  for (const id of all) ensemble.start(id, runs(1, 1, id === 1 ? [refund] : []))
  ensemble.view(all)
  ensemble.deliver()

  const { group, view } = ensemble.actor(1).state
  const needed = { protocol: 1, machine: 1 }
  assert.equal(
    [group, view?.obstacle],
    [null, { reason: 'version', needed, nodeids: [1], names: addsRefund }],
  )
})

test('the group keeps its version while the builds disagree on the names in the next version', () => {
  const ensemble = almostUpgraded()

  upgradeLast(ensemble, [refund])
  ensemble.submit(3, 'word')
  ensemble.pass(60_000)

  assert.equal([versions(ensemble), trials(ensemble), ensemble.words(1)], [[1, 1, 1], [0, 0, 0], 'word'])
  assert.equal(
    ensemble.actor(1).notices.filter(({ notice }) => notice === 'upgrade-blocked'),
    [{ notice: 'upgrade-blocked', needed: { protocol: 1, machine: 2 }, nodeids: [3], names: addsRefund }],
  )
})

test.run()
