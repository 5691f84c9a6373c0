// Stores odd names and values, and reads them back in every way. The other sweeps follow a string only as far
// as its route.

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { buffer, text as readText } from 'node:stream/consumers'
import { fileURLToPath } from 'node:url'
import { isDeepStrictEqual } from 'node:util'
import { ServiceError } from '@quorate/client'
import { Faults, isWellFormed, oddTexts } from '@quorate/test-support/sweep'
import { suite } from 'uvu'
import { equal, is, match } from 'uvu/assert'
import { collect } from '../../services/quorate/src/connection.ts'
import { start, token } from '../../services/quorate/src/program.test-support.ts'
import { Clients, Stage } from './stage.test-support.ts'

const test = suite('round trips of names and values')
let stage: Stage

test.before(async () => {
  stage = await Stage.open()
  process.env['QUORATE_TOKEN'] = token
})

test.after(() => stage.close())

/** Runs `quorate` in this process. Returns its output. */
async function shell(args: readonly string[], input = ''): Promise<string> {
  const running = start(args, { input })
  const code = await running.code
  // Exit code 2 means that the arguments or the input are invalid.
  if (code !== 0) throw new ServiceError(code === 2 ? 'bad-request' : 'failed', running.problems.join('\n'))
  return running.stdout()
}

/** Stores a string, and returns the results of reading it back in several ways. */
type Trip = (text: string, clients: Clients) => Promise<readonly unknown[]>

/** The first word of each name is the field that a rejection must name. */
const trips: Readonly<Record<string, Trip>> = {
  async key(key, { store }) {
    await store.put(key, 'a')
    const watch = store.watch(key)
    const { value: change } = await watch.next()
    await watch.return(undefined)
    const found = [(await store.get(key))?.key, (await collect(store.list(key)))[0]?.key, change.key]
    return [...found, (await store.delete(key)) && key]
  },

  async value(value, { store }) {
    const key = stage.newName()
    await store.put(key, value)

    return [
      (await store.get(key))?.value,
      (await collect(store.list(key)))[0]?.value,
      await shell(['kv', 'get', key]),
    ]
  },

  async 'value from the standard input'(input, { store }) {
    const key = stage.newName()

    // A pipe carries bytes, so it cannot carry half of a surrogate pair.
    if (!isWellFormed(input)) return []
    await shell(['kv', 'put', key], input)
    return [(await store.get(key))?.value]
  },

  async lock(name, { locks }) {
    await using session = await locks.openSession({ ttlMs: 60_000 })
    const lock = await session.acquire(name)
    const found = [(await locks.get(name)).lock, (await collect(locks.list(name)))[0]?.lock]
    return [...found, ...Object.keys(lock.tokens), (await locks.validate(name, lock.token)) && name]
  },

  async 'name and value of a lock'(text, { locks }) {
    const name = stage.newName()
    await using session = await locks.openSession({ ttlMs: 60_000 })
    await (await session.acquire(name, { value: text })).setValue(text, text)
    const { holders, values } = await locks.get(name)
    return [holders[0]?.value, Object.keys(values)[0], Object.values(values)[0]]
  },

  async job(name, { jobs }) {
    await jobs.put(name, { handler: 'none' })
    const file = await shell(['job', 'export', '--', name])
    await jobs.delete(name)
    await shell(['job', 'apply', '--yes', '-'], file)
    const [run = 0] = await jobs.run(name)
    const found = [(await jobs.get(name))?.name, (await collect(jobs.list(name)))[0]?.name]
    return [...found, (await jobs.getRun(run))?.job, (await jobs.delete(name)) && name]
  },

  async 'env: the name of a variable'(variable, { jobs }) {
    const name = stage.newName()
    await shell(['job', 'add', name, `--env=${variable}=a`, '--', 'true'])
    return [Object.keys((await jobs.get(name))?.spec.env ?? {})[0]]
  },

  async 'input: a key and a value, in a file'(text, { jobs }) {
    const name = stage.newName()
    await jobs.put(name, { handler: 'none', input: { [text]: text } })
    const file = await shell(['job', 'export', name])
    await jobs.delete(name)
    await shell(['job', 'apply', '--yes', '-'], file)
    return Object.entries((await jobs.get(name))?.spec.input ?? {})[0] ?? [undefined]
  },

  async 'env: a value that a command prints'(text, { jobs }) {
    const name = stage.newName()
    await jobs.put(name, { command: 'printf %s "$A"', env: { A: text } })
    return [await shell(['job', 'run', '--wait', name]), await shell(['job', 'logs', name])]
  },
}

