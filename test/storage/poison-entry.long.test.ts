// Follows "A command that stops every replica" in docs/operate/incidents.md.

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { join } from 'node:path'
import { MemoryNetwork, openReplica } from '@quorate/core'
import { openStorage } from '@quorate/storage'
import { test } from 'uvu'
import { is, match, ok } from 'uvu/assert'
import { temporaryFolder } from '../support/temporary-folder.ts'
import { outcomeOf, run } from '../support/tools.ts'
import { root } from '../support/workspace.ts'
import { defineSteps, type machine } from './poison-machine.ts'

const voters = [1, 2, 3]
const flags = ['--import', 'tsx', '--conditions=@quorate/source']
const quorate = [...flags, 'services/quorate/src/main.ts']
const machineFile = join(root, 'test/storage/poison-machine.ts')

/** Runs a group in another process, submits the poison, and kills the process once a reducer starts on it. */
async function poison(folder: string, command: string): Promise<void> {
  const script = `
    import { writeSync } from 'node:fs'
    import { MemoryNetwork, openReplica } from '@quorate/core'
    import { openStorage } from '@quorate/storage'
    import { defineSteps } from '${machineFile}'
    const machine = defineSteps((steps) => steps >= 0 || writeSync(1, 'poisoned') > 0)
    const voters = [${voters}]
    const network = new MemoryNetwork({ nodes: voters })
    const open = async (id) => openReplica({
      machine, group: 'steps', voters, guard: false, transport: network.node(id), storage: await openStorage({ path: '${folder}/' + id }),
    })
    const [first] = await Promise.all([1, 2].map(open))
    first.submit.${command}(-1).catch(() => {})`

  const child = spawn(process.execPath, [...flags, '--input-type=module', '-e', script], {
    cwd: root,
    stdio: ['ignore', 'pipe', 'inherit'],
  })
  const exit = once(child, 'exit')

  is(`${await Promise.race([once(child.stdout, 'data'), exit])}`.slice(0, 8), 'poisoned')

  child.kill('SIGKILL')
  await exit
}

async function open(
  folder: string,
  build: typeof machine,
  id: number,
  network = new MemoryNetwork({ nodes: voters }),
) {
  const storage = await openStorage({ path: join(folder, `${id}`) })
  const timeouts = { noQuorumMs: 120_000 }

  return openReplica({
    machine: build,
    group: 'steps',
    voters,
    transport: network.node(id),
    storage,
    timeouts,
  })
}

/** Starts all nodes, adds 5, and returns the totals. */
async function addFive(folder: string, build: typeof machine): Promise<string> {
  const network = new MemoryNetwork({ nodes: voters })
  const replicas = await Promise.all(voters.map((id) => open(folder, build, id, network)))

  await replicas[0]?.submit.loop(5)
  const totals = await Promise.all(replicas.map((replica) => replica.read(({ total }) => total)))

  await Promise.all(replicas.map((replica) => replica.close()))
  return totals.join()
}

for (const command of ['recurse', 'loop']) {
  test(`an operator finds the poison of '${command}', and a repair of version 1 saves the group`, async () => {
    const folder = temporaryFolder('poison')
    is(
      await addFive(
        folder,
        defineSteps(() => true),
      ),
      '5,5,5',
    )
    await poison(folder, command)

    const data = join(folder, '1')
    const log = await run(process.execPath, [...quorate, 'log', data])
    const index = Number(new RegExp(`^ *(\\d+) .*${command}\\(-1\\)`, 'm').exec(log)?.[1])
    ok(index > 0, log)

    const replayTo = (to: number) => [...quorate, 'replay', data, '--machine', machineFile, '--to', `${to}`]
    match(await run(process.execPath, replayTo(index - 1)), '"total": 5')
    // Replaying the poison itself hangs until it is killed (`loop`), or overflows the stack (`recurse`).
    if (command === 'loop') {
      is(
        (await outcomeOf('timeout', ['-s', 'KILL', '15', process.execPath, ...replayTo(index)])).end,
        'SIGKILL',
      )
    } else {
      match(
        (await outcomeOf(process.execPath, replayTo(index))).errors,
        `entry ${index}, in the command 'recurse'`,
      )
    }

    // A repair must not change earlier commands, but this one would also reject the `loop(5)` in the log.
    const tooStrict = defineSteps((steps) => steps > 10)
    is(await open(folder, tooStrict, 1).catch(({ code }) => code), 'MachineChanged')
    is(
      await addFive(
        folder,
        defineSteps((steps) => steps >= 0),
      ),
      '10,10,10',
    )
  })
}

test.run()
