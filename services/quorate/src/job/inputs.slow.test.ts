// Jobs that would not do what their author meant are rejected or reported, wherever they enter.

import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { JobClient, type JobSpec } from '@quorate/client'
import { protocolVersions } from '@quorate/core/internal'
import { temporaryFolder } from '@quorate/test-support/temporary-folder'
import { waitUntil } from '@quorate/test-support/wait-until'
import { suite } from 'uvu'
import { equal, is, match } from 'uvu/assert'
import { finish, type Nodes, start, timeouts, token, urlsOf } from '../program.test-support.ts'
import { openJobNodes } from './nodes.test-support.ts'
import { parseJobFile } from './yaml.ts'

const test = suite<{ nodes: Nodes; client: JobClient }>('job inputs')

const directory = temporaryFolder('job')
const oldSpec = { cron: '0 9 * * *', timeZone: 'BST', command: 'pwd', directory: directory.slice(1) }

/** Stores the job `old` as an earlier release could, and then lets the group switch to the latest protocol. */
async function openUpgradedNodes(): Promise<Nodes> {
  const { highest } = protocolVersions
  let nodes: Nodes

  Object.assign(protocolVersions, { highest: 3 })
  try {
    nodes = await openJobNodes()
    const { submit } = nodes.node(1).replica.part('jobs')
    await submit.put({ name: 'old', spec: oldSpec, condition: 'any', by: 'ann' })
  } finally {
    Object.assign(protocolVersions, { highest })
  }

  await nodes.crash(3)
  await nodes.restart(3)
  await waitUntil(() => nodes.nodes.every(({ replica }) => replica.status.versions.protocol === highest))
  return nodes
}

test.before(async (context) => {
  context.nodes = await openUpgradedNodes()
  context.client = new JobClient({ urls: urlsOf(context.nodes), token, ...timeouts })
})

test.after(async ({ nodes, client }) => {
  await client.close()
  await nodes.close()
})

async function runWithInput(input: string, ...args: string[]) {
  const { code, out, problems } = start(['job', ...args], { input })
  return { code: await code, text: out.join('\n'), problems: problems.join('\n') }
}

const importCrontab = (crontab: string, ...options: string[]) =>
  runWithInput(crontab, 'import', 'crontab', '-', '--time-zone', 'UTC', ...options)

test('a crontab whose lines end with carriage returns is rejected, and the message names them', async () => {
  for (const crontab of ['# Nightly\r0 2 * * * a\r', '0 2 * * * a\r0 3 * * * b\r']) {
    const { code, text, problems } = await importCrontab(crontab, '--user=ann')

    equal([code, text], [1, ''])
    match(problems, /carriage returns/)
  }
})

const misleadingJobs = [
  { fields: { timeZone: 'BST' }, option: '--time-zone=BST', problem: /'BST' is ambiguous.*Europe\/London/ },
  { fields: { directory: 'tmp' }, option: '--directory=tmp', problem: /must be an absolute path/ },
]

for (const { fields, option, problem } of misleadingJobs) {
  test(`the CLI, the client and the service reject a job with ${option}`, async ({ client }) => {
    const spec: JobSpec = { cron: '0 9 * * *', command: 'pwd', ...fields }

    const added = await finish('job', 'add', 'a', '--cron', '0 9 * * *', option, '--', 'pwd')
    const applied = await runWithInput(JSON.stringify({ a: spec }), 'apply', '-', '--yes')
    const putError = await client.put('a', spec).catch((error) => error)

    equal([added.code, applied.code, putError.code], [2, 1, 'bad-request'])
    for (const message of [added.problems.join(), applied.problems, putError.message]) match(message, problem)
    is((await finish('job', 'export', 'a')).out.join(), '{}')
  })
}

