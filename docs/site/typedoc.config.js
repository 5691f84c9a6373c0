// The API reference. It reads the built declarations, because TypeDoc cannot use the workspace's
// TypeScript 7.

import { readFileSync, realpathSync } from 'node:fs'
import { join } from 'node:path'
import { Comment } from 'typedoc'

/** The modules that applications import. */
const modules = [
  'core',
  'core/cron',
  'core/ports',
  'core/contracts',
  'server',
  'server/conventions',
  'server/http',
  'monitor',
  'monitor/systemd',
  'client',
  'client/base',
  'testkit',
  'testkit/service',
  'storage',
  'cpg-transport',
  'cmap-config',
  'lease',
  'lease/process',
].map((name) => {
  const [, folder, subpath] = /^([^/]+)(.*)/.exec(name)
  const path = realpathSync(`../../node_modules/@quorate/${folder}`)
  const { description, exports } = JSON.parse(readFileSync(join(path, 'package.json'), 'utf8'))
  return {
    name: `@quorate/${name}`,
    description: subpath === '' ? description : `A further entry point of \`@quorate/${folder}\``,
    file: join(path, exports[`.${subpath}`].types),
  }
})

export default {
  name: 'API reference',
  entryPoints: modules.map(({ file }) => file),
  tsconfig: 'tsconfig.json',
  plugin: ['typedoc-plugin-markdown', adapt],
  out: 'dist/pages/api',
  entryFileName: 'index.md',
  readme: 'none',
  disableSources: true,
  excludeInternal: true,
  excludeExternals: true,
  externalPattern: ['**/node_modules/**'],
  excludeScopesInPaths: true,
  validation: { notExported: false },
  treatWarningsAsErrors: true,
  hidePageHeader: true,
  pageTitleTemplates: { member: ({ rawName }) => rawName.replace(/<.*/s, '') },
  useCodeBlocks: true,
  expandObjects: true,
  expandParameters: true,
  sanitizeComments: true,
  parametersFormat: 'table',
  indexFormat: 'table',
}

function adapt({ converter, renderer }) {
  // Each module gets the name and the description of its package, instead of its path.
  converter.on('resolveBegin', ({ project }) => {
    for (const module of project.children) {
      const { name, description } = modules.find(({ file }) =>
        file.replace(/(\/index)?\.d\.ts$/, '').endsWith(module.name),
      )
      module.name = name
      module.comment = new Comment([{ kind: 'text', text: description }])
    }
  })
  // VitePress would take the page of the type `Index` for the index of its folder.
  renderer.on('endPage', (page) => {
    page.contents = page.contents.replaceAll(/\bIndex\.md/g, 'Index.html')
  })
}
