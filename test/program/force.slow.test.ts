// Tests `quorate force` on the operator socket of a node whose group has lost its majority.

import { execFileSync } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { createServer } from 'node:http'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { openOperatorSocket } from '@quorate/server/internal'
import { waitUntil } from '@quorate/test-support/wait-until'
import { suite } from 'uvu'
import { equal, is, match } from 'uvu/assert'
import { finish, type Nodes, openNodes, start } from '../../services/quorate/src/program.test-support.ts'

const test = suite<{ nodes: Nodes; folder: string }>('quorate force')

test.before(async (context) => {
  context.nodes = await openNodes()
  context.folder = mkdtempSync(join(tmpdir(), 'quorate-force-'))
})

test.after(async ({ nodes, folder }) => {
  await nodes.close()
  rmSync(folder, { recursive: true })
})

test('if `quorate force` is rejected, the error suggests a command that works', async ({ nodes, folder }) => {
  const { replica, app } = nodes.node(1)
  const path = join(folder, 'operator of node 1')
  await using _ = await openOperatorSocket(app, path)

  await Promise.all([nodes.crash(2), nodes.crash(3)])
  await waitUntil(() => replica.status.obstacle?.reason === 'no-quorum')

  const rejected = await finish('force', '--operator', path, '--missing', '2')
  is(rejected.code, 1)
  match(rejected.problems[0] ?? '', /not listed: 3/)

  const [, command = ''] = /\n {2}quorate (.+)$/.exec(rejected.problems[0] ?? '') ?? []
  // Let a shell split the command, which checks that the path with its spaces is quoted.
  const words = execFileSync('sh', ['-c', `printf '%s\\n' ${command}`], { encoding: 'utf8' })
  const { code, out } = await finish(...words.trim().split('\n'))
  equal([code, out], [0, ['The group continues. Present nodes: 1; voters: 1']])
  is(replica.status.primary, true)
})

test('without a socket, the error says where to run the command', async ({ folder }) => {
  const { code, problems } = await finish('force', '--operator', join(folder, 'none'), '--missing', '2')

  is(code, 1)
  match(problems[0] ?? '', /No node responds at .*none: .*ENOENT.* as root/)
})

test('Ctrl-C stops the command while the node is unresponsive', async ({ folder }) => {
  const path = join(folder, 'hung')
  const server = createServer().listen(path)
  const { code, problems, interrupt } = start(['force', '--operator', path, '--missing', '2'])

  await once(server, 'request')
  interrupt()

  // 130 is 128 + SIGINT.
  equal([await code, problems], [130, []])

  server.close()
})

test('force without options is rejected', async () => {
  const { code, problems } = await finish('force')

  is(code, 2)
  match(problems[0] ?? '', '--missing')
})

test.run()
