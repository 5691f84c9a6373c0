// Plays one seed against the rules of docs/guides/configuration.md. Stormy phases mix changes with faults,
// and the model checks that the group does nothing that is forbidden. Calm phases make one change at a time,
// and check that it has its effect.

import { strict as assert } from 'node:assert'
import { Random } from '@quorate/testkit/internal/simulation'
import { Model } from './model.ts'
import { defaults, type File, interpret, isValid, type Name, names, nodes, Rig } from './rig.ts'

export async function playSeed(seed: number): Promise<void> {
  const random = new Random(seed)
  const model = new Model()
  const file = drawFile(random)
  await using rig = await Rig.start(file, seed, (replica) => model.follow(replica))
  const run = new Run(rig, model, random)
  try {
    await run.expectTaken(file, nodes)
    for (let phase = 0; phase < 3; phase++) {
      for (let step = 0; step < 10; step++) await run.storm()
      await rig.settle()
      await run.expectAgreement()
      for (let step = 0; step < 3; step++) await run.calm()
    }
  } catch (cause) {
    throw new Error(
      `Seed ${seed}: ${(cause as Error).message}\nStart with ${JSON.stringify(file)}\n${run.trace.join('\n')}`,
      { cause },
    )
  }
}

/**
 * Returns a string for a key. Some are invalid: alone, together with another setting, or for `onSettings`.
 */
function drawValue(random: Random, name: Name): string {
  if (name === 'label') return `${random.oneIn(4) ? 'bad' : 'label'} ${random.below(1000)}`
  if (random.oneIn(8)) return 'soon'
  return `${name === 'step' ? 2 + random.below(900) : random.below(20)}`
}

const drawFile = (random: Random): File =>
  Object.fromEntries(names.filter(() => random.oneIn(3)).map((name) => [name, drawValue(random, name)]))

class Run {
  readonly trace: string[] = []
  readonly #rig: Rig
  readonly #model: Model
  readonly #random: Random

  constructor(rig: Rig, model: Model, random: Random) {
    this.#rig = rig
    this.#model = model
    this.#random = random
  }

  /** Makes a random change or causes a random fault, and lets a little or a lot of time pass. */
  async storm(): Promise<void> {
    const rig = this.#rig
    const random = this.#random
    const { cluster } = rig
    const node = random.pick(nodes)
    const name = random.pick(names)
    const actions: Record<string, () => unknown> = {
      cmapctl: () => this.#cmapctl(node, name),
      set: () => this.#setInBackground(node, name),
      reload: () => this.#reload(random.oneIn(4) ? [node] : nodes),
      'edit all files': () => rig.editFiles(drawFile(random)),
      'edit all files and reload': () => {
        rig.editFiles(drawFile(random))
        this.#reload(nodes)
      },
      'edit one file': () => Object.assign(rig.host(node), { file: drawFile(random) }),
      'restart the daemon': () => rig.restartDaemon(node),
      kill: () => cluster.kill(node),
      pause: () => cluster.pause(node),
      isolate: () => rig.isolate(node),
      repair: () => cluster.repair(),
      'join with a blank disk': async () => {
        await rig.settle()
        cluster.loseDisk(node)
        await rig.settle()
      },
      upgrade: async () => {
        for (const each of nodes) {
          rig.upgrade(each)
          await rig.settle()
        }
      },
      'cmapctl without a majority': async () => {
        await rig.settle()
        rig.isolate(node)
        await rig.wait(100)
        this.#cmapctl(node, name).isFresh = false
        await rig.wait(3_000)
        this.#setInBackground((node % 3) + 1, name)
      },
    }
    const action = random.pick(Object.keys(actions))
    const waitMs = random.pick([0, 0, 2, 500, 3_000, 20_000])
    this.trace.push(`${action} (node ${node}), then ${waitMs} ms`)
    await actions[action]?.()
    await rig.wait(waitMs)
    this.#model.check()
  }

