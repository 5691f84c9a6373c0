// `npm run docs`: regenerates the reference pages, and builds the documentation site.

import { writeFileSync } from 'node:fs'
import { join, relative } from 'node:path'
import { createCli, main } from '@quorate/server/internal/command-line'
import { root } from '@quorate/test-support/workspace'
import { generateReference } from './docs/reference.ts'
import { buildSite, html, serveSite } from './docs/site.ts'

const cli = createCli(
  'npm run docs --',
  'Updates docs/reference from the code, and builds the site with search and the API reference. Fails if a link is broken.',
)
  .option('--serve', 'then serve the site on 127.0.0.1 until Ctrl-C')
  .option('--reference', 'only update docs/reference')
  .action(async ({ serve, reference }) => {
    for (const [path, text] of await generateReference()) writeFileSync(join(root, path), text)
    if (reference) return

    await buildSite((step) => console.error(`${step} ...`))
    if (serve) (await serveSite(html)).printUrls()
    else console.log(`The site is in ${relative(root, html)}. To read it, run: npm run docs -- --serve`)
  })

await main(cli)
