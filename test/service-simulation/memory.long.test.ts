import { collectGarbage } from '@quorate/test-support/collect-garbage'
import { waitUntil } from '@quorate/test-support/wait-until'
import { test } from 'uvu'
import { playScene } from './scene.ts'

test('a simulation leaks no memory, so that one process can run thousands', async () => {
  const runs: WeakRef<object>[] = []
  for (const webSocket of [true, false]) {
    await playScene({ webSocket }, async (scene) => {
      runs.push(new WeakRef(scene.cluster))
      await scene.act(() => scene.client.part('ledger').submit.give())
      scene.cluster.kill(1)
    })
  }

  await waitUntil(() => {
    collectGarbage()
    return runs.every((run) => run.deref() === undefined)
  })
})

test.run()
