// Passes odd strings, odd numbers and empty values to every argument and option of the `quorate` CLI.

import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { Readable } from 'node:stream'
import {
  type AnyCommand,
  type Argument,
  type Io,
  notDash,
  type Option,
} from '@quorate/server/internal/command-line'
import {
  Faults,
  isSenseless,
  isWellFormed,
  largeNumbers,
  oddNumbers,
  oddTexts,
} from '@quorate/test-support/sweep'
import { temporaryFolder } from '@quorate/test-support/temporary-folder'
import { waitUntil } from '@quorate/test-support/wait-until'
import { suite } from 'uvu'
import { equal, is, ok } from 'uvu/assert'
import { finish, start, token } from '../../services/quorate/src/program.test-support.ts'
import { createQuorate } from '../../services/quorate/src/program.ts'
import { Clients, Stage } from './stage.test-support.ts'

const test = suite('sweep of the shell')
let stage: Stage
let commands: readonly Leaf[]

interface Leaf {
  readonly words: readonly string[]
  readonly command: AnyCommand
}

const listLeaves = (command: AnyCommand, words: readonly string[] = []): Leaf[] =>
  command.commands.length === 0
    ? [{ words, command }]
    : command.commands.flatMap((child) => listLeaves(child, [...words, child.name()]))

test.before(async () => {
  stage = await Stage.open()

  // Some commands write files.
  process.chdir(temporaryFolder('sweep'))
  process.env['QUORATE_TOKEN'] = token

  // Without a CA, `tls client` rejects every name.
  is((await finish('tls', 'enable', '--url', stage.url)).code, 0)

  commands = listLeaves(await createQuorate(['serve', 'doctor', 'cluster', 'job'], {} as Io))
})

test.after(() => stage.close())

/** An argument, or an option with a value. */
interface Field extends Leaf {
  readonly own: Argument | Option
  readonly title: string

  /** Words by which a rejection may name the field. */
  readonly names: readonly string[]

  readonly kind: 'text' | 'number' | 'seconds' | 'duration' | 'other'
}

/** The service calls these fields by other names. */
const otherNames: Readonly<Record<string, string>> = {
  election: 'lock',
  prefix: 'lock',
  'old-node': 'node',
  'new-node': 'node',
}

function* fields(): Iterable<Field> {
  for (const leaf of commands) {
    for (const own of [...leaf.command.registeredArguments, ...leaf.command.options] as Field['own'][]) {
      if ('flags' in own && !own.required) continue
      const title = `${leaf.words.join(' ')} ${'flags' in own ? own.flags : `<${own.name()}>`}`
      const names = [own.name(), otherNames[own.name()] ?? own.name()]
      yield { ...leaf, own, title, names, kind: classify(own, title) }
    }
  }
}

function classify(own: Field['own'], title: string): Field['kind'] {
  if (title.endsWith('<duration>') && own.parseArg === undefined) return 'duration'
  const takesAnyText = own.parseArg === undefined || own.parseArg === notDash
  if (takesAnyText) return /<(file|dir|path|token)>$/.test(title) ? 'other' : 'text'

  try {
    // A duration's parser reads '1' as one second, and returns milliseconds.
    const [parsed] = [own.parseArg?.('1', undefined as never)].flat()
    if (parsed === 1) return 'number'
    return parsed === 1_000 ? 'seconds' : 'other'
  } catch {
    return 'other'
  }
}

/** Further words that an option needs. */
const companions: Readonly<Record<string, readonly string[]>> = {
  'lock run --permits <n>': ['--of=999999999'],
  'lock run --of <m>': ['--permits=1'],
  'node drain --timeout <duration>': ['3'],
  'job import <file>': ['--system'],
  'job add --time-zone <zone>': ['--cron=0 2 * * *'],
}

function sampleArgument(argument: Argument, name: string): string {
  if (argument.variadic) return 'true'

  // The id of a join token has a fixed format.
  return argument.name() === 'id' ? '0'.repeat(12) : name
}

/**
 * Returns a command line with `value` in the field, and with `name` in the arguments that must precede or
 * follow it.
 */
