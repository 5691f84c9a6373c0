import { test } from 'uvu'
import { is } from 'uvu/assert'
import { Playground } from './playground.ts'
import type { Stage } from './stage.ts'

test('a node shows as wiped while it is still closing, and as crashed if the wipe fails', async () => {
  const readProcess = () => playground.until('a state', (_, { nodes }) => nodes[2]?.process)
  let whileClosing: string | undefined
  const stage = {
    report: async () => ({ isPrimary: true }),
    crash: async () => {
      whileClosing = await readProcess()
    },
    wipe: () => Promise.reject(new Error('The disk is busy')),
  } as unknown as Stage

  const playground: Playground = new Playground(stage, [], new AbortController().signal)

  is(await playground.act('wipe', 3).catch(({ message }: Error) => message), 'The disk is busy')
  is(whileClosing, 'wiped')
  is(await readProcess(), 'crashed')
})

test.run()
