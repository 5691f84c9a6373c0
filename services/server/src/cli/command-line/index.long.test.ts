import { test } from 'uvu'
import { equal, is, match, unreachable } from 'uvu/assert'
import { duration } from './duration.ts'
import {
  CliError,
  createCli,
  Option,
  positiveNumber,
  readEnvironment,
  runCli,
  UsageError,
  wholeNumber,
} from './index.ts'

/** Runs a small CLI. Returns its exit code, what it printed, and the options that its action received. */
async function run(...args: string[]) {
  const printed = { out: '', err: '' }
  let received: unknown
  const cli = createCli('greet', 'Greets somebody.')
    .argument('<name>')
    .option('--times <n>', 'how often', wholeNumber({ min: 1, max: 9 }), 1)
    .option('--seconds <n>', 'how long', positiveNumber)
    .action((name, options) => {
      if (name === 'nobody') throw new UsageError('This name is reserved.')
      if (name === 'ghost') throw new Error('The ghost is not there.')
      if (name === 'untidy') {
        using _ = { [Symbol.dispose]: () => unreachable('The cleanup has failed.') }
        throw new UsageError('This name is too messy.')
      }

      received = { name, ...options }
    })

  const code = await runCli(cli, args, {
    out: (text) => {
      printed.out += text
    },
    err: (text) => {
      printed.err += text
    },
  })

  return { code, ...printed, received }
}

test('a failing cleanup is reported after the first error', async () => {
  const { code, err } = await run('untidy')

  // Exit code 2 belongs to the `UsageError`, whereas the cleanup's error would give 1.
  is(code, 2)
  match(err, /too messy.*The cleanup has failed\./s)
})

test('arguments and options are parsed into their types', async () => {
  const { code, received } = await run('ann', '--times', '3', '--seconds', '0.5')
  equal([code, received], [0, { name: 'ann', times: 3, seconds: 0.5 }])
})

test('--help prints the help on stdout and succeeds', async () => {
  const { code, out, err } = await run('--help')

  is(code, 0)
  match(out, /^Usage: greet \[options\] <name>\n/)
  is(err, '')
})

for (const [name, args, message] of [
  ['an unknown option', ['ann', '--tims', '3'], "unknown option '--tims'\n(Did you mean --times?)"],
  ['a missing argument', [], "missing required argument 'name'"],
  ['an empty name', [''], '<name> is empty. Is a shell variable unset?'],
  ['a surplus argument', ['ann', 'bob'], 'too many arguments'],
  ['a number out of range', ['ann', '--times', '10'], 'It must be a whole number from 1 to 9.'],
  ['a fraction where a whole number is needed', ['ann', '--times', '1.5'], 'It must be a whole number'],
  ['zero where a positive number is needed', ['ann', '--seconds', '0'], 'It must be a number above 0.'],
  ['an argument that the action rejects', ['nobody'], 'This name is reserved.'],
] as const) {
  test(`${name} leads to exit code 2, and the error points to --help`, async () => {
    const { code, out, err } = await run(...args)

    equal([code, out], [2, ''])
    match(err, message)
    match(err, /See greet --help\.\n$/)
  })
}

test('a failure leads to exit code 1 and one sentence', async () => {
  const { code, err } = await run('ghost')
  equal([code, err], [1, 'The ghost is not there.\n'])
})

test('a failure can have a custom exit code, with or without a message', async () => {
  equal(await runNested('greet', 'ghost'), { code: 3, err: 'No such ghost.\n' })
  equal(await runNested('greet', 'ann'), { code: 7, err: '' })
})

test("an error in a nested command points to that command's help", async () => {
  const helpHint = /^.+\nSee town people greet --help\.\n$/
  for (const args of [['greet'], ['greet', 'nobody']]) {
    const { code, err } = await runNested(...args)
    is(code, 2)
    match(err, helpHint)
  }
})

async function runNested(...args: string[]) {
  const town = createCli('town', 'A town.')

  town
    .command('people')
    .command('greet')
    .argument('<name>')
    .action((name) => {
      if (name === 'nobody') throw new UsageError('This name is reserved.')
      throw name === 'ghost' ? new CliError(3, 'No such ghost.') : new CliError(7)
    })

  let err = ''
  const code = await runCli(town, ['people', ...args], {
    out: () => undefined,
    err: (text) => {
      err += text
    },
  })

  return { code, err }
}

test('environment variables supply omitted options', async () => {
  const parseOptions = async (environment: Record<string, string>, ...args: string[]): Promise<unknown> => {
    Object.assign(process.env, environment)

    let received: unknown
    const cli = createCli('serve', 'Serves.')
      .addOption(readEnvironment(new Option('--tls-key <file>')))
      .addOption(readEnvironment(new Option('--insecure')))
      .addOption(readEnvironment(new Option('--wait <duration>')).argParser(duration))
      .action((options) => {
        received = options
      })

    is(await runCli(cli, args), 0)

    for (const name of Object.keys(environment)) delete process.env[name]
    return received
  }

  equal(await parseOptions({ QUORATE_TLS_KEY: 'a', QUORATE_WAIT: '0.5', QUORATE_INSECURE: 'true' }), {
    tlsKey: 'a',
    wait: 500,
    insecure: true,
  })
  equal(await parseOptions({ QUORATE_TLS_KEY: 'a' }, '--tls-key', 'b'), { tlsKey: 'b' })
  for (const falseValue of ['false', '0', 'no', '']) {
    equal(await parseOptions({ QUORATE_INSECURE: falseValue }), {})
  }
  equal(await parseOptions({ QUORATE_TLS_KEY: '' }), {})
})

test.run()
