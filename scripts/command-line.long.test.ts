// The scripts explain themselves, and refuse unknown arguments before they start to work.

import { spawnSync } from 'node:child_process'
import { join } from 'node:path'
import { root } from '@quorate/test-support/workspace'
import { test } from 'uvu'
import { is, match } from 'uvu/assert'

function call(program: string, argument: string) {
  const all = [...process.execArgv, join(root, `scripts/${program}.ts`), argument]
  return spawnSync(process.execPath, all, { cwd: root, encoding: 'utf8' })
}

for (const program of ['check', 'coverage', 'simulate']) {
  test(`${program} --help explains the program, and does nothing else`, () => {
    const { status, stdout } = call(program, '--help')
    is(status, 0)
    match(stdout, `Usage: npm run ${program} --`)
  })

  for (const argument of ['--no-such-option', 'no-such-name']) {
    test(`${program} refuses ${argument}`, () => {
      const { status, stdout, stderr } = call(program, argument)

      is(status, 2)
      is(stdout, '')
      match(stderr, new RegExp(`^.+\\nSee npm run ${program} -- --help\\.\\n$`))
    })
  }
}

for (const program of ['nemesis', 'simulate']) {
  test(`${program} refuses an unknown fault, and --list-faults prints the known ones`, () => {
    const { status, stderr } = call(program, '--fault=no-such-fault')

    is(status, 2)
    match(stderr, 'There is no fault "no-such-fault". --list-faults prints all.')
    match(call(program, '--list-faults').stdout, /^commit-on-own-delivery$/m)
  })
}

for (const argument of ['--seeds=0', '--jobs=0', '--nodes=4']) {
  test(`simulate refuses ${argument}`, () => is(call('simulate', argument).status, 2))
}

test.run()
