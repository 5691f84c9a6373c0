// Engines are deterministic: for the inputs of a recorded run, a new engine returns the same outputs, byte
// for byte.

import { isSample } from '@quorate/test-support/sample'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { encodeMessage } from '../wire/message-bytes.ts'
import { Engine } from './engine.ts'
import { Ensemble } from './ensemble.test-support.ts'
import type { Input } from './input.ts'
import type { Output } from './output.ts'
import { Random } from './random.ts'
import type { EngineOptions } from './state.ts'

const test = suite('determinism')
const seedCount = isSample ? 8 : 40
const stepsPerRun = 150

/** The options, inputs and outputs of one engine. */
interface Recording {
  readonly options: EngineOptions
  readonly steps: { readonly input: Input; readonly nowMs: number; readonly outputs: string }[]
}

const toJson = (output: unknown): string =>
  JSON.stringify(output, (_, value) => (typeof value === 'bigint' ? `${value}` : value))

/** Converts outputs to a string. Messages are included as the bytes that go over the wire. */
const serializeOutputs = (outputs: readonly Output[], { self }: EngineOptions): string =>
  outputs
    .map((output) => {
      if (output.type !== 'send') return toJson(output)
      const sender = { incarnation: self.incarnation, group: 0 }
      return Buffer.from(encodeMessage(sender, output.message)).toString('hex')
    })
    .join('\n')

/** Records a run with random views, lost messages, crashes, slow disks and commands. */
function record(seed: number): Recording[] {
  const recordings: Recording[] = []
  const random = new Random(seed)
  const pick = (count: number): number => Math.floor(random.fraction() * count)
  const ensemble = new Ensemble({ voters: [1, 2, 3], limits: { retainedEntriesMax: 3, chunkBytesMax: 80 } })

  ensemble.onStart = (options, engine) => {
    const recording: Recording = { options, steps: [] }
    recordings.push(recording)
    const step = engine.step.bind(engine)

    engine.step = (input, nowMs) => {
      const outputs = step(input, nowMs)
      recording.steps.push({ input, nowMs, outputs: serializeOutputs(outputs, options) })
      return outputs
    }
  }

  for (const id of [1, 2, 3, 4]) ensemble.start(id)
  ensemble.view([1, 2, 3, 4])
  ensemble.deliver()
  ensemble.lose = () => pick(40) === 0

  const actions: readonly (() => void)[] = [
    () => ensemble.submit(1 + pick(4), `word ${pick(1000)}`),
    () => ensemble.input(1 + pick(4), { type: 'read', read: pick(1000) }),
    () => ensemble.deliver(pick(20)),
    () => ensemble.pass(pick(300)),
    () => ensemble.sync(1 + pick(4)),
    () => {
      ensemble.actor(1 + pick(4)).slow = pick(3) === 0
    },
    () => ensemble.view(...randomPartitions(pick)),
    () => {
      const id = 1 + pick(4)
      ensemble.start(id, {}, ensemble.crash(id))
      ensemble.view(...randomPartitions(pick))
    },
  ]

  for (let i = 0; i < stepsPerRun; i++) actions[pick(actions.length)]?.()
  return recordings
}

function randomPartitions(pick: (count: number) => number): number[][] {
  const side = [1, 2, 3, 4].filter(() => pick(4) > 0)
  return [side, [1, 2, 3, 4].filter((id) => !side.includes(id))].filter((ids) => ids.length > 0)
}

function replay({ options, steps }: Recording): void {
  const engine = new Engine(options)
  engine.start()

  for (const { input, nowMs, outputs } of steps) {
    assert.is(serializeOutputs(engine.step(input, nowMs), options), outputs)
  }
}

test(`replaying ${seedCount} random runs gives the same outputs`, () => {
  let inputs = 0
  let adoptions = 0

  for (let seed = 1; seed <= seedCount; seed++) {
    for (const recording of record(seed)) {
      replay(recording)
      inputs += recording.steps.length
      adoptions += recording.steps.filter(({ outputs }) => outputs.includes('"adopted"')).length
    }
  }

  // Guard against runs in which too little happens for the comparison to mean anything.
  assert.ok(inputs > 1250 * seedCount, `only ${inputs} inputs`)
  assert.ok(adoptions > 25 * seedCount, `only ${adoptions} adoptions`)
})

test.run()
