import { test } from 'uvu'
import { equal, is } from 'uvu/assert'
import { TransientMap } from './transient-map.ts'

test('a TransientMap keeps the same entries and order as a Map, however often it moves them', () => {
  const map = new TransientMap<number, number>()
  const model = new Map<number, number>()

  for (let step = 0; step < 5_000; step++) {
    for (const target of [map, model]) target.set((step * 7) % 101, step)
    is(map.delete((step * 13) % 97), model.delete((step * 13) % 97))
    if (step % 50 === 0) equal([...map], [...model])
  }
})

test.run()