test('a stored job with an abbreviated time zone and a relative directory keeps running', async ({
  client,
}) => {
  const job = await client.get('old')
  const run = await finish('job', 'run', 'old', '--wait')

  equal(job?.spec, oldSpec)
  equal(
    job?.next.map((timeMs) => new Date(timeMs).getUTCHours()),
    Array(10).fill(3),
  )
  equal([run.code, (await finish('job', 'logs', 'old')).out], [0, [directory]])
})

test('import rejects an ambiguous time zone', async () => {
  const withOption = await importCrontab('0 9 * * * true\n', '--user', 'ann', '--time-zone', 'BST')
  const withVariable = await importCrontab('CRON_TZ=BST\n0 9 * * * true\n', '--user', 'ann')

  equal([withOption.code, withVariable.code], [2, 1])
  for (const { problems } of [withOption, withVariable]) match(problems, /ambiguous.*Europe\/London/)
})

test('import does not guess whether a crontab names users', async () => {
  const crontab = '0 1 * * * root echo rotate\n0 2 * * * shop-deploy echo backup\n'

  for (const input of [crontab, '0 1 * * * /usr/bin/backup\n']) {
    const { code, text, problems } = await importCrontab(input)
    equal([code, text], [2, ''])
    match(problems, /--system.*--user/)
  }

  equal(parseJobFile((await importCrontab(crontab, '--system')).text, 'imported'), {
    echo: { cron: '0 1 * * *', command: 'echo rotate', user: 'root', whenLost: 'fail' },
    'echo-2': { cron: '0 2 * * *', command: 'echo backup', user: 'shop-deploy', whenLost: 'fail' },
  })
})

test('import reports each entry that it skips, and fails', async () => {
  const lines = [
    '0 2 * * * echo kept',
    '*/90 * * * * echo step',
    '0~30 4 * * * echo random-minute',
    'RANDOM_DELAY=30',
    '*/5 * * * * echo delayed',
    '@reboot echo boot',
  ]

  const { code, text, problems } = await importCrontab(`${lines.join('\n')}\n`, '--user', 'ann')

  is(code, 1)
  equal(
    [...problems.matchAll(/line (\d): skipped '(.*?)', because /g)].map(([, number, line]) => [number, line]),
    [2, 3, 5, 6].map((number) => [`${number}`, lines[number - 1]]),
  )
  match(problems, /4 lines could not be translated/)
  equal(Object.keys(parseJobFile(text, 'imported')), ['echo'])
})

test('import warns that nobody gets mail, but succeeds', async () => {
  const withMail = await importCrontab('MAILTO=ann\n0 2 * * * backup\n', '--user', 'ann')
  const withoutMail = await importCrontab('MAILTO=""\n0 2 * * * backup\n', '--user', 'ann')

  equal([withMail.code, withoutMail.code, withoutMail.problems], [0, 0, ''])
  match(withMail.problems, /line 1: .*no mail/)
})

test('import skips an entry with more than five time fields', async () => {
  for (const schedule of ['*/10 * * * * *', '0 30 2 * * 1-5', '0 0 9 * * MON-FRI', '0 0 9 1 * ? 2099']) {
    for (const [user, ...options] of [
      ['', '--user=ann'],
      ['root ', '--system'],
    ]) {
      const { code, text, problems } = await importCrontab(`${schedule} ${user}poll\n`, ...options)

      equal([code, text.includes('command:')], [1, false], schedule)
      match(problems, /line 1: skipped .*more than five time fields/)
    }
  }
})

test('import keeps a command that only starts like a time field', async () => {
  const { text } = await importCrontab('0 2 * * * 7z a b\n0 2 * * * monit\n@daily 42\n', '--user=ann')

  equal(Object.keys(parseJobFile(text, 'imported')), ['42', '7z', 'monit'])
})

