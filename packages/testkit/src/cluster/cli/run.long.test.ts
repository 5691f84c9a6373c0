// Tests the `quorate-cluster` CLI on real daemons.

import { spawn } from 'node:child_process'
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { clusterTest } from '@quorate/test-support/cluster-test'
import { temporaryFolder } from '@quorate/test-support/temporary-folder'
import { follow } from '@quorate/test-support/terminal'
import { waitUntil } from '@quorate/test-support/wait-until'
import { equal, is, match } from 'uvu/assert'

const test = clusterTest('quorate-cluster')
const main = fileURLToPath(new URL('main.ts', import.meta.url))

function start(...args: string[]) {
  const folder = temporaryFolder('cluster-cli')
  return {
    folder,
    terminal: follow(spawn(process.execPath, [...process.execArgv, main, '--folder', folder, ...args])),
  }
}

/** A process that was killed can linger as a zombie if nobody reaps it. */
function isRunning(pid: string): boolean {
  try {
    return !/\) Z /.test(readFileSync(`/proc/${pid}/stat`, 'utf8'))
  } catch {
    return false
  }
}

test('the command runs with NODE_ENV=development, unless the variable is set', async () => {
  for (const value of [undefined, 'production']) {
    delete process.env['NODE_ENV']
    if (value !== undefined) process.env['NODE_ENV'] = value

    await using terminal = start('sh', '-c', 'echo "mode $NODE_ENV"').terminal

    is(await terminal.expect(/^1\| mode (\w*)\n/m), value ?? 'development')
  }
  delete process.env['NODE_ENV']
})

test('a node can be killed, restarted and inspected, and Ctrl-C leaves nothing running', async () => {
  // Like tsx, this script does its work in a child process.
  const script = join(temporaryFolder('cluster-cli'), 'work.sh')
  writeFileSync(script, 'sleep 1000 & echo >> starts; echo "start $(wc -l < starts) has pid $!"; wait')
  const { folder, terminal } = start('sh', script)
  await using _ = terminal
  const type = (line: string) => terminal.child.stdin?.write(`${line}\n`)

  const pids = await Promise.all(
    [1, 2, 3].map((id) => terminal.expect(new RegExp(`^${id}\\| start 1 has pid (\\d+)\n`, 'm'))),
  )
  type('kill 2')
  await terminal.expect(/The command on node 2 was killed/)
  equal(pids.map(isRunning), [true, false, true])

  type('start 2')
  pids.push(await terminal.expect(/^2\| start 2 has pid (\d+)\n/m))

  type('3 corosync-cmapctl -g runtime.votequorum.this_node_id')
  await terminal.expect(/^3\| runtime.* = 3\n/m)
  type('3 echo daemon $(cat /run/corosync.pid)')
  pids.push(await terminal.expect(/^3\| daemon (\d+)\n/m))

  terminal.child.kill('SIGINT')
  equal(await terminal.exit, [0, null])
  await waitUntil(() => !pids.some(isRunning))
  is(existsSync(join(folder, 'node1/starts')), true)
})

test('hosts can be crashed, restarted, isolated and reconnected', async () => {
  // Each node prints the number of nodes in its ring whenever that changes.
  const script = `while sleep 0.2; do
    now=$(corosync-cmapctl runtime.members | grep -c joined); [ "$now" = "$last" ] || echo "ring of $now"; last=$now
  done`
  await using terminal = start('sh', '-c', script).terminal

  /** Types a line, and waits until each of these nodes reports a ring of the given size. */
  async function expectRings(line: string, sizes: Record<number, number>): Promise<void> {
    const offset = terminal.output.length
    terminal.child.stdin?.write(`${line}\n`)

    const expected = Object.entries(sizes).map(([id, size]) => `${id}| ring of ${size}`)
    await waitUntil(() => expected.every((text) => terminal.output.includes(text, offset)), line)
  }

  await expectRings('', { 1: 3, 2: 3, 3: 3 })
  match(terminal.output, /Node 2 has the address \d+\.\d+\.\d+\.\d+/)

  await expectRings('crash 2', { 1: 2, 3: 2 })
  match(terminal.output, 'The command on node 2 was killed')
  await expectRings('start 2', { 1: 3, 2: 3, 3: 3 })
  await expectRings('isolate 3', { 1: 2, 2: 2, 3: 1 })
  await expectRings('isolate 1', { 1: 1, 2: 1 })
  await expectRings('heal', { 1: 3, 2: 3, 3: 3 })
})

test('files are found from the folder of each node, and a failure on one node sets the exit code', async () => {
  const { terminal } = start('sh', '-c', 'test -f "$0" && test $(hostname) != node2', 'package.json')
  terminal.child.stdin?.end('1 sleep 2; echo late\n')

  equal(await terminal.exit, [1, null])
  match(terminal.output, '1| late')
  match(terminal.output, 'The command on node 1 exited with 0')
  match(terminal.output, 'node 2 exited with 1')
})

test.run()