test('a stored string comes back unchanged, or is rejected', async () => {
  const faults = new Faults()

  for (const [via, url] of stage.ways) {
    process.env['QUORATE_URL'] = url
    await using clients = new Clients(url)

    for (const [title, trip] of Object.entries(trips)) {
      for (const text of oddTexts) {
        const record = (rejection: string | null, found: readonly unknown[]): void =>
          faults.check(
            `${title}, ${via},`,
            title.split(/\W/, 1),
            text,
            rejection,
            found.every((result) => isDeepStrictEqual(result, text)),
          )

        await trip(text, clients).then(
          (found) => record(null, found),
          ({ code, message }: ServiceError) =>
            code === 'bad-request'
              ? record(message, [])
              : faults.add(`${title}, ${via}, fails for`, text, message),
        )
      }
    }
  }

  // The argument is the minimum number of cases that the sweep must have tried.
  faults.assertNone(400)
})

const main = fileURLToPath(new URL('../../services/quorate/src/main.ts', import.meta.url))

/** Runs a script in which `quorate` is the real CLI. */
async function runScript(lines: string) {
  const cli = [process.execPath, ...process.execArgv, main].join(' ')
  const env = { ...process.env, QUORATE_URL: stage.url }
  const child = spawn('sh', ['-c', `quorate() { ${cli} "$@"; }; ${lines}`], { env })
  const [out, problem, [code]] = await Promise.all([
    buffer(child.stdout),
    readText(child.stderr),
    once(child, 'exit'),
  ])

  return { code, hex: out.toString('hex'), problem }
}

test('the real CLI prints a value byte for byte', async () => {
  const { hex } = await runScript(String.raw`quorate kv put k a >&2; quorate kv get k
    printf '\r\n\0\033\n' | quorate kv put k >&2; quorate kv get k`)
  // 'a', followed by the five bytes from printf, with no newline added to either.
  is(hex, '610d0a001b0a')
})

test('an argument that is not UTF-8 is rejected, but U+FFFD itself is passed on', async () => {
  // Octal 351 is 'é' in Latin-1.
  const latin = await runScript(String.raw`quorate lock run a -- printf %s "$(printf 'caf\351')"`)

  equal([latin.code, latin.hex], [2, ''])
  match(latin.problem, /Argument 7 must be UTF-8/)
  // These three bytes are U+FFFD in UTF-8.
  is((await runScript('quorate lock run a -- printf %s \ufffd')).hex, 'efbfbd')
})

test('a job file that is not UTF-8 is rejected', async () => {
  process.env['QUORATE_URL'] = stage.url

  const running = start(['job', 'apply', '--yes', '-'], {
    input: Buffer.from('a: { command: ls caf\xe9 }', 'latin1'),
  })

  is(await running.code, 1)
  match(running.problems.join(), /UTF-8/)
})

test('a job file with a number that JSON cannot represent is rejected', async () => {
  // YAML's NaN and infinity, and 2^53 + 1.
  for (const number of ['.nan', '.inf', '9007199254740993']) {
    const running = start(['job', 'apply', '--yes', '-'], {
      input: `a: { handler: a, input: { id: ${number} } }`,
    })

    is(await running.code, 1)
    match(running.problems.join(), /a\.input/)
  }
})

test.run()
