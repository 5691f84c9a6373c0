import { readFileSync } from 'node:fs'
import { jobSpec } from '@quorate/jobs/internal/spec'
import { test } from 'uvu'
import { equal, is, ok, throws } from 'uvu/assert'
import { type FileJob, formatJobFile, parseJobFile } from './yaml.ts'

const guide = readFileSync(new URL('../../../../docs/services/jobs.md', import.meta.url), 'utf8')
const reference = readFileSync(new URL('../../../../docs/reference/jobs.md', import.meta.url), 'utf8')

test('the documentation shows a valid file', () => {
  const [, file = ''] = /^```yaml\n(.*?)^```/ms.exec(guide) ?? []
  is(Object.keys(parseJobFile(file, 'jobs.yaml')).length, 4)
})

test('the documentation describes all fields of a job', () => {
  const cells = [...reference.matchAll(/^\| (`.*?`) \|/gm)].map(([, cell = '']) => cell)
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

/** Parses a file with a single job, whose fields are these lines. */
function parseJob(...lines: string[]): FileJob | undefined {
  const fields = lines.map((line) => `  ${line}\n`).join('')
  return parseJobFile(`a:\n${fields}`, 'jobs.yaml')['a']
}

test('a value that starts with ! must be quoted, because YAML would drop its first word', () => {
  throws(() => parseJob('command: ! test -e /x && echo absent'), /^jobs\.yaml, line 2: .*! .*quotes/)
  throws(() => parseJob('command: x', 'env:', '  PASSWORD: !secret shop'), /^jobs\.yaml, line 4: .*tag/)
  throws(() => parseJob('command: x', 'env: !include { A: b }'), /line 3: .*tag/)
  throws(() => parseJob('handler: x', 'input: !!binary aGk='), /line 3: .*tag/)

  is(parseJob("command: '! test -e /x'")?.command, '! test -e /x')
  is(parseJob('command: test ! -e /x')?.command, 'test ! -e /x')
  is(parseJob('handler: x', 'input: !!str 5')?.input, '5')
})

test('lines are joined only if the file asks for it', () => {
  throws(() => parseJob('command:', '  cd /tmp', '  echo done'), /^jobs\.yaml, line 3: .* \| /)
  throws(() => parseJob('command: tar c \\', '  /srv'), /line 2: .* \| /)
  throws(() => parseJob('command: "cd /tmp', '  echo done"'), /line 2: .* \| /)
  throws(() => parseJob("command: 'cd /tmp \\", "  echo done'"), /line 2: .* \| /)

  is(parseJob('command: |', '  cd /tmp', '  echo done')?.command, 'cd /tmp\necho done\n')
  is(parseJob('command: >', '  tar c', '  /srv')?.command, 'tar c /srv\n')
  is(parseJob('command: "tar c \\', '  /srv"')?.command, 'tar c /srv')
  is(parseJob('command: "cd /tmp', '', '  echo done"')?.command, 'cd /tmp\necho done')
  is(parseJob('command:', '  one line')?.command, 'one line')
  is(parseJob('command: x', 'description: Saves', '  the mail')?.description, 'Saves the mail')
})

test('a value that starts with & must be quoted, unless an alias refers to it', () => {
  throws(() => parseJob('command: x', 'env:', '  PASSWORD: &open sesame'), /line 4: .*& .*quotes/)
  throws(() => parseJob('command: &>/dev/null backup'), /line 2: .*& .*quotes/)

  equal(parseJob('command: x', 'env: &unused { A: &host db, B: *host }')?.env, { A: 'db', B: 'db' })
})

test('a comment cannot cut off a part of a value', () => {
  throws(() => parseJob('command: echo "see # 12"'), /line 2: .*comment.*quotes/)
  throws(() => parseJob('command: x', 'env:', '  CHANNEL: team #ops'), /line 4: .*comment.*quotes/)
  throws(() => parseJob('handler: x', 'input:', '  colour: #fff'), /line 4: .*comment.*quotes/)

  equal(parseJob(String.raw`command: echo "it's" \" a#b #ann's`, 'retries: 3 #three', 'env:', '  A: b # c'), {
    command: String.raw`echo "it's" \" a#b`,
    retries: 3,
    env: { A: 'b' },
  })
})

test('a comma in braces cannot cut off a part of a value', () => {
  throws(() => parseJob('handler: x', 'input: { hosts: a,b }'), /line 3: .*no value.*quotes/)
})

test('names and numbers with a leading zero keep their spelling', () => {
  const names = ['007', '1.10', 'null', 'True', '0x10']
  const file = names.map((name) => `${name}: { command: x }\n`).join('')
  equal(Object.keys(parseJobFile(file, 'jobs.yaml')), names)

  equal(parseJob('handler: x', 'input: [01234, 0, 0.5, 1:30, no]')?.input, ['01234', 0, 0.5, '1:30', 'no'])
  throws(() => parseJob('command: x', 'retries: 010'), /a\.retries: .*number/)
})

test('a file cannot define a job twice, or have a second document', () => {
  throws(() => parseJobFile("1: { command: x }\n'1': { command: y }", 'jobs.yaml'), /unique/)
  throws(() => parseJobFile('a: { command: x }\n---\nb: { command: y }', 'jobs.yaml'), /line 2: .*Remove/)

  equal(parseJobFile('---\na: { command: x }\n...\n', 'jobs.yaml'), { a: { command: 'x' } })
})

test('every string survives an export', () => {
  const pieces = [...' \n\t\r!&*#"\'\\|>,:-\x1b\ufeff', '007', 'null', '<<', 'long '.repeat(20)]
  const texts = pieces.flatMap((a) => pieces.flatMap((b) => pieces.map((c) => a + b + c)))
  const embedded = pieces.flatMap((a) => pieces.map((b) => `${'long '.repeat(9)}\x1b${a}${b}x`))
  const input = { texts, embedded, keys: Object.fromEntries(pieces.map((piece) => [piece, { a: 1 }])) }
  const jobs = { '007': { handler: 'x', input }, quote: { command: 'echo "a # b' } }

  equal(parseJobFile(formatJobFile(jobs), 'jobs.yaml'), jobs)
})

test.run()
