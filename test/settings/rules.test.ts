// Regression tests for group settings. The rules are in docs/framework/settings.md.

import { Random, VirtualProcess } from '@quorate/testkit/internal/simulation'
import { test } from 'uvu'
import { equal, is, not } from 'uvu/assert'
import { nodes, Rig } from './rig.ts'

/** Returns the warnings as `NODE: KIND SETTING`. */
const listWarnings = (rig: Rig): string[] =>
  rig.warnings.map(({ node, kind, name }) => `${node}: ${kind} ${name}`)

test('a reload applies an edited file, even after the daemons have restarted with it', async () => {
  await using rig = await Rig.start({ step: '2' })

  rig.editFiles({ step: '3' })
  for (const node of nodes) {
    rig.restartDaemon(node)
    await rig.settle()
  }

  equal([rig.values()['step'], listWarnings(rig)], [2, nodes.map((node) => `${node}: ignored step`)])

  rig.reload()
  await rig.settle()
  is(rig.values()['step'], 3)
})

test('a reload that was dropped for lack of a majority can be repeated', async () => {
  await using rig = await Rig.start({ step: '2' })

  rig.editFiles({ step: '3' })
  rig.isolate(3)
  rig.reload([3])
  await rig.wait(60_000)
  await rig.settle()
  equal([rig.values()['step'], listWarnings(rig)], [2, ['3: dropped step']])

  rig.reload([3])
  await rig.settle()
  is(rig.values()['step'], 3)
})

test('a reload overrides `unset`, and says so', async () => {
  await using rig = await Rig.start({ label: 'blue' })

  await rig.set(1, 'label')
  await rig.settle()
  rig.reload([2])
  await rig.settle()

  equal([rig.values()['label'], listWarnings(rig)], ['blue', ['2: overridden label']])
})

test('a reload on a paused node does not undo a later change', async () => {
  await using rig = await Rig.start({ step: '2' })

  rig.cluster.pause(3)
  rig.editFiles({ step: '5' })
  rig.reload()
  await rig.wait(30_000)
  await rig.set(1, 'step', 7)
  await rig.settle()

  equal([rig.values()['step'], listWarnings(rig)], [7, ['3: dropped step']])
})

test('a rolling upgrade does not undo `migrate`', async () => {
  await using rig = await Rig.start()

  for (const node of nodes) {
    rig.upgrade(node)
    await rig.settle()
  }

  // `migrate` multiplies the default step of 1 by 1,000.
  is(rig.values()['step'], 1000)
})

test('a paused learner does not undo a confirmed change, and a learner leaves its map alone', async () => {
  await using rig = await Rig.start()
  const learnerProcess = new VirtualProcess(1, rig.cluster.clock, 1, () => {})
  const starting = rig.startLearner(1, learnerProcess)
  await rig.wait(2_000)
  const learner = await starting

  learnerProcess.pause()
  rig.cmapctl(1, 'step', '5')
  await rig.wait(2_000)
  rig.cluster.kill(1)
  await rig.wait(30_000)
  await rig.set(2, 'step', 7)

  learnerProcess.continue(new Random(1))
  await rig.wait(30_000)

  equal([rig.values(2)['step'], rig.learnerWriteCount], [7, 0])

  await learner.close()
})

test('a rejected value takes effect as soon as another change makes it valid', async () => {
  await using rig = await Rig.start()

  // `low` must be at most `high`, which is 10 by default.
  rig.cmapctl(1, 'low', '50')
  await rig.settle()
  equal([rig.values()['low'], rig.problems(1)], [1, ['low']])

  await rig.set(2, 'high', 100)
  await rig.settle()
  equal([rig.values()['low'], rig.problems(1)], [50, []])
})

test('values that the schema or `onSettings` rejects do not block other values in the same reload', async () => {
  await using rig = await Rig.start()

  // The schema rejects this `low`, and `onSettings` rejects labels that start with 'bad'.
  rig.editFiles({ low: '50', label: 'bad secret', step: '4' })
  rig.reload([1])
  await rig.settle()

  equal([rig.values()['step'], rig.problems(1)], [4, ['low', 'label']])
  // A warning must not reveal the rejected value.
  not.match(JSON.stringify(rig.warnings), 'secret')
})

test('a string is written back as a string, and a default is not written', async () => {
  await using rig = await Rig.start()

  await rig.set(1, 'label', 'blue')
  await rig.settle()

  is(await rig.readKey(2, 'label'), 'blue')
  is(await rig.readKey(2, 'step'), undefined)
})

test.run()
