// Tests the operator commands in a user service's CLI. The `quorate` tests cover each command in detail.

import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { defineMachine, type Machine, MemoryNetwork, openReplica } from '@quorate/core'
import { openStorage } from '@quorate/storage'
import { waitUntil } from '@quorate/test-support/wait-until'
import { test } from 'uvu'
import { equal, is, match, not, ok } from 'uvu/assert'
import { z } from 'zod'
import { DevGroup, defineService } from '../../index.ts'
import { setCliName } from '../../service/cli-name.ts'
import { type AnyCommand, type Io, runWithIo } from '../command-line/index.ts'
import { serveCommand } from '../serve.ts'
import { addVerbs } from '../verbs.ts'

const v1 = defineMachine({
  name: 'mail',
  version: 1,
  initial: () => ({ sent: 0 }),
  effects: { deliver: { done(_state, _input: null) {} } },
  reducers: {
    count: (state) => void state.sent++,
    send: (_state, _input: null, ctx) => void ctx.start('letter', 'deliver', null),
  },
})

setCliName('mail')
const folder = mkdtempSync(join(tmpdir(), 'quorate-commands-'))
test.after(() => rmSync(folder, { recursive: true }))

function createMail(machine: Machine, io: Partial<Io>): AnyCommand {
  const service = defineService({ machine, setup() {} })
  const cli = serveCommand({ service: () => service, name: 'mail', port: 8080, description: 'Mail.' })
  addVerbs(cli, service, { port: 8080, group: 'mail', directPort: 18_080 }, io as Io)
  return cli
}

/** Runs the `mail` CLI, and simulates Ctrl-C after the first line that matches `interruptAt`. */
async function mail(args: string[], machine: Machine = v1, interruptAt?: RegExp) {
  const lines: string[] = []
  const stop = new AbortController()
  const problem = (line: string): void => {
    lines.push(line)
    if (interruptAt?.test(line)) stop.abort('SIGINT')
  }
  const io = { out: async (line: string) => problem(line), problem, signal: stop.signal }

  const code = await runWithIo(createMail(machine, io), args, io as Io)
  return { code, text: lines.join('\n') }
}

const listPaths = (command: AnyCommand): string[][] => [
  [],
  ...command.commands.flatMap((child) => listPaths(child).map((path) => [child.name(), ...path])),
]

const tree = createMail(v1, {})
const foreignAdvice = new RegExp(
  `quorate (${tree.commands.map((command) => command.name()).join('|')})\\b|(systemctl \\w+ |--unit=)quorate`,
)

test('the help never points to a quorate command that the service has itself', async () => {
  for (const path of listPaths(tree)) {
    const { code, text } = await mail([...path, '--help'])
    equal([path, code, foreignAdvice.exec(text)?.[0]], [path, 0, undefined])
  }
})

test('messages in shared code do not hard-code a quorate command', () => {
  const root = new URL('../../../../../', import.meta.url)
  const packages = ['core', 'storage'].map((name) => `packages/${name}/src/`)
  const services = ['client', 'jobs', 'locks', 'server', 'store'].map((name) => `services/${name}/src/`)

  const files = [...packages, ...services, 'services/page/app/']
    .flatMap((directory) =>
      readdirSync(new URL(directory, root), { recursive: true }).map((file) => directory + file),
    )
    .filter((file) => /\.tsx?$/.test(file) && !file.includes('.test'))
  ok(files.length > 100)

  // A top-level constant must not call `cliName()`, because it is evaluated before `serve` sets the name.
  const constant = /^(export )?const (?:(?!=>).|\n(?= ))*cliName\(\)/m
  const faulty = files.filter((file) => {
    const code = readFileSync(new URL(file, root), 'utf8').replaceAll(/^\s*(\/\/|\/?\*).*/gm, '')
    return foreignAdvice.test(code) || constant.test(code)
  })
  equal(faulty, [])
})

test('Ctrl-C in "node drain" says that the node stays drained', async () => {
  let finish: (() => void) | undefined
  const deliver = () => new Promise<void>((resolve) => (finish = resolve))
  await using group = await DevGroup.open(defineService({ machine: v1, perform: { deliver } }), { log: null })
  const { replica } = group.node(1)

  for (const nodeid of [2, 3]) await replica.admin.drain({ nodeid })
  await replica.submit.send(null)
  await waitUntil(() => finish !== undefined)

  const { code, text } = await mail(['node', 'drain', '1', '--url', group.url(1)], v1, /Waiting for letter/)
  finish?.()

  // The exit code is 128 plus the number of SIGINT.
  is(code, 130)
  match(text, /stays drained.*mail node resume 1/)
})

test('"effects" lists an open effect with its node, attempt, age and last error, until it is done', async () => {
  let finish: (() => void) | undefined
  const deliver = (_: null, { attempt }: { attempt: number }) => {
    if (attempt === 1) throw new Error('No \x1b[31mpostman\ntoday')
    return new Promise<void>((resolve) => (finish = resolve))
  }
  await using group = await DevGroup.open(defineService({ machine: v1, perform: { deliver } }), { log: null })
  const effects = async (...args: string[]) => (await mail(['effects', ...args, '--url', group.url(1)])).text
  const beforeMs = Date.now()

  await group.node(1).replica.submit.send(null)
  await waitUntil(() => finish !== undefined)

  match(
    await effects(),
    /^NAME +KEY +NODE +ATTEMPT +AGE +LAST ERROR\ndeliver +letter +\d +2 +[\d.]+m?s +No .*today$/,
  )
  not.match(await effects(), '\x1b')
  match(await effects('parcel'), 'no such open effects')

  const [{ key, startedMs }] = JSON.parse(await effects('lett', '--json'))
  is(key, 'letter')
  ok(Math.abs(startedMs - beforeMs) < 60_000)

  finish?.()
  await waitUntil(async () => (await effects('--json')) === '[]')
})

