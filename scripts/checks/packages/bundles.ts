// Bundles the packed client for Node.js, as applications do, and lets the bundle call a real node. Needs the
// npm registry.

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { DevGroup } from '@quorate/server'
import { storeService } from '@quorate/store'
import { temporaryFolder } from '@quorate/test-support/temporary-folder'
import { run } from '@quorate/test-support/tools'
import { build } from 'esbuild'
import { is } from 'uvu/assert'
import { hangLimitMs, waitUntil } from '../../../test/support/wait-until.ts'

const nextPackages = ['next@15.5.31', 'react@19', 'react-dom@19']

const callSource = `
import { StoreClient } from '@quorate/client'

export async function call(url) {
  const client = new StoreClient({ urls: [url], responseTimeoutMs: 60_000, deadlineMs: 60_000 })
  await client.put('greeting', 'hello')
  const { value } = await client.get('greeting')
  await client.close()
  return value
}`

/** Creates a project with the client installed, and a module `call.js` that uses it. Returns its folder. */
export async function createProject(
  tarballs: readonly string[],
  extraPackages: readonly string[] = [],
): Promise<string> {
  const project = temporaryFolder('bundle')
  const needed = tarballs.filter((path) => /quorate-(client|lease|util)-[^/]*$/.test(path))

  writeFileSync(join(project, 'package.json'), '{ "type": "module" }')
  writeFileSync(join(project, 'call.js'), callSource)
  await run(
    'npm',
    ['install', '--prefer-offline', '--no-audit', '--no-fund', ...needed, ...extraPackages],
    project,
  )

  return project
}

/** @param callNode runs the bundled `call`, and returns its result */
async function checkCalls(callNode: (url: string) => Promise<string>): Promise<void> {
  await using group = await DevGroup.open(storeService, { log: null, limits: { deadlineMs: hangLimitMs } })

  // Drop all plain HTTP requests, so that the client cannot hide a broken WebSocket by falling back.
  const { server } = group.node(1).app
  server.prependListener('request', ({ headers, socket }) => {
    if (headers.upgrade === undefined) socket.destroy()
  })

  is(await callNode(group.url(1)), 'hello')
}

/** The bundle is an ES module without a banner, so it has no `require`. */
export async function checkEsbuild(tarballs: readonly string[]): Promise<void> {
  const project = await createProject(tarballs)
  const contents = "import { call } from './call.js'; process.stdout.write(await call(process.argv[2]))"
  const outfile = join(temporaryFolder('bundled'), 'main.mjs')

  await build({
    stdin: { contents, resolveDir: project },
    bundle: true,
    format: 'esm',
    platform: 'node',
    outfile,
  })

  await checkCalls((url) => run(process.execPath, [outfile, url]))
}

/** A route handler calls the node, in a production build without any configuration. */
export async function checkNext(tarballs: readonly string[]): Promise<void> {
  const project = await createProject(tarballs, nextPackages)
  mkdirSync(join(project, 'app'))
  writeFileSync(
    join(project, 'app/route.js'),
    `import { call } from '../call.js'
    export const POST = async (request) => new Response(await call(await request.text()))`,
  )

  const next = ['NEXT_TELEMETRY_DISABLED=1', 'node_modules/.bin/next']
  await run('env', [...next, 'build'], project)

  const server = spawn('env', [...next, 'start', '--hostname', '127.0.0.1', '--port', '0'], {
    cwd: project,
    stdio: ['ignore', 'pipe', 'inherit'],
  })
  const exit = once(server, 'exit')
  let output = ''
  server.stdout.on('data', (chunk) => {
    output += chunk
  })

  try {
    const [address] = await waitUntil(
      () => /http:\/\/127\.0\.0\.1:\d+(?=.*Ready)/s.exec(output),
      () => output,
    )
    await checkCalls(async (body) => (await fetch(address, { method: 'POST', body })).text())
  } finally {
    server.kill()
    await exit
  }
}
