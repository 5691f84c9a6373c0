// Tests listening on ports and socket files. Listeners must be `exclusive`, because otherwise a node:cluster
// worker (under pm2, for example) lets the primary process listen on its behalf.

import { rejects } from 'node:assert'
import { readdirSync, readFileSync, realpathSync, statSync, symlinkSync, writeFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { createServer } from 'node:net'
import { dirname, join } from 'node:path'
import { temporaryFolder } from '@quorate/test-support/temporary-folder'
import { run } from '@quorate/test-support/tools'
import { packageFolders, pathsBelow, root } from '@quorate/test-support/workspace'
import { test } from 'uvu'
import { equal, ok } from 'uvu/assert'
import { listenPrivately } from './listen.ts'

test('each worker of node:cluster has its own port, and a private socket file', async () => {
  const main = join(temporaryFolder('workers'), 'main.mjs')
  writeFileSync(
    main,
    `import cluster from 'node:cluster'
    import { once } from 'node:events'
    import { statSync } from 'node:fs'
    import { createServer } from 'node:net'
    import { listen, listenPrivately } from '${new URL('listen.ts', import.meta.url)}'
    if (cluster.isPrimary) {
      process.umask(0)
      const workers = [cluster.fork(), cluster.fork()]
      console.log(JSON.stringify(await Promise.all(workers.map(async (each) => (await once(each, 'message'))[0]))))
      for (const each of workers) each.process.kill()
    } else {
      const path = process.argv[1] + cluster.worker.id
      await listenPrivately(createServer(), path)
      process.send({ port: await listen(createServer(), 0), mode: statSync(path).mode & 0o777 })
    }`,
  )

  const [first, second] = JSON.parse(await run(process.execPath, [...process.execArgv, main]))

  equal([first.mode, second.mode, first.port === second.port], [0o600, 0o600, false])
})

test('a socket is created in a private folder next to its path, replaces no file, and leaves nothing behind', async () => {
  const folder = temporaryFolder('listen')
  const path = join(folder, 'operator')
  const server = createServer().on('listening', () => {
    const hidden = dirname(`${server.address()}`)
    equal([dirname(hidden), statSync(hidden).mode & 0o777], [folder, 0o700])
  })

  const close = await listenPrivately(server, path)
  equal(readdirSync(folder), ['operator'])

  close()
  writeFileSync(path, '')
  await rejects(listenPrivately(createServer(), path), { code: 'EEXIST' })
  await rejects(listenPrivately(createServer(), path + 'x'.repeat(100)), /is too long/)
  equal([readdirSync(folder), statSync(path).isFile()], [['operator'], true])
})

test('every server in the packages listens exclusively', () => {
  const calls = packageFolders
    .flatMap((folder) => pathsBelow(`${folder}/src`, '.ts'))
    .filter((path) => !path.includes('.test'))
    .flatMap((path) =>
      [...readFileSync(join(root, path), 'utf8').matchAll(/(server|socket)(\(\))?\.listen\(\s*.*/gi)].map(
        ([call]) => `${path}: ${call}`,
      ),
    )

  // Guards against a pattern that no longer finds the calls.
  ok(calls.length >= 4)
  equal(
    calls.filter((call) => !call.includes('exclusive: true')),
    [],
  )
})

// Early releases of Node.js 26 have a bug that rules them out: after a `stat` of a socket, the next `require` of a
// linked package fails.
test('symbolic links still resolve after a socket file was created or deleted', async () => {
  const folder = realpathSync(temporaryFolder('links'))
  const require = createRequire(import.meta.url)

  /** Prepares a module behind a link, as pnpm does. Returns a check that Node.js finds its real path. */
  function linkModule(name: string): () => void {
    const module = join(folder, `${name}.cjs`)
    const link = join(folder, `link-to-${name}.cjs`)
    writeFileSync(module, '')
    symlinkSync(module, link)
    return () => equal(require.resolve(link), module)
  }

  const checkAfterListen = linkModule('listen')
  const checkAfterClose = linkModule('close')

  // The bug needs a folder that Node.js has resolved before.
  linkModule('first')()

  const close = await listenPrivately(createServer(), join(folder, 'socket'))
  try {
    checkAfterListen()
  } finally {
    close()
  }
  checkAfterClose()
})

test.run()
