import { readFileSync } from 'node:fs'
import { jobSpec } from '@quorate/jobs/internal/spec'
import { test } from 'uvu'
import { equal, is, ok, throws } from 'uvu/assert'
import { formatJobFile, parseJobFile } from './yaml.ts'

const documentation = readFileSync(new URL('../../../jobs/README.md', import.meta.url), 'utf8')

test('the documentation shows a valid file', () => {
  const [, file = ''] = /^```yaml\n(.*?)^```/ms.exec(documentation) ?? []
  is(Object.keys(parseJobFile(file, 'README.md')).length, 4)
})

test('the documentation describes all fields of a job', () => {
  const cells = [...documentation.matchAll(/^\| (`.*?`) \|/gm)].map(([, cell = '']) => cell)
  const described = cells.flatMap((cell) => [...cell.matchAll(/`(\w+)`/g)].map(([, field]) => field))

  equal(
    Object.keys(jobSpec.shape).filter((field) => !described.includes(field)),
    [],
  )
})

test('a string stays a string even if YAML could parse it as another type', () => {
  const jobs = { a: { cron: '* * * * *', command: 'yes: no\n', env: { PORT: '80', ON: 'true', EMPTY: '' } } }
  equal(parseJobFile(formatJobFile(jobs), 'jobs.yaml'), jobs)
})

test('-0 is read as 0, as JSON stores it', () => {
  const { a } = parseJobFile('a: { handler: x, input: [-0] }', 'jobs.yaml')

  equal(a, { handler: 'x', input: [0] })

  // For `equal`, 0 and -0 are the same.
  const input = a?.input as number[]
  ok(Object.is(input[0], 0))
})

test('many jobs can refer to the same YAML anchor', () => {
  const others = Array.from({ length: 200 }, (_, i) => `job${i}: { command: x, env: *common }\n`)

  const jobs = parseJobFile(
    `first: { command: x, env: &common { LANG: C } }\n${others.join('')}`,
    'jobs.yaml',
  )

  equal(jobs['job199'], { command: 'x', env: { LANG: 'C' } })
})

test('aliases cannot expand a short file into millions of values', () => {
  const levels = Array.from({ length: 6 }, (_, i) => `&l${i + 1} [${Array(10).fill(`*l${i}`).join(', ')}]`)
  throws(
    () => parseJobFile(`a: { handler: x, input: [&l0 [0], ${levels}] }`, 'jobs.yaml'),
    /alias count[^\n]*$/,
  )
})

test('an error about an alias names the file, and suggests quotes if the alias has no anchor', () => {
  throws(() => parseJobFile('a: { command: *.log }', 'jobs.yaml'), /^jobs\.yaml: .*\.log\n\n.* need quotes/)
  throws(() => parseJobFile('a: &a { input: *a }', 'jobs.yaml'), /^jobs\.yaml: .*circular/)
})

test.run()
