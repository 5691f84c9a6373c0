// Tests `connect` in a real browser, from a cross-origin page.

import { spawnSync } from 'node:child_process'
import { createServer } from 'node:http'
import { fileURLToPath } from 'node:url'
import { build } from 'esbuild'
import { chromium } from 'playwright-core'
import { test } from 'uvu'
import { equal } from 'uvu/assert'
import { patientLimits } from '../../counter.test-support.ts'
import { notes } from '../../dispatch/notes.test-support.ts'
import { DevGroup } from '../../node/dev-group.ts'
import { listen } from './listen.ts'

const executablePath = spawnSync('which', ['chromium'], { encoding: 'utf8' }).stdout.trim()
if (executablePath === '') {
  console.log('connect is not tested in a browser. It needs one: apt-get install chromium.')
}

/** The page's script. The test exposes the functions `urls`, `crash` and `report` to it. */
const pageScript = `
  import { connect } from '@quorate/client'

  const notes = connect(await urls(), { token: 'secret', responseTimeoutMs: 60_000 })
  await notes.submit.put({ key: 'a', value: { at: new Date(5), big: 2n ** 64n, bytes: Uint8Array.of(1), map: new Map([[1, 2]]) } })
  const watch = notes.watch.notes()
  const [{ after }] = (await watch.next()).value
  const types = Object.values(after).map((value) => value.constructor.name)
  const isRejected = await notes.submit.remove('none').catch((error) => notes.isRejection(error, 'not-found'))
  const counts = [await notes.submit.count(), await notes.submit.count()]
  await crash()
  await notes.submit.remove('a')
  const [{ key, after: deleted }] = (await watch.next()).value
  const size = await notes.query.size()
  await notes.close()
  await report({ isSecureContext, types, big: String(after.big), isRejected, counts, change: [key, String(deleted)], size })
`

const browserTest = executablePath === '' ? test.skip : test

browserTest('calls are typed and applied once, and a watch resumes at another node', async () => {
  const stdin = { contents: pageScript, resolveDir: fileURLToPath(new URL('.', import.meta.url)) }
  const { outputFiles } = await build({
    stdin,
    bundle: true,
    format: 'esm',
    conditions: ['@quorate/source'],
    write: false,
  })

  const site = createServer((_, response) =>
    response
      .setHeader('content-type', 'text/html')
      .end(`<script type="module">${outputFiles[0]?.text}</script>`),
  )
  const port = await listen(site, 0, '127.0.0.1')

  const group = await DevGroup.open(notes, {
    log: null,
    limits: patientLimits,
    insecure: false,
    allowedHosts: ['app.example'],
  })
  await group.createToken('ann', { role: 'client', token: 'secret' })

  const browser = await chromium.launch({
    executablePath,
    args: ['--no-sandbox', '--host-resolver-rules=MAP app.example 127.0.0.1'],
  })

  try {
    const page = await browser.newPage()
    await page.exposeFunction('urls', () => [1, 2, 3].map((nodeid) => group.url(nodeid)))

    // After the lost response, the client uses node 2.
    await page.exposeFunction('crash', () => group.crash(2))

    // The first response to `count` is lost with its connection.
    let sent = 0
    await page.routeWebSocket('**/websocket', (client) => {
      const node = client.connectToServer()
      client.onMessage((frame) => {
        if (frame.includes('/commands/count') && sent++ === 0) {
          node.onMessage((reply) => (reply.includes('"response"') ? client.close() : client.send(reply)))
        }
        node.send(frame)
      })
    })

    const reported = new Promise((resolve, reject) => {
      page.on('pageerror', reject)
      page
        .exposeFunction('report', resolve)
        .then(() => page.goto(`http://app.example:${port}/`))
        .catch(reject)
    })

    equal(await reported, {
      isSecureContext: false,
      types: ['Date', 'BigInt', 'Uint8Array', 'Map'],
      big: '18446744073709551616',
      isRejected: true,
      counts: [1, 2],
      change: ['a', 'undefined'],
      size: 0,
    })

    // `count` was called twice, and the first call was retried once.
    equal(sent, 3)
  } finally {
    await browser.close()
    await group.close()
    site.close()
  }
})

test.run()
