// Bundles the CLI for the Debian package, in the form that chunks.ts describes. This halves its startup time
// even without the code cache, because Node.js no longer has to load a thousand modules.

import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { run } from '@quorate/test-support/tools'
import { root } from '@quorate/test-support/workspace'
import { build as buildFile } from 'esbuild'
import { build, parseAst, Visitor } from 'vite'
import { chunkWrapper, importParameter } from './chunks.ts'

/**
 * Writes the chunks, their caches, the licences of their libraries and the entry point main.cjs into `folder`.
 *
 * @param node path of the package's Node.js
 */
export async function bundleCli(folder: string, node: string): Promise<void> {
  await writeChunks(folder)

  const chunks = readdirSync(folder).filter((name) => name.endsWith('.js'))
  await run(node, [join(root, 'scripts/deb/write-caches.ts'), ...chunks], folder)

  await buildFile({
    entryPoints: [join(root, 'scripts/deb/main.ts')],
    outfile: join(folder, 'main.cjs'),
    bundle: true,
    platform: 'node',
    target: 'node26',
  })
}

async function writeChunks(folder: string): Promise<void> {
  await build({
    root: join(root, 'services/quorate'),
    logLevel: 'warn',
    plugins: [{ name: 'dynamic imports', renderChunk: replaceDynamicImports }],
    ssr: { noExternal: true, resolve: { mainFields: ['main'], conditions: ['@quorate/source', 'node'] } },
    build: {
      ssr: 'src/run-process.ts',
      outDir: folder,
      emptyOutDir: true,
      target: 'node26',
      license: { fileName: 'licenses.md' },
      rolldownOptions: {
        output: {
          format: 'cjs',
          exports: 'named',
          strict: true,
          entryFileNames: '[name].js',
          chunkFileNames: '[name].js',
          postBanner: chunkWrapper.start,
          postFooter: chunkWrapper.end,
          // V8 keeps the source in memory, and needs two bytes for each character unless all fit into one.
          comments: false,
          minify: { compress: false, mangle: false, codegen: { removeWhitespace: false, asciiOnly: true } },
        },
      },
    },
  })
}

/** Replaces each `import()` that remains after bundling, such as that of a user's machine. */
function replaceDynamicImports(code: string): string {
  const positions: number[] = []
  const recordPosition = ({ start }: { start: number }) => void positions.push(start)
  new Visitor({ ImportExpression: recordPosition }).visit(parseAst(code))

  // Going backwards keeps the remaining positions valid.
  return positions.reduceRight(
    (text, start) => text.slice(0, start) + importParameter + text.slice(start + 'import'.length),
    code,
  )
}