test('a service can back itself up, and its advice without a majority mentions only its own CLI', async () => {
  await using group = await DevGroup.open(defineService({ machine: v1, setup() {} }), { log: null })
  await group.createToken('ann', { role: 'operator', token: 'secret' })
  const connection = ['--url', group.url(1), '--token', 'secret']
  await group.node(1).replica.submit.count()

  const backup = join(folder, 'backup')
  const restored = join(folder, 'restored')
  is((await mail(['backup', backup, ...connection])).code, 0)
  match((await mail(['restore', backup, restored])).text, '"mail token ls"')
  match((await mail(['replay', restored, '--json'])).text, '"sent":1')
  match((await mail(['check', backup])).text, 'no reducer has run')

  for (const nodeid of [2, 3]) await group.crash(nodeid)
  await waitUntil(() => group.node(1).replica.status.obstacle !== null)
  match((await mail(['status', ...connection])).text, '`mail recover`')

  // Run every command that connects to a node, with placeholders for its arguments.
  const outputs = await Promise.all(
    listPaths(tree).map(async (path) => {
      const command = path.reduce(
        (parent, word) => parent.commands.find((child) => child.name() === word) ?? parent,
        tree,
      )
      if (!command.options.some(({ long }) => long === '--url')) return ''
      const args = command.registeredArguments.map((argument) =>
        argument.name() === 'file' ? `${backup}2` : '1',
      )
      return (await mail([...path, ...args, ...connection], v1, /majority/)).text
    }),
  )
  ok(outputs.filter((output) => output.includes('majority')).length > 5)

  // No advice may mention query parameters, HTTP headers, the replica's API or the `quorate` CLI.
  for (const output of outputs) {
    not.match(output, /\?\w+=|Idempotency-Key|Authorization|replica\.\w|quorate /, output)
  }
})

test('check fails for each build that could not take over the data', async () => {
  const path = join(folder, 'storage')
  const transport = new MemoryNetwork({ nodes: [1] }).node(1)
  const storage = await openStorage({ path })
  const replica = await openReplica({ machine: v1, group: 'mail', transport, storage, voters: [1] })
  await replica.ready()
  await replica.submit.count()
  await replica.close()

  const backup = `${path}.backup`
  is((await mail(['backup', backup, '--storage', path])).code, 0)

  const { definition } = v1
  const next = (migrate: () => { sent: number }) =>
    defineMachine({ ...definition, version: 2, previous: v1, migrate })
  const edit = (name: string) =>
    defineMachine({
      ...definition,
      version: 1,
      reducers: { ...definition.reducers, [name]: () => undefined },
    })
  const cases: readonly [Machine, number, RegExp][] = [
    [v1, 0, /needs no migration/],
    [next(() => ({ sent: 0 })), 0, /from version 1 to 2/],
    [next(() => JSON.parse('{')), 1, /migration.*JSON/],
    [edit('count'), 1, /another state/],
    [edit('added'), 1, /adds command 'added'/],
    [defineMachine({ ...definition, version: 2 }), 1, /version 1/],
    [defineMachine({ ...definition, version: 1, name: 'other' }), 1, /belongs to the machine 'mail'/],
  ]

  for (const [machine, expectedExitCode, message] of cases) {
    const { code, text } = await mail(['check', backup], machine)
    match(text, message, text)
    is(code, expectedExitCode, text)
  }
})

test('`call` reads its input from a pipe, and does not repeat an invalid input', async () => {
  const machine = defineMachine({
    name: 'mail',
    version: 1,
    initial: () => ({ sent: 0 }),
    inputs: { add: z.object({ by: z.number() }) },
    reducers: { add: (state, { by }) => (state.sent += by) },
  })
  const service = defineService({ machine, commands: { add: 'client' } })
  await using nodes = await DevGroup.open(service, { log: null })

  async function add(input: string) {
    const lines: string[] = []
    const print = async (line: string): Promise<void> => void lines.push(line)
    const { signal } = new AbortController()
    const io: Partial<Io> = { out: print, problem: print, input: async () => Buffer.from(input), signal }

    const cli = serveCommand({ service: () => service, name: 'mail', port: 8080, description: '' })
    addVerbs(cli, service, { port: 8080, group: 'mail', directPort: 18_080 }, io as Io)
    const code = await runWithIo(cli, ['call', 'add', '-', '--url', nodes.url(1)], io as Io)
    return { code, text: lines.join('\n') }
  }

  equal(await add('{ "by": 3 }\n'), { code: 0, text: '3' })

  const invalid = await add('{ password: hunter2 }')
  is(invalid.code, 2)
  not.match(invalid.text, 'hunter2')
})

test.run()
