// Checks that the whole command tree follows one set of conventions: verbs, help, units and `--dry-run`.

import { execFile } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import type { Setting } from '@quorate/client'
import { MemoryMap } from '@quorate/cmap-config'
import { DevGroup } from '@quorate/server'
import type { AnyCommand, Io } from '@quorate/server/internal/command-line'
import { waitUntil } from '@quorate/test-support/wait-until'
import { suite } from 'uvu'
import { equal, is, match, ok } from 'uvu/assert'
import { finish, type Nodes, start, token } from '../../services/quorate/src/program.test-support.ts'
import { createQuorate } from '../../services/quorate/src/program.ts'
import { service } from '../../services/quorate/src/serve.ts'
import { version } from '../../services/quorate/src/version.ts'

const usageExitCode = 2
const notFoundExitCode = 3
const conflictExitCode = 4

const test = suite('sweep of the conventions')
const map = new MemoryMap()
let nodes: Nodes
let tree: { words: string[]; command: AnyCommand }[]

const listCommands = (parent: AnyCommand, parentWords: readonly string[] = []): typeof tree =>
  parent.commands.flatMap((command) => {
    const words = [...parentWords, command.name()]
    return [{ words, command }, ...listCommands(command, words)]
  })

test.before(async () => {
  const optionsOf = (nodeid: number) => ({ map: nodeid === 1 ? map : new MemoryMap() })
  nodes = await DevGroup.open(service, { log: null, limits: { deadlineMs: 60_000 }, optionsOf })
  await nodes.createToken('ann', { role: 'operator', token })
  Object.assign(process.env, { QUORATE_URL: nodes.url(1), QUORATE_TOKEN: token })
  tree = listCommands(await createQuorate(['serve', 'doctor', 'cluster', 'job'], {} as Io))
})

test.after(() => nodes.close())

/** Runs a command that must succeed. Returns its output. */
async function run(args: readonly string[], input = ''): Promise<string> {
  const { code, out, problems } = start(args, { input })
  is(await code, 0, `${args.join(' ')}: ${problems}`)
  return out.join('\n')
}

const readUsage = async (...args: string[]): Promise<string | undefined> => (await run(args)).split('\n')[0]

test('all nouns accept the same verbs, and completion knows them', async () => {
  let cases = 0

  for (const verbs of [
    ['ls', 'list'],
    ['get', 'show'],
    ['put', 'set'],
    ['add', 'create'],
    ['delete', 'rm', 'del', 'remove', 'revoke', 'unset'],
  ]) {
    for (const { words } of tree.filter(({ command }) => verbs.includes(command.name()))) {
      // Not every noun has to accept 'revoke' and 'unset', so the slice leaves them out.
      for (const verb of verbs.slice(0, 4)) {
        const noun = words.slice(0, -1)

        is(await readUsage(...noun, verb, '--help'), await readUsage(...words, '--help'))
        match(await run(['complete', '--', ...noun, verb]), verb)
        is(await run(['complete', '--', ...noun, verb, '--he']), '--help')

        cases++
      }
    }
  }

  ok(cases >= 50, `Only ${cases} cases`)
})

test('help COMMAND prints the help of each command, and completion follows it', async () => {
  is(await run(['help']), await run(['--help']))

  const visible = tree.filter(({ command }) =>
    command.parent?.createHelp().visibleCommands(command.parent).includes(command),
  )

  for (const { words } of visible.filter(({ words }) => words[0] !== 'help')) {
    const noun = words.slice(0, -1)
    const verb = `${words.at(-1)}`
    const usage = await readUsage(...words, '--help')

    is(await readUsage('help', ...words), usage)
    is(await readUsage(...noun, 'help', verb), usage)
    match(await run(['complete', '--', 'help', ...words]), verb)
  }

  is((await finish('help', 'kv', 'nothing')).code, usageExitCode)
})

test('version prints the version', async () => {
  equal([await run(['version']), await run(['--version'])], [version, version])
})

test("the CLI of a user's service has the same conventions", async () => {
  const main = fileURLToPath(new URL('../../examples/live-limits/main.ts', import.meta.url))
  const args = [...process.execArgv, main, 'help', 'token', 'list']

  const { stdout } = await promisify(execFile)(process.execPath, args)

  match(stdout, /^Usage: \S+ token ls/)
})

const durations = {
  '250ms': 250,
  '90s': 90_000,
  '5m': 300_000,
  '0.5s': 500,
  '2h 30m': 9_000_000,
  '1d': 86_400_000,
}