for (const [schedule, meaning, interval] of [
  ['*/90 * * * *', '0 * * * *', '90m'],
  ['30 */48 * * *', '30 0 * * *', '48h'],
  ['5,10-50/120 3 * * *', '5,10 3 * * *', '120m'],
  ['0 0 */45 * *', '0 0 1 * *', '45d'],
  ['0 0 * * */14', '0 0 * * 0', '14d'],
  ['0 0 1 */24 *', '0 0 1 1 *', '730d'],
] as const) {
  test(`the error about '${schedule}' suggests what cron does with it, or an interval`, async () => {
    const imported = await importCrontab(`${schedule} poll\n`, '--user=ann')
    const added = await finish('job', 'add', 'a', '--cron', schedule, '--', 'poll')

    for (const message of [imported.problems, added.problems.join()]) {
      match(message, `cron reads it as '${meaning}'`)
      match(message, `every: ${interval}`)
    }

    is((await importCrontab(`${meaning} poll\n`, '--user=ann')).code, 0)
    equal(parseJobFile(`a: { command: poll, every: ${interval} }`, 'file')['a']?.every, interval)
  })
}

async function importWithTz(tz: string) {
  const original = process.env['TZ']
  process.env['TZ'] = tz

  try {
    return await runWithInput('0 2 * * * a\n0 3 * * * b\n', 'import', 'crontab', '-', '--user=ann')
  } finally {
    if (original === undefined) delete process.env['TZ']
    else process.env['TZ'] = original
  }
}

test("import finds the host's time zone if TZ names a file", async () => {
  const zoneFile = join(directory, 'zoneinfo/Asia/Tokyo')
  mkdirSync(join(zoneFile, '..'), { recursive: true })
  writeFileSync(zoneFile, '')
  symlinkSync(zoneFile, join(directory, 'localtime'))

  for (const tz of [`:${directory}/localtime`, zoneFile, ':Asia/Tokyo', 'posix/Asia/Tokyo']) {
    const { code, text } = await importWithTz(tz)

    is(code, 0, tz)
    is(parseJobFile(text, 'imported')['a']?.timeZone, 'Asia/Tokyo')
  }
})

test('import asks once for a time zone that has no name', async () => {
  writeFileSync(join(directory, 'copied-localtime'), '')

  for (const tz of ['CET-1CEST', 'JST-9', 'Mars/Olympus', `:${directory}/copied-localtime`, ':/nowhere']) {
    const { code, text, problems } = await importWithTz(tz)

    equal([code, text], [2, ''], tz)
    match(problems, /^[^\n]*--time-zone Europe\/Berlin[^\n]*\nSee /)
  }
})

test('the usual spellings of a time are stored in one form', async ({ client }) => {
  for (const time of ['2099-01-01T03:00:00+0100', '2099-01-01 03:00:00+01', '2099-01-01T02:00Z']) {
    await client.put('sent', { command: 'pwd', at: time, expires: time })
    await finish('job', 'add', 'added', '--replace', '--at', time, '--', 'pwd')
    await runWithInput(`applied:\n  command: pwd\n  at: ${time}\n`, 'apply', '-', '--yes')

    const at = '2099-01-01T02:00:00Z'
    equal((await client.get('sent'))?.spec, { command: 'pwd', at, expires: at })
    for (const name of ['sent', 'added', 'applied']) {
      const job = await client.get(name)
      equal([job?.spec.at, job?.next], [at, [Date.parse(at)]])
      await client.delete(name)
    }
  }
})

test('a time in the full form is stored as it is, so that applying a file again changes nothing', async ({
  client,
}) => {
  const at = '2099-01-01T03:00:00.000+01:00'
  await client.put('full', { command: 'pwd', at })

  is((await client.get('full'))?.spec.at, at)
})

test('a time without a zone, or on a day that does not exist, is rejected', async () => {
  const add = async (at: string) => (await finish('job', 'add', 'a', '--at', at, '--', 'pwd')).problems.join()

  match(await add('2099-01-01 02:00'), /must have a time zone, such as 2099-01-01T02:00:00Z/)
  match(await add('2099-02-30 02:00Z'), /must be a time/)
})

test.run()
