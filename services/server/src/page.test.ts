// How the files of the web page are served.

import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import Fastify from 'fastify'
import { test } from 'uvu'
import { equal, is, match } from 'uvu/assert'
import { pageRoutes } from './page.ts'

test('the page may use only its own files, and browsers may cache /assets for a year', async () => {
  const parent = mkdtempSync(join(tmpdir(), 'quorate-page-'))
  const folder = join(parent, 'page')
  mkdirSync(join(folder, 'assets'), { recursive: true })
  writeFileSync(join(parent, 'secret'), 'not for the page')
  writeFileSync(join(folder, 'index.html'), 'the page')
  writeFileSync(join(folder, 'assets/main-1a2b.js'), 'the program')
  const app = Fastify()
  pageRoutes(app, folder)
  const page = await app.inject('/')
  equal([page.payload, page.headers['cache-control']], ['the page', 'no-cache'])
  match(`${page.headers['content-type']}`, 'text/html')
  match(`${page.headers['content-security-policy']}`, "default-src 'self'")
  const program = await app.inject('/assets/main-1a2b.js')
  equal(
    [program.payload, program.headers['cache-control']],
    ['the program', 'public, max-age=31536000, immutable'],
  )
  // The slashes are encoded, because `inject` itself would resolve `../`.
  is((await app.inject('/assets/..%2f..%2fsecret')).statusCode, 403)
  for (const name of ['', 'none.js']) is((await app.inject(`/assets/${name}`)).statusCode, 404)
  const headers = { 'if-none-match': page.headers.etag }
  is((await app.inject({ url: '/', headers })).statusCode, 304)
  await app.close()
  rmSync(parent, { recursive: true })
})

test('without the files, the answer says how to build them', async () => {
  const app = Fastify()
  pageRoutes(app, '/nowhere')
  match((await app.inject('/')).json().message, 'npm run build')
  await app.close()
})

test.run()