function buildArgs({ words, command, own, title }: Field, value: string, name: string): string[] {
  const allArguments = command.registeredArguments
  const position = allArguments.indexOf(own as Argument)
  const values = allArguments
    .filter(
      (argument, index) =>
        argument.required ||
        index <= position ||
        (argument.name() === 'value' && (position === -1 || words.includes('put'))),
    )
    .map((argument) =>
      argument === own ? value : (argument.argChoices?.[0] ?? sampleArgument(argument, name)),
    )

  const options = command.options.flatMap((option) => {
    if (option === own) return [`${option.long}=${value}`]
    if (option.mandatory && option.required) return [`${option.long}=${name}`]

    // This --replace needs an etcd.
    if (words.join(' ') === 'kv import') return []
    return option.mandatory || ['--yes', '--prune', '--replace'].includes(`${option.long}`)
      ? [`${option.long}`]
      : []
  })

  const isList = allArguments[1]?.variadic === true
  const rest = isList ? [...values.slice(0, 1), '--', ...values.slice(1)] : values
  return [...words, ...options, ...(companions[title] ?? []), '--', ...rest]
}

/**
 * Runs a command. One that waits or watches is interrupted once a route has received the value, or it has
 * printed something. Returns the message if it rejected its arguments.
 */
async function runForRejection(args: readonly string[], value: unknown, input = ''): Promise<string | null> {
  stage.received.length = 0

  // Backups are streamed from the real standard input.
  Object.defineProperty(process, 'stdin', { value: Readable.from([Buffer.from(input)]), configurable: true })
  const running = start(args, { input })
  let code: number | undefined
  void running.code.then((result) => {
    code = result
  })

  const watches = args.includes('watch') || args.includes('follow')
  const isEndless = watches || args.includes('elect')
  const hasStarted = (): boolean => running.out.length > 0 || (watches && stage.received.includes(value))
  await waitUntil(() => code !== undefined || (isEndless && hasStarted()))
  running.interrupt()

  // These exit codes mean that the arguments were accepted: success, not found, conflict, and our interrupt.
  if ([0, 3, 4, 130].includes(await running.code)) return null

  // The last line only names the help, and contains the name of the command.
  return running.problems.join('\n').replace(/\nSee .*$/, '')
}

const asksNodes = ({ command }: Leaf): boolean => command.options.some(({ long }) => long === '--url')

test('a string reaches its route unchanged, or is rejected', async () => {
  const faults = new Faults()

  // The operating system cannot pass the others as arguments.
  const texts = oddTexts.filter((text) => isWellFormed(text) && !text.includes('\0'))

  for (const [via, url] of stage.ways) {
    process.env['QUORATE_URL'] = url
    for (const field of fields()) {
      // Commands go to no route. round-trips.long.test.ts covers that of `lock run`.
      if (
        field.kind !== 'text' ||
        !asksNodes(field) ||
        /^(lock run|kv follow --exec) <command>$/.test(field.title)
      ) {
        continue
      }

      for (const text of texts) {
        // `config set` sends no value for a setting that does not exist.
        const name = field.title === 'config set <value>' ? 'locks.ttlMsMax' : stage.newName()
        const rejection = await runForRejection(buildArgs(field, text, name), text)
        const names = field.title === 'config set <value>' ? [name, ...field.names] : field.names
        faults.check(`${field.title}, ${via},`, names, text, rejection, stage.received.includes(text))
      }
    }
  }

  // The argument is the minimum number of cases that the sweep must have tried.
  faults.assertNone(1_000)
})

/**
 * Options of commands that need no node. They get their value from the parser, so the sweep asks only the
 * parser.
 */
function parseForRejection({ own }: Field, text: string): string | null {
  try {
    own.parseArg?.(text, undefined as never)
    return null
  } catch {
    // The message of commander names the option.
    return own.name()
  }
}

async function tryNumber(faults: Faults, field: Field, number: number): Promise<void> {
  const { kind, own, title } = field
  const text = kind === 'duration' ? `${number}ms` : `${number}`
  const subject = stage.newName() + (title.startsWith('kv follow') ? '/' : '')

  // This group rejects every fencing report, because of its policy.
  const rejection =
    asksNodes(field) && title !== 'fenced --at <time>'
      ? await runForRejection(buildArgs(field, text, subject), subject)
      : parseForRejection(field, text)

  // Except in a job, --timeout limits a wait, and 0 means not to wait.
  const isWait = kind === 'seconds' && own.name() === 'timeout'
  const name = 'flags' in own ? own.flags : own.name()
  const value = kind === 'seconds' ? number * 1_000 : number
  const isSensible = !isSenseless(value, isWait ? 'waitMs' : name, kind !== 'number')

  const isParsed =
    kind === 'duration' ||
    rejection !== null ||
    [own.parseArg?.(text, undefined as never)].flat()[0] === value
  faults.check(title, field.names, text, rejection, isSensible && isParsed)
}

