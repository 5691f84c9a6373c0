// Tests how the web page's files are served.

import Fastify from 'fastify'
import { test } from 'uvu'
import { equal, is, match } from 'uvu/assert'
import { addPageRoutes } from './page.ts'

test('the page may use only its own files, and browsers may cache /assets for a year', async () => {
  const files = new Map([
    ['index.html', { type: 'text/html', text: 'the page' }],
    ['assets/main-1a2b.js', { type: 'text/javascript', text: 'the program' }],
  ])
  const app = Fastify()
  addPageRoutes(app, async () => files)

  const page = await app.inject('/')
  equal([page.payload, page.headers['cache-control']], ['the page', 'no-cache'])
  match(`${page.headers['content-type']}`, 'text/html')
  match(`${page.headers['content-security-policy']}`, "default-src 'self'")

  const script = await app.inject('/assets/main-1a2b.js')
  equal(
    [script.payload, script.headers['cache-control']],
    ['the program', 'public, max-age=31536000, immutable'],
  )

  for (const name of ['', 'none.js', '..%2findex.html']) {
    is((await app.inject(`/assets/${name}`)).statusCode, 404)
  }

  await app.close()
})

test('if the files are missing, the response says how to build them', async () => {
  const app = Fastify()
  addPageRoutes(app, async () => null)

  match((await app.inject('/')).json().message, 'npm run build')

  await app.close()
})

test.run()
