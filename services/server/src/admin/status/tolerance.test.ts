import { test } from 'uvu'
import { is } from 'uvu/assert'
import { findToleranceProblems } from './tolerance.ts'

for (const [policy, voters, hosts, setting, expected] of [
  ['majority', 1, 1, 'defaults', ''],
  ['majority', 2, 2, 'qdevice', 'no-tolerance'],
  ['majority', 2, 2, 'two_node', 'no-tolerance'],
  ['majority', 1, 3, 'defaults', 'no-tolerance'],
  ['majority', 3, 4, 'defaults', ''],
  ['votequorum', 2, 2, 'qdevice', ''],
  ['votequorum', 2, 2, 'two_node', ''],
  ['votequorum', 2, 2, 'defaults', 'no-tolerance'],
  ['votequorum', 2, 3, 'defaults', 'fixed-voters'],
] as const) {
  test(`${voters} of ${hosts} hosts vote by ${policy}, with ${setting}: ${expected || 'no problem'}`, () => {
    const listed = [1, 2, 3, 4].slice(0, hosts)
    const device = { model: setting === 'qdevice' ? 'net' : undefined, votes: undefined }
    const settings = { twoNode: setting === 'two_node', device }

    const found = findToleranceProblems({ nodeids: listed.slice(0, voters), policy }, listed, settings)

    is(`${[...found].map(({ code }) => code)}`, expected)
  })
}

test.run()
