// Tests that a child of root inherits nothing useful, because its user may have taken it over.

import { spawnSync } from 'node:child_process'
import { join } from 'node:path'
import { nobodyId } from '@quorate/test-support/switch-user'
import { temporaryFolder } from '@quorate/test-support/temporary-folder'
import { test } from 'uvu'
import { equal, is, match, not } from 'uvu/assert'
import { runAsUser } from './run-as-user.ts'

const isRoot = process.getuid?.() === 0
if (!isRoot) console.log('The tests of runAsUser are skipped. They need root.')
const rootTest = isRoot ? test : test.skip

function runScript(script: string, signal = new AbortController().signal): Promise<string> {
  return runAsUser('/bin/sh', ['-c', script], { user: 'nobody', env: { OWN: '1' }, signal })
}

rootTest("the child has its own session, and none of root's variables or its directory", async () => {
  const output = await runScript(
    'read -r pid _ _ _ _ session tty _ </proc/$$/stat; echo $pid $session $tty; env',
  )
  const [processLine = '', ...variables] = output.trim().split('\n')
  const [pid, session, tty] = processLine.split(' ')

  equal([session, tty], [pid, '0'])
  equal(variables.sort(), ['OWN=1', 'PWD=/'])
})

rootTest("the child gets neither the groups nor the open files of root's shell", () => {
  const secret = join(temporaryFolder('run-as-user'), 'secret')
  const script = `
    const { runAsUser } = await import(${JSON.stringify(import.meta.resolve('./run-as-user.ts'))})
    const options = { user: 'nobody', env: {}, signal: new AbortController().signal }
    console.log(await runAsUser('/bin/sh', ['-c', 'cat /proc/$$/status; ls -l /proc/$$/fd'], options))`
  const node = [process.execPath, ...process.execArgv, '--input-type=module', '--eval', script]

  const { stdout, stderr } = spawnSync(
    'bash',
    ['-c', 'exec 200>"$0"; exec setpriv --groups=0,4 "$@" <"$0"', secret, ...node],
    { encoding: 'utf8' },
  )

  match(stdout, new RegExp(`^Uid:(\\t${nobodyId}){4}$`, 'm'), stderr)
  match(stdout, /^Groups:\s*$/m)
  not.match(stdout, secret)
})

rootTest('a failure is reported on one line, without control characters, and bounded', async () => {
  const script = 'head -c 1000000 /dev/zero | tr "\\0" x >&2; printf "\\033[2J\\nend" >&2; exit 1'
  const { message } = await runScript(script).catch((error) => error)

  match(message, /x\u{fffd}\[2J end$/u)
  is(message.length < 100_000, true)
})

rootTest('a signal stops the wait for a child that ignores signals', async () => {
  const controller = new AbortController()
  const result = runScript('trap "" TERM INT; exec sleep 600', controller.signal).catch((reason) => reason)

  setTimeout(() => controller.abort('SIGINT'), 200)

  is(await result, 'SIGINT')
})

test.run()
