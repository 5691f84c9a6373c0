// The scripts print their usage, and reject unknown arguments before they do any work.

import { spawnSync } from 'node:child_process'
import { join } from 'node:path'
import { root } from '@quorate/test-support/workspace'
import { test } from 'uvu'
import { is, match } from 'uvu/assert'

const usageExitCode = 2

function runScript(script: string, argument: string) {
  const nodeArgs = [...process.execArgv, join(root, `scripts/${script}.ts`), argument]
  return spawnSync(process.execPath, nodeArgs, { cwd: root, encoding: 'utf8' })
}

for (const script of ['check', 'coverage', 'simulate']) {
  test(`${script} --help prints the usage and does nothing else`, () => {
    const { status, stdout } = runScript(script, '--help')

    is(status, 0)
    match(stdout, `Usage: npm run ${script} --`)
  })

  for (const argument of ['--no-such-option', 'no-such-name']) {
    test(`${script} rejects ${argument}`, () => {
      const { status, stdout, stderr } = runScript(script, argument)

      is(status, usageExitCode)
      is(stdout, '')
      match(stderr, new RegExp(`^.+\\n(If it is an argument, .+\\n)?See npm run ${script} -- --help\\.\\n$`))
    })
  }
}

for (const script of ['nemesis', 'simulate']) {
  test(`${script} rejects an unknown fault, and --list-faults prints the known ones`, () => {
    const { status, stderr } = runScript(script, '--fault=no-such-fault')

    is(status, usageExitCode)
    match(stderr, 'There is no fault "no-such-fault". --list-faults prints all.')
    match(runScript(script, '--list-faults').stdout, /^commit-on-own-delivery$/m)
  })
}

for (const argument of ['--seeds=0', '--jobs=0', '--nodes=4']) {
  test(`simulate rejects ${argument}`, () => is(runScript('simulate', argument).status, usageExitCode))
}

test.run()