test('a number or duration is used exactly as given, or is rejected', async () => {
  const faults = new Faults()
  process.env['QUORATE_URL'] = stage.url

  for (const field of fields()) {
    if (field.kind === 'text' || field.kind === 'other') continue
    for (const number of [...oddNumbers, ...largeNumbers, 99_999_999]) await tryNumber(faults, field, number)
  }

  faults.assertNone(250)
})

/** Returns all that a command could destroy. */
async function readAll({ store, jobs, locks }: Clients, name: string): Promise<string> {
  const [key, job, lock] = await Promise.all([store.get(name), jobs.get(name), locks.get(name)])
  return JSON.stringify([key, job?.revision, job?.isPaused, lock.holders.length])
}

/** Creates a key, a job and a held lock. */
async function createAll({ store, jobs, locks }: Clients, name: string): Promise<AsyncDisposable> {
  await store.put(name, 'kept')
  await jobs.put(name, { command: 'true', description: 'kept' })
  const session = await locks.openSession({ ttlMs: 60_000 })
  await session.acquire(name)
  return session
}

test('an empty argument or option, as from an unset variable, is rejected', async () => {
  const faults = new Faults()

  for (const field of fields()) {
    // An empty prefix selects everything, and only commands that read have one. An empty value is a value.
    // Completion starts with an empty word.
    if (['prefix', 'value', 'words'].includes(field.own.name())) continue

    const rejection = await runForRejection(buildArgs(field, '', stage.newName()), '')
    faults.check(field.title, field.names, '', rejection, false)
  }

  faults.assertNone(150)
})

test('a command whose input is empty, as in a failed pipeline, fails and changes nothing', async () => {
  const faults = new Faults()
  await using clients = new Clients(stage.url)

  // The commands of `cluster` need systemd. test/deploy gives them an empty input.
  const readers = [...fields()].filter(
    ({ own, words }) => own.description.includes('standard input') && words[0] !== 'cluster',
  )

  for (const field of readers) {
    const isFile = field.own.name() === 'file'
    for (const input of isFile ? ['', '\n', '# Generated\n', '---\n', 'null\n', '{}\n', '[]\n'] : ['']) {
      const name = stage.newName()
      await using _ = await createAll(clients, name)
      const before = await readAll(clients, name)

      const args = buildArgs(field, '-', name)
      const rejection = await runForRejection(isFile ? args : args.slice(0, -1), '', input)
      faults.check(field.title, ['standard input'], input, rejection, false)
      if ((await readAll(clients, name)) !== before) faults.add(`${field.title} has made a change for`, input)
    }
  }

  faults.assertNone(15)
})

test('each command survives a stall of the group and the handshake after it, and says that it waits', async () => {
  // Longer than the default deadline of the clients.
  const endMs = performance.now() + 12_000
  const asked = new Set<string>()
  // This node stalls until `endMs`, and then has no quorum for 2 s. Its final 403 stops each command, and
  // shows that the command was still retrying.
  const node = createServer(({ url = '' }, response) => {
    const lateMs = performance.now() - endMs
    const [status, code] =
      lateMs < 2_000 ? [503, lateMs < 0 ? 'deadline-exceeded' : 'no-quorum'] : [403, 'forbidden']
    asked.add(url.split('/')[1] as string)
    response.writeHead(status, { 'quorate-node': 1, 'content-type': 'application/json' })
    response.end(JSON.stringify({ error: { code, message: `The node says ${code}` } }))
  })

  await once(node.listen(0, '127.0.0.1'), 'listening')
  const base = `http://127.0.0.1:${(node.address() as AddressInfo).port}`

  const urlFields = [...fields()].filter(
    ({ title, words }) => title.endsWith('--url <url>') && words[0] !== 'doctor',
  )
  const faulty = await Promise.all(
    urlFields.map(async (field, index) => {
      const { code, problems } = start(buildArgs(field, `${base}/${index}`, '1'), { input: '1' })
      await code
      // Some commands reject these arguments without a request.
      return asked.has(`${index}`) && !/Waiting for .*forbidden/s.test(problems.join())
        ? [`${field.title}: ${problems}`]
        : []
    }),
  ).finally(() => node.close())

  equal(faulty.flat(), [])
  ok(asked.size >= 45, `Only ${asked.size} of ${urlFields.length} commands have asked`)
})

test.run()