test('each duration option accepts the same units', async () => {
  let cases = 0

  for (const { words, command } of tree) {
    for (const { flags, long, required, description, parseArg } of command.options) {
      const title = `${words.join(' ')} ${flags}`

      ok(!/-(ms|seconds|bytes|mb)$/.test(`${long}`), `${title} has a unit in its name`)

      const isDuration = /<(duration|s|ms)>|ttl|timeout/.test(flags) || /seconds(?! since)/.test(description)
      if (!required || !isDuration) continue
      match(title, /<duration>$/)

      for (const [text, ms] of Object.entries({ ...durations, '90': 90_000 })) {
        if (parseArg !== undefined) is(parseArg(text, undefined), ms, `${title}: ${text}`)
        // The job's schema parses these, and each field has a range.
        else if (ms >= 60_000) await run([...words, '--replace', `${long}=${text}`, 'units', '--', 'true'])
      }

      cases++
    }
  }

  ok(cases >= 14, `Only ${cases} options`)
})

test('each setting that is a duration or size accepts units, from the CLI and from the map', async () => {
  const settings: Setting[] = JSON.parse(await run(['config', 'ls', '--json']))
  let cases = 0

  for (const { name, key, description, default: initial } of settings) {
    const isSize = /bytes|size|characters|quota/i.test(`${name} ${description}`)
    if (typeof initial !== 'number' || !(isSize || name.includes('Ms'))) continue

    const unit = name.includes('Ms') ? { symbol: 's', factor: 1_000 } : { symbol: 'KiB', factor: 1_024 }
    const format = (value: number): string => `${value / unit.factor}${unit.symbol}`
    await run(['config', 'set', name, format(initial)])

    is(await run(['config', 'get', name]), `${initial}`, name)

    if (['http.deadlineMs', 'limits.logBytesMax', 'store.bytesMax'].includes(name)) {
      await map.set(key, 'string', format(initial * 2))
      const read = async (): Promise<Setting> => JSON.parse(await run(['config', 'get', name, '--json']))
      await waitUntil(() => read().then(({ value, rejection }) => value !== initial || rejection !== null))

      is((await read()).value, initial * 2, name)
    }

    cases++
  }

  ok(cases >= 23, `Only ${cases} settings`)

  // A unit of the wrong kind is rejected.
  for (const [name, value] of [
    ['store.bytesMax', '5h'],
    ['locks.ttlMsMax', '2GiB'],
    ['locks.locksMax', '5m'],
  ] as const) {
    is((await finish('config', 'set', name, value)).code, usageExitCode, name)
  }
})

test('job files accept the same units', async () => {
  const file = 'file: { command: date, every: 1h 30m, timeout: 90, limits: { cpu: 1m, memoryMb: 2GiB } }'
  await run(['job', 'apply', '-', '--yes'], file)
})

test('each command that deletes many things has --dry-run, which changes nothing', async () => {
  for (const value of ['old', 'new']) {
    for (const key of ['dry/a', 'dry/b']) await run(['kv', 'put', key, value])
  }
  await run(['token', 'create', 'dry', '--role', 'reader'])
  await run(['job', 'add', 'dry', '--', 'true'])

  const readers = ['kv ls', 'kv history dry/a', 'token ls', 'job export']
  const readAll = () => Promise.all(readers.map((line) => run(line.split(' '))))
  const before = await readAll()

  const samples: Readonly<Record<string, readonly [args: string, output: RegExp, input?: string]>> = {
    'kv delete': ['--prefix dry/', /^dry\/a\ndry\/b\nWould delete 2 keys$/],
    'kv compact': ['', /^Would drop the history before revision \d+$/],
    'kv import': ['-', /^Would import 1 key$/, '{"key":"dry/a","value":""}'],
    'token revoke': ['dry', /^Would revoke.*\ndry +\w+ +token/s],
    'job apply': ['- --prune --yes', /dry/, 'other: { command: date }'],
  }

  const deleting = tree.filter(({ command }) =>
    [command.description(), ...command.options.map(({ description }) => description)].some((text) =>
      /\b(delete|drop|revoke)\b.* all (?!nodes)/.test(text),
    ),
  )

  equal(deleting.map(({ words }) => words.join(' ')).sort(), Object.keys(samples).sort())
  for (const [name, [args, output, input]] of Object.entries(samples)) {
    match(await run(`${name} --dry-run ${args}`.trim().split(' '), input), output)
  }

  is(await run(['kv', 'delete', 'dry/a', '--dry-run']), 'dry/a\nWould delete 1 key')
  is((await finish('kv', 'delete', 'dry/a', '--dry-run', '--if-revision', '1')).code, conflictExitCode)
  is((await finish('kv', 'delete', 'dry/none', '--dry-run')).code, notFoundExitCode)
  is((await finish('token', 'revoke', 'dry', '--dry-run', '--id', 'none')).code, notFoundExitCode)

  equal(await readAll(), before)
})

test.run()
