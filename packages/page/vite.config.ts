import { mkdirSync, renameSync, writeFileSync } from 'node:fs'
import { extname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { defaultClientConditions, defineConfig, type Plugin } from 'vite'

/** Node that serves the page's requests during `npx vite packages/page`. */
const target = process.env['QUORATE_URL'] ?? 'http://127.0.0.1:8090'

const types: Readonly<Record<string, string>> = {
  '.html': 'text/html; charset=utf-8',
  '.css': 'text/css; charset=utf-8',
  '.js': 'text/javascript; charset=utf-8',
  '.svg': 'image/svg+xml',
}

/** The licences of the bundled libraries require these notices in each copy. */
const licenses = 'licenses.md'

/** Replaces a file in dist/ in one step, because a node of another test may be loading it. */
function writeDist(name: string, text: string): void {
  const folder = fileURLToPath(new URL('dist/', import.meta.url))
  const path = join(folder, name)
  mkdirSync(folder, { recursive: true })
  writeFileSync(`${path}.${process.pid}`, text)
  renameSync(`${path}.${process.pid}`, path)
}

/** Writes all files of the page into the one module that `loadPageFiles` imports. */
const writeModule: Plugin = {
  name: 'write-module',
  enforce: 'post',
  generateBundle: {
    // Vite completes dynamic imports in its own hook, which must run first.
    order: 'post',
    handler(_, { [licenses]: notices, ...bundle }) {
      const files = Object.entries(bundle).map(([name, file]) => {
        const type =
          types[extname(name)] ?? this.error(`${name} is not of a known type of text. Add it to types`)
        return [name, { type, text: Buffer.from(file.type === 'chunk' ? file.code : file.source).toString() }]
      })
      writeDist('files.js', `export const files = new Map(${JSON.stringify(files)})\n`)
      writeDist(
        licenses,
        notices?.type === 'asset' ? `${notices.source}` : this.error(`${licenses} is missing`),
      )
    },
  },
}

export default defineConfig({
  plugins: [writeModule],
  base: './',
  // Other packages of the workspace need not be built first.
  resolve: { conditions: ['@quorate/source', ...defaultClientConditions] },
  build: {
    write: false,
    license: { fileName: licenses },
    target: 'es2022',
    modulePreload: false,
    rolldownOptions: { checks: { bundlerTimings: false } },
  },
  server: {
    proxy: { '^/(commands/|queries/|watches/|openapi.json)': target },
  },
})
