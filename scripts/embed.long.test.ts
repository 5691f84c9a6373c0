// The README's command gives a project the packages of a bare replica, and nothing of the server.

import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { temporaryFolder } from '@quorate/test-support/temporary-folder'
import { outcomeOf, run } from '@quorate/test-support/tools'
import { root } from '@quorate/test-support/workspace'
import { test } from 'uvu'
import { equal, is, match } from 'uvu/assert'

const application = `
import '@quorate/cmap-config'
import '@quorate/cpg-transport'
import { defineMachine, MemoryNetwork, openReplica } from '@quorate/core'
import { openStorage } from '@quorate/storage'

const reducers = { add: (state) => ++state.count }
const machine = defineMachine({ name: 'sum', version: 1, initial: () => ({ count: 0 }), reducers })
const storage = await openStorage({ path: import.meta.dirname + '/data' })
const transport = new MemoryNetwork({ nodes: [1] }).node(1)
const replica = await openReplica({ machine, group: 'sum', voters: [1], transport, storage })
console.log(await replica.submit.add())
await replica.close()
await storage.close()
`

test('npm run embed installs a working replica without the server or zod', async () => {
  match(readFileSync(join(root, 'README.md'), 'utf8'), '\nnpm run embed -- ../app\n')
  const project = temporaryFolder('embed')
  const embed = ['run', 'embed', '--', project]
  const { errors } = await outcomeOf('npm', embed)
  const [, advice = 'false'] = /Run this there: (.*)/.exec(errors) ?? []
  await run('sh', ['-c', advice], project)
  await run('npm', embed)

  const modules = join(project, 'node_modules')
  equal(readdirSync(join(modules, '@quorate')), [
    'cmap-config',
    'core',
    'corosync-ffi',
    'cpg-transport',
    'lease',
    'storage',
  ])
  equal(
    readdirSync(modules).filter((name) => /^(zod|@?fastify|quorate)/.test(name)),
    [],
  )
  writeFileSync(join(project, 'app.js'), application)
  for (const count of [1, 2]) is(await run(process.execPath, ['app.js'], project), `${count}\n`)
})

test.run()
