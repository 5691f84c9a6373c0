// Builds the page into a single module, dist/files.js, and configures the development server.

import { mkdirSync, renameSync, writeFileSync } from 'node:fs'
import { extname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { defaultClientConditions, defineConfig, type Plugin } from 'vite'

/** The node that serves the page's requests during `npx vite services/page`. */
const proxyTarget = process.env['QUORATE_URL'] ?? 'http://127.0.0.1:8090'

const contentTypes: Readonly<Record<string, string>> = {
  '.html': 'text/html; charset=utf-8',
  '.css': 'text/css; charset=utf-8',
  '.js': 'text/javascript; charset=utf-8',
  '.svg': 'image/svg+xml',
}

/** The licences of the bundled libraries require every copy to include the notices in this file. */
const licensesFile = 'licenses.md'

/** Replaces a file in dist/ atomically, because a node in another test may be loading it. */
function writeDist(name: string, text: string): void {
  const folder = fileURLToPath(new URL('dist/', import.meta.url))
  const path = join(folder, name)
  const temporaryPath = `${path}.${process.pid}`

  mkdirSync(folder, { recursive: true })
  writeFileSync(temporaryPath, text)
  renameSync(temporaryPath, path)
}

/** Writes all of the page's files into the one module that `loadPageFiles` imports. */
const writeModule: Plugin = {
  name: 'write-module',
  enforce: 'post',
  generateBundle: {
    // Vite completes dynamic imports in its own hook, which must run first.
    order: 'post',
    handler(_, { [licensesFile]: notices, ...bundle }) {
      const files = Object.entries(bundle).map(([name, file]) => {
        const type = contentTypes[extname(name)]
        if (type === undefined) {
          return this.error(`${name} is not a known type of text file. Add it to contentTypes`)
        }

        const content = file.type === 'chunk' ? file.code : file.source
        return [name, { type, text: Buffer.from(content).toString() }]
      })
      writeDist('files.js', `export const files = new Map(${JSON.stringify(files)})\n`)

      if (notices?.type === 'asset') {
        writeDist(licensesFile, `${notices.source}`)
      } else {
        this.error(`${licensesFile} is missing`)
      }
    },
  },
}

export default defineConfig({
  plugins: [writeModule],
  base: './',
  // Resolve workspace packages to their sources, so that they need not be built first.
  resolve: { conditions: ['@quorate/source', ...defaultClientConditions] },
  build: {
    write: false,
    license: { fileName: licensesFile },
    target: 'es2022',
    modulePreload: false,
    rolldownOptions: { checks: { bundlerTimings: false } },
  },
  server: {
    proxy: { '^/(commands/|queries/|watches/|openapi.json)': proxyTarget },
  },
})
