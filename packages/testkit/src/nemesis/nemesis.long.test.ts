import { test } from 'uvu'
import { is } from 'uvu/assert'
import type { CorosyncCluster } from '../cluster/cluster.ts'
import { Journal } from './journal.ts'
import { Nemesis } from './nemesis.ts'
import type { ControlledProcess } from './reconciler.ts'

class FakeProcess implements ControlledProcess {
  pid = 1
  running = true

  async start(): Promise<void> {
    this.running = true
  }

  async kill(): Promise<void> {}

  removeLeftovers(): void {}
}

test('untilFaultless restarts a daemon that exited unexpectedly', async () => {
  const daemon = new FakeProcess()
  const ignore = async (): Promise<void> => {}
  const cluster = { nodes: [{ id: 1, daemon }], partition: ignore, unimpair: ignore, setMtu: ignore }
  const journal = new Journal(() => {})
  const nemesis = new Nemesis(cluster as unknown as CorosyncCluster, {
    seed: 1,
    durable: true,
    serviceOn: () => new FakeProcess(),
    journal,
  })

  daemon.running = false
  await nemesis.untilFaultless()

  is(daemon.running, true)
  is(journal.troubles, 0)
})

test.run()
