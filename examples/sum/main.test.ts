import { readFileSync } from 'node:fs'
import { run } from '@quorate/test-support/tools'
import { test } from 'uvu'
import { is, ok } from 'uvu/assert'

const read = (path: string): string => readFileSync(path, 'utf8')

test('the README shows both files of this example', () => {
  for (const file of ['sum.ts', 'main.ts']) {
    ok(read('README.md').includes(`\`\`\`ts\n${read(`examples/sum/${file}`)}\`\`\``), file)
  }
})

test('it prints what its comments say, and exits', async () => {
  const expected = read('examples/sum/main.ts').match(/(?<=\) \/\/ )\d+/g) ?? []
  is(await run(process.execPath, [...process.execArgv, 'examples/sum/main.ts']), `${expected.join('\n')}\n`)
})

test.run()
