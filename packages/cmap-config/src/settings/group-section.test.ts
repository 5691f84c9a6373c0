// A server creates its sections, then runs the service's `setup`, and only then lets them follow the map.
// "Rule 4" refers to the numbered rules in docs/framework/settings.md.

import { setImmediate } from 'node:timers/promises'
import { defineMachine, MemoryDisk, MemoryNetwork, openReplica, type Replica } from '@quorate/core'
import { waitUntil } from '@quorate/test-support/wait-until'
import { test } from 'uvu'
import { is } from 'uvu/assert'
import { z } from 'zod'
import { MemoryMap } from '../memory-map.ts'
import { GroupSection } from './group-section.ts'
import { LocalMap } from './local-map.ts'

const settings = z.object({ step: z.int().default(1) })
const machine = defineMachine({ name: 'sum', version: 1, settings, initial: () => ({}), reducers: {} })

test('rule 4: a key applies at startup, even if the group is ready before the section follows the map', async () => {
  const network = new MemoryNetwork({ nodes: [1, 2] })
  const open = (nodeid: number) => {
    const storage = new MemoryDisk().open()
    return openReplica({ machine, group: 'sum', voters: [1, 2], transport: network.node(nodeid), storage })
  }

  await using replica = await open(1)
  const map = await LocalMap.open(new MemoryMap({ 'q.step': 5 }), 'q.')
  const host = { replica: replica as Replica, map, warn() {} }
  const sections = replica.internals.settingsSections.map((section) => new GroupSection(host, section))

  await using _other = await open(2)
  await replica.ready()
  // Give a section that wrongly starts early the time to overwrite the key with the group's default. It would
  // need one read, and then a few turns of the event loop.
  for (let reads = 0; reads < 10; reads++) await replica.barrier().then(() => setImmediate())

  map.follow(sections)
  await waitUntil(() => sections.every(({ isStarting }) => !isStarting))
  is(replica.state.settings.step, 5)

  for (const resource of [...sections, map]) resource.close()
})

test.run()
