import { test } from 'uvu'
import { equal, is } from 'uvu/assert'
import { describeEntry } from './probe.ts'

const position = { index: 1, chain: 0, isCommitted: true, nodeids: [] }
const describe = (...names: readonly string[]) =>
  describeEntry({ ...position, type: 'commands', commands: names.map((name) => ({ name, input: 'given' })) })

test("housekeeping is marked, and never hides a user's command in the same entry", () => {
  for (const routine of ['locks/keepAlive', 'jobs/announce', '$offer', '$metadata']) {
    is(describe(routine, routine).isHousekeeping, true, routine)
    const { isHousekeeping, name } = describe(routine, 'report')
    equal([isHousekeeping, name], [false, 'report'])
  }

  is(describeEntry({ ...position, type: 'tick', commands: [] }).isHousekeeping, true)
})

test("the inputs of the framework's commands stay secret", () => {
  for (const name of ['$metadata', '$settings']) is(describe(name).input, null)
})

test.run()
