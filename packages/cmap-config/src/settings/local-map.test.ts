import { test } from 'uvu'
import { is } from 'uvu/assert'
import { MemoryMap } from '../memory-map.ts'
import { LocalMap } from './local-map.ts'

test("two programs with the same prefix do not answer each other's notes about the file", async () => {
  const source = new MemoryMap({ 'q.low': '1', 'q.high': '2' })
  const [one, other] = [await LocalMap.open(source, 'q.'), await LocalMap.open(source, 'q.')]
  let changes = 0
  one.follow([{ keys: ['q.low'], started() {}, changed: () => void changes++ }])
  other.follow([{ keys: ['q.high'], started() {}, changed: () => void changes++ }])
  for (const map of [one, other]) await map.writeBack([], () => undefined)
  is(changes, 0)
})

test.run()