  /** Makes one change in a healthy group. */
  async calm(): Promise<void> {
    const rig = this.#rig
    const random = this.#random
    const node = random.pick(nodes)
    const name = random.pick(names)
    const before = rig.values()
    const fromCommands = names.filter((each) => this.#model.findLast(each)?.node === null)
    rig.writes.length = 0
    rig.warnings.length = 0
    this.trace.push(`calm (node ${node})`)
    const kind = random.pick(['cmapctl', 'reload', 'set'])
    if (kind === 'cmapctl') {
      const { given } = this.#cmapctl(node, name)
      await this.expectTaken({ [name]: given }, [node])
    } else if (kind === 'set') {
      const value = this.#setInBackground(node, name)
      await this.expectTaken({}, [])
      if (isValid({ ...before, [name]: value })) assert.equal(rig.values()[name], value, `${name} is set`)
    } else {
      const file = drawFile(random)
      rig.editFiles(file)
      this.#reload(nodes)
      await this.expectTaken(file, nodes)
      for (const each of fromCommands.filter((each) => each in file && rig.values()[each] !== before[each])) {
        const isLogged = rig.warnings.some(
          (warning) => warning.kind === 'overridden' && warning.name === each,
        )
        assert(isLogged, `Rule 3: the override of ${each} is logged`)
      }
    }
    for (const { name, type, value, oldValue } of rig.writes) {
      assert.notEqual(
        interpret(name, value),
        interpret(name, oldValue),
        `Rule 5: ${name} is written only if it differs`,
      )
      if (value === undefined) continue
      assert.notEqual(
        interpret(name, value),
        defaults[name],
        `Rule 5: the default of ${name} is a missing key`,
      )
      if (name === 'label') assert.equal(type, 'string', 'Rule 5: strings stay strings')
    }
  }

  /** Rules 2 to 4: the group takes these keys, or else these nodes keep them in their maps. */
  async expectTaken(
    keys: Partial<Record<Name, string | undefined>>,
    hosts: readonly number[],
  ): Promise<void> {
    await this.#rig.wait(500)
    await this.expectAgreement()
    for (const [name, given] of Object.entries(keys) as [Name, string | undefined][]) {
      if (this.#rig.values()[name] === interpret(name, given)) continue
      for (const node of hosts) {
        assert(
          Object.is(interpret(name, await this.#rig.readKey(node, name)), interpret(name, given)),
          `${name} = ${given} is neither taken, nor still in the map of node ${node}`,
        )
      }
    }
  }

  /** Rules 5 and 6: each key stands for the group's value, or is invalid and reported. */
  async expectAgreement(): Promise<void> {
    const rig = this.#rig
    this.#model.check()
    const values = rig.values()
    for (const node of nodes) {
      assert.deepEqual(rig.values(node), values)
      for (const name of names) {
        const inMap = interpret(name, await rig.readKey(node, name))
        const facts = `The map of node ${node} has ${name} = ${inMap}, and the group has ${JSON.stringify(values)}`
        if (inMap === values[name]) continue
        assert(rig.problems(node).includes(name), `${facts}, but no problem is reported`)
        assert(!isValid({ ...values, [name]: inMap }), `${facts}, but the valid value is not taken`)
      }
    }
  }

  #cmapctl(node: number, name: Name) {
    const given = this.#random.oneIn(4) ? undefined : drawValue(this.#random, name)
    this.trace.push(`  ${name} = ${given} in the map`)
    const offer = this.#model.offer(node, name, given, 'map')
    this.#rig.cmapctl(node, name, given)
    return Object.assign(offer, { given })
  }

  #reload(hosts: readonly number[]): void {
    for (const node of hosts) {
      const { file } = this.#rig.host(node)
      this.trace.push(`  node ${node} loads ${JSON.stringify(file)}`)
      for (const [name, given] of Object.entries(file)) this.#model.offer(node, name as Name, given, 'file')
    }
    this.#rig.reload(hosts)
  }

  /** Returns the value. The command may fail, because the value is invalid or the node has no majority. */
  #setInBackground(node: number, name: Name) {
    const value = interpret(name, this.#random.oneIn(4) ? undefined : drawValue(this.#random, name))
    this.trace.push(`  ${name} = ${value} by a command`)
    if (this.#rig.cluster.services.has(node)) {
      this.#rig
        .set(node, name, value)
        .catch((error) => this.trace.push(`  the command fails: ${error.message}`))
    }
    return value
  }
}
