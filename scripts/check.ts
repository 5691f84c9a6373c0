// `npm run check`: runs the tests of scripts/checks, except the long ones.

import { createCli, main } from '@quorate/server/internal/command-line'
import { isCheck, selectTests } from './test/files.ts'
import { runTests } from './test/run.ts'

const cli = createCli(
  'npm run check --',
  "Checks types, format, lint, import rules, unused code, and the documentation's examples and links. Writes nothing.",
).action(async () => {
  const { failed } = await runTests(selectTests({}).filter(isCheck))
  if (failed > 0) process.exitCode = 1
})

await main(cli)
