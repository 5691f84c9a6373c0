import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { QuorateError } from '../../errors.ts'
import type { CommandsBody } from '../../model/entry.ts'
import { choiceFrom } from '../../seeded-random.test-support.ts'
import { encodeAll } from '../data/encode.ts'
import { CommandBatch, commandsOf, encodeCommand, isReadable } from './commands.ts'

const encodedCommands = [
  encodeCommand('add', 5),
  encodeCommand('put', { key: 'k' }),
  encodeCommand('reset', undefined),
]
const bytes = Buffer.concat(encodedCommands)

test('commands can be read in any order, each time with a new copy of the input', () => {
  const batch = new CommandBatch(bytes, 3)

  batch.prepare(1)
  const first = batch.input
  assert.equal([batch.name, first], ['put', { key: 'k' }])

  batch.prepare(0)
  assert.equal([batch.name, batch.input], ['add', 5])

  batch.prepare(2)
  assert.equal([batch.name, batch.input], ['reset', undefined])

  batch.prepare(1)
  assert.equal(batch.input, first)
  assert.is.not(batch.input, first)
})

test('a batch can be a range of the commands that were sent', () => {
  // Selects the range from index 1 up to, but excluding, index 2 of the three commands.
  const batch = new CommandBatch(bytes, 3, 1, 2)

  batch.prepare(0)

  assert.equal([batch.count, batch.name], [1, 'put'])
})

test('a batch is rejected if its bytes do not hold the declared number of commands', () => {
  for (const [damaged, count] of [
    [bytes, 2],
    [bytes, 4],
    [bytes.subarray(0, -1), 3],
  ] as const) {
    assert.throws(() => new CommandBatch(damaged, count), /does not hold \d commands/)
  }
})

test('a command without a name is rejected', () => {
  // Four zero bytes are the length prefix of an empty command.
  const batch = new CommandBatch(new Uint8Array(4), 1)
  assert.throws(
    () => batch.prepare(0),
    (error: QuorateError) => error.code === 'Malformed',
  )
})

test('the error for an unserializable input names the command and the offending value', () => {
  try {
    encodeCommand('add', { by: [() => 1] })
    assert.unreachable()
  } catch (error) {
    assert.instance(error, QuorateError)

    const { code, outcome, message } = error as QuorateError
    assert.equal([code, outcome], ['Unserializable', 'unapplied'])
    assert.match(message, /The input of command 'add': The value at \.by\[0\] is a function/)
  }
})

const inputs = [undefined, 5, 'text', { key: [1, 2n, new Map([['a', new Date(0)]])] }, -(2n ** 70n)]
const sent = Buffer.concat(inputs.map((input, index) => encodeCommand(`command${index}`, input)))

const createBody = (commands: Uint8Array, count: number): CommandsBody =>
  ({ type: 'commands', commands, count }) as CommandsBody

/** Returns whether the machine can read the commands when it applies their entry. */
function canBeRead(body: CommandsBody): boolean {
  try {
    return [...commandsOf(body)].length === body.count
  } catch {
    return false
  }
}

/** Encodes one command with these values instead of a name and an input. */
function frameValues(...values: readonly unknown[]): Uint8Array {
  // The first four bytes are reserved for the length of the rest.
  const bytes = encodeAll(values, 4)
  new DataView(bytes.buffer, bytes.byteOffset).setUint32(0, bytes.length - 4, true)
  return bytes
}

test('isReadable accepts the commands that submit encodes', () => {
  assert.ok(isReadable(createBody(sent, inputs.length)))
  assert.ok(isReadable(createBody(frameValues('name', 5, [1]), 1)))
  // A command with variants: the input is 5 for version 1, and 6 for versions 2 and 3.
  assert.ok(isReadable(createBody(frameValues('name', 5, [1], 6, [2, 3]), 1)))
})

test('isReadable rejects damaged commands and wrong counts', () => {
  const unreadable: readonly [Uint8Array, number][] = [
    [Uint8Array.of(1, 2, 3), 1],
    [sent, inputs.length - 1],
    [sent, inputs.length + 1],
    [sent.subarray(0, -1), inputs.length],
    [frameValues(), 1],
    [frameValues('name', 5, [1]).with(-2, 2), 1],
    [frameValues('name'), 1],
    [frameValues('name', 1, 2), 1],
    [frameValues(7, 'a number is not a name'), 1],
  ]

  for (const [bytes, count] of unreadable) assert.not(isReadable(createBody(bytes, count)), String(bytes))
})

test('if isReadable accepts damaged commands, they can be read without an error', () => {
  const choose = choiceFrom(11)
  const counts = { readable: 0, refused: 0 }

  for (let run = 0; run < 20_000; run++) {
    const damaged = Uint8Array.from(sent)
    for (let count = choose(3); count >= 0; count--) damaged[choose(damaged.length)] = choose(256)

    const body = createBody(damaged, inputs.length)
    const readable = isReadable(body)
    counts[readable ? 'readable' : 'refused'] += 1

    if (readable) assert.ok(canBeRead(body), String(damaged))
  }

  assert.ok(counts.readable > 1000 && counts.refused > 1000, JSON.stringify(counts))
})

test.run()
