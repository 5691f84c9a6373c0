// `quorate lock run` in an interactive shell whose terminal closes.

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { temporaryFolder } from '@quorate/test-support/temporary-folder'
import { waitUntil } from '@quorate/test-support/wait-until'
import { suite } from 'uvu'
import { is } from 'uvu/assert'
import { type Nodes, openNodes, urlsOf } from '../program.test-support.ts'

const test = suite<{ nodes: Nodes }>('quorate lock run, when its terminal closes')

test.before(async (context) => {
  context.nodes = await openNodes()
  process.env['QUORATE_URL'] = urlsOf(context.nodes).join(' ')
})

test.after(({ nodes }) => nodes.close())

const root = temporaryFolder('hangup')
const main = fileURLToPath(new URL('../main.ts', import.meta.url))

/** The CLI as npm installs it. */
const direct = [process.execPath, ...process.execArgv, main].join(' ')

/** The CLI as the Debian package installs it. */
const packaged = join(root, 'quorate')
const launcher = readFileSync(new URL('../../../../debian/bin/quorate', import.meta.url), 'utf8')
writeFileSync(packaged, launcher.replace(/\/usr\/lib.*main\.cjs/s, direct), { mode: 0o755 })

function hasExited(pid: string): boolean {
  try {
    return /\) Z /.test(readFileSync(`/proc/${pid}/stat`, 'latin1'))
  } catch {
    return true
  }
}

/**
 * Types a line into bash, and closes the terminal while the command holds its lock. Returns whether the
 * command could finish its work afterwards.
 *
 * @param line `RUN` stands for the arguments of quorate
 */
async function survives(line: string): Promise<boolean> {
  const folder = mkdtempSync(join(root, 'run'))
  const pids = join(folder, 'pids')
  const go = join(folder, 'go')
  const done = join(folder, 'done')

  // The final `sleep` leaves time for any signal that quorate forwards to arrive.
  const work = `echo $PPID $$ >${pids}.new; mv ${pids}.new ${pids}; until [ -e ${go} ]; do sleep 0.05; done; sleep 1; touch ${done}`
  writeFileSync(join(folder, 'work'), work)

  const shell = `echo $$ >${folder}/shell; HISTFILE= exec bash --norc -i`
  const terminal = spawn('script', ['--quiet', '--command', shell, '/dev/null'], {
    stdio: ['pipe', 'ignore', 'inherit'],
  })
  const run = `lock run ${folder} --ttl 60 -- sh ${folder}/work`
  terminal.stdin.write(`${line.replace('RUN', run).replace('LOG', `${folder}/log`)}\n`)
  await waitUntil(() => existsSync(pids))

  // The terminal closes with this process. The kernel sends SIGHUP to bash, which sends it to its jobs.
  terminal.kill('SIGKILL')
  await once(terminal, 'exit')
  await waitUntil(() => hasExited(readFileSync(`${folder}/shell`, 'utf8').trim()))

  writeFileSync(go, '')
  await waitUntil(() => readFileSync(pids, 'utf8').trim().split(' ').every(hasExited))
  return existsSync(done)
}

for (const [source, quorate] of Object.entries({ npm: direct, Debian: packaged })) {
  test(`${source} package: the command keeps running under nohup`, async () => {
    is(await survives(`nohup ${quorate} RUN >LOG &`), true)
    is(await survives(`nohup ${quorate} RUN </dev/null >LOG &`), true)
  })

  test(`${source} package: the command is killed without nohup`, async () => {
    is(await survives(`${quorate} RUN &`), false)
    is(await survives(`${quorate} RUN </dev/null >LOG &`), false)
  })
}

test('Debian package: like flock, quorate ignores exactly the signals that its caller ignores', async () => {
  is(await survives(`(trap '' HUP; exec ${packaged} RUN) &`), true)
  is(await survives(`${packaged} RUN </dev/null >LOG 2>&1 &`), false)
})

test('Debian package: the command inherits exported bash functions', async () => {
  const script = `work() { exit 7; }; export -f work; ${packaged} lock run exported -- bash -c work`
  is((await once(spawn('bash', ['-c', script], { stdio: 'inherit' }), 'exit'))[0], 7)
})

test.run()
