// A randomized test of the numbered rules in docs/framework/settings.md, which say how the group's settings
// relate to each host's map and file (see rig.ts).
//
// A run alternates between two kinds of phase. A stormy phase mixes changes with faults, while the model
// checks that the group does nothing forbidden. A calm phase makes one change at a time and checks that it
// takes effect.

import { strict as assert } from 'node:assert'
import type { SettingValue, SettingValues } from '@quorate/core'
import { Random } from '@quorate/testkit/internal/simulation'
import { Model, type Offer } from './model.ts'
import {
  type ConfFile,
  defaults,
  isValid,
  nodes,
  parseValue,
  Rig,
  type SettingName,
  settingNames,
  type Write,
} from './rig.ts'

const roundCount = 3
const stormyStepsPerRound = 10
const calmStepsPerRound = 3

/** The possible pauses after a stormy step. */
const stormyPausesMs = [0, 0, 2, 500, 3_000, 20_000]

/** How long a healthy group gets to apply a change and update all maps. */
const propagationMs = 500

/** How long a node is cut off before its map changes, and how long that change then waits for a rival. */
const isolationMs = { beforeChange: 100, afterChange: 3_000 }

/** Values as they appear in a map. `undefined` stands for a deleted key. */
type RawValues = Partial<Record<SettingName, string | undefined>>

/** @throws {Error} if a rule is violated. The message lists the steps that led there */
export async function playSeed(seed: number): Promise<void> {
  const random = new Random(seed)
  const model = new Model()
  const file = drawFile(random)
  await using rig = await Rig.start(file, seed, (replica) => model.follow(replica))
  const run = new Run(rig, model, random)

  try {
    await run.expectAppliedOrKept(file, nodes)

    for (let round = 0; round < roundCount; round++) {
      for (let step = 0; step < stormyStepsPerRound; step++) await run.playStormyStep()
      await rig.settle()
      await run.expectAgreement()

      for (let step = 0; step < calmStepsPerRound; step++) await run.playCalmStep()
    }
  } catch (cause) {
    const headline = `Seed ${seed}: ${(cause as Error).message}`
    throw new Error(`${headline}\nStart with ${JSON.stringify(file)}\n${run.trace.join('\n')}`, { cause })
  }
}

/** Draws a raw value. It may be malformed, conflict with another setting, or be rejected by `onSettings`. */
function drawValue(random: Random, name: SettingName): string {
  if (name === 'label') {
    const prefix = random.oneIn(4) ? 'bad' : 'label'
    return `${prefix} ${random.below(1000)}`
  }

  const isMalformed = random.oneIn(8)
  if (isMalformed) return 'soon'
  if (name === 'step') return String(2 + random.below(900))
  return String(random.below(20))
}

function drawValueOrDeletion(random: Random, name: SettingName): string | undefined {
  return random.oneIn(4) ? undefined : drawValue(random, name)
}

function drawFile(random: Random): ConfFile {
  const names: SettingName[] = []
  for (const name of settingNames) {
    if (random.oneIn(3)) names.push(name)
  }

  return Object.fromEntries(names.map((name) => [name, drawValue(random, name)]))
}

class Run {
  /** A description of each step so far, for the error message. */
  readonly trace: string[] = []

  readonly #rig: Rig
  readonly #model: Model
  readonly #random: Random

  constructor(rig: Rig, model: Model, random: Random) {
    this.#rig = rig
    this.#model = model
    this.#random = random
  }

  /** Makes a random change or injects a random fault, and then lets a random amount of time pass. */
  async playStormyStep(): Promise<void> {
    const random = this.#random
    const node = random.pick(nodes)
    const actions = this.#listStormyActions(node, random.pick(settingNames))
    const [description, action] = random.pick(Object.entries(actions))
    const pauseMs = random.pick(stormyPausesMs)

    this.trace.push(`${description} (node ${node}), then ${pauseMs} ms`)
    await action()
    await this.#rig.wait(pauseMs)
    this.#model.check()
  }

  /** Makes one change in a healthy group, and checks its effect. */
  async playCalmStep(): Promise<void> {
    const rig = this.#rig
    const random = this.#random
    const node = random.pick(nodes)
    const name = random.pick(settingNames)
    const oldValues = rig.values()
    const setByCommand = settingNames.filter((setting) => this.#model.findLastChange(setting)?.node === null)

    rig.writes.length = 0
    rig.warnings.length = 0
    this.trace.push(`calm (node ${node})`)

    switch (random.pick(['cmapctl', 'reload', 'set'] as const)) {
      case 'cmapctl': {
        const { rawValue } = this.#changeMap(node, name)
        await this.expectAppliedOrKept({ [name]: rawValue }, [node])
        break
      }

      case 'reload': {
        const file = this.#editAndReloadAll()
        await this.expectAppliedOrKept(file, nodes)

        const overridden = setByCommand.filter((setting) => setting in file)
        this.#expectOverridesLogged(overridden, oldValues)
        break
      }

      case 'set': {
        // A command bypasses the maps, so there are no keys to look for.
        const value = this.#setInBackground(node, name)
        await this.expectAppliedOrKept({}, [])

        if (isValid({ ...oldValues, [name]: value })) {
          assert.equal(rig.values()[name], value, `${name} is set`)
        }
        break
      }
    }

    for (const write of rig.writes) checkWrite(write)
  }

  /** Rules 2 to 4: after a short wait, each value is either applied or still in the maps of `hosts`. */
  async expectAppliedOrKept(rawValues: RawValues, hosts: readonly number[]): Promise<void> {
    await this.#rig.wait(propagationMs)
    await this.expectAgreement()

    for (const name of Object.keys(rawValues) as SettingName[]) {
      const value = parseValue(name, rawValues[name])
      if (this.#rig.values()[name] === value) continue

      for (const node of hosts) {
        // Compare with `Object.is`, because a malformed number is NaN.
        const mapValue = parseValue(name, await this.#rig.readKey(node, name))
        assert(
          Object.is(mapValue, value),
          `${name} = ${rawValues[name]} is neither applied nor still in the map of node ${node}`,
        )
      }
    }
  }

  /** Rules 5 and 6: each key either matches the group's value, or is invalid and reported as a problem. */
  async expectAgreement(): Promise<void> {
    const rig = this.#rig
    this.#model.check()
    const values = rig.values()

    for (const node of nodes) {
      assert.deepEqual(rig.values(node), values)

      for (const name of settingNames) {
        const mapValue = parseValue(name, await rig.readKey(node, name))
        if (mapValue === values[name]) continue

        const mismatch = `The map of node ${node} has ${name} = ${mapValue}, and the group has ${JSON.stringify(values)}`
        assert(rig.problems(node).includes(name), `${mismatch}, but no problem is reported`)
        assert(!isValid({ ...values, [name]: mapValue }), `${mismatch}, but the valid value is not applied`)
      }
    }
  }

  /** Rule 3: a node logs a warning for each of these settings that the reload actually changed. */
  #expectOverridesLogged(names: readonly SettingName[], oldValues: SettingValues): void {
    const overrides = this.#rig.warnings.filter(({ kind }) => kind === 'overridden')

    for (const name of names) {
      if (this.#rig.values()[name] === oldValues[name]) continue

      const isLogged = overrides.some((warning) => warning.name === name)
      assert(isLogged, `Rule 3: the override of ${name} is logged`)
    }
  }

  #listStormyActions(node: number, name: SettingName): Record<string, () => unknown> {
    const rig = this.#rig
    const random = this.#random

    return {
      cmapctl: () => this.#changeMap(node, name),
      set: () => this.#setInBackground(node, name),
      reload: () => this.#reload(random.oneIn(4) ? [node] : nodes),
      'edit all files': () => rig.editFiles(drawFile(random)),
      'edit all files and reload': () => this.#editAndReloadAll(),
      'edit one file': () => {
        rig.host(node).file = drawFile(random)
      },
      'restart the daemon': () => rig.restartDaemon(node),
      kill: () => rig.cluster.kill(node),
      pause: () => rig.cluster.pause(node),
      isolate: () => rig.isolate(node),
      repair: () => rig.cluster.repair(),
      'join with a blank disk': () => this.#replaceDisk(node),
      upgrade: () => this.#upgradeAll(),
      'cmapctl without a majority': () => this.#changeMapWhileIsolated(node, name),
    }
  }

  async #replaceDisk(node: number): Promise<void> {
    await this.#rig.settle()
    this.#rig.cluster.loseDisk(node)
    await this.#rig.settle()
  }

  async #upgradeAll(): Promise<void> {
    for (const node of nodes) {
      this.#rig.upgrade(node)
      await this.#rig.settle()
    }
  }

  /** Changes an isolated node's map, and then has the majority change the same setting. */
  async #changeMapWhileIsolated(node: number, name: SettingName): Promise<void> {
    await this.#rig.settle()
    this.#rig.isolate(node)
    await this.#rig.wait(isolationMs.beforeChange)

    const { offer } = this.#changeMap(node, name)
    offer.isFresh = false
    await this.#rig.wait(isolationMs.afterChange)

    const nextNode = (node % nodes.length) + 1
    this.#setInBackground(nextNode, name)
  }

  #changeMap(node: number, name: SettingName): { offer: Offer; rawValue: string | undefined } {
    const rawValue = drawValueOrDeletion(this.#random, name)
    this.trace.push(`  ${name} = ${rawValue} in the map`)

    const offer = this.#model.addOffer(node, name, rawValue, 'map')
    this.#rig.cmapctl(node, name, rawValue)
    return { offer, rawValue }
  }

  #editAndReloadAll(): ConfFile {
    const file = drawFile(this.#random)
    this.#rig.editFiles(file)
    this.#reload(nodes)
    return file
  }

  #reload(hosts: readonly number[]): void {
    for (const node of hosts) {
      const { file } = this.#rig.host(node)
      this.trace.push(`  node ${node} loads ${JSON.stringify(file)}`)

      for (const [name, rawValue] of Object.entries(file)) {
        this.#model.addOffer(node, name as SettingName, rawValue, 'file')
      }
    }

    this.#rig.reload(hosts)
  }

  /**
   * Submits a random value without waiting for the result, and returns that value. The command may fail,
   * because the value can be invalid and the node may lack a majority.
   */
  #setInBackground(node: number, name: SettingName): SettingValue {
    const value = parseValue(name, drawValueOrDeletion(this.#random, name))
    this.trace.push(`  ${name} = ${value} by a command`)

    if (this.#rig.cluster.services.has(node)) {
      const command = this.#rig.set(node, name, value)
      command.catch((error) => this.trace.push(`  the command fails: ${error.message}`))
    }
    return value
  }
}

/** Checks a replica's write to its map against rule 5. */
function checkWrite({ name, type, value, oldValue }: Write): void {
  const newValue = parseValue(name, value)
  assert.notEqual(newValue, parseValue(name, oldValue), `Rule 5: ${name} is written only if it differs`)

  const isDeletion = value === undefined
  if (isDeletion) return

  assert.notEqual(newValue, defaults[name], `Rule 5: the default of ${name} is a missing key`)
  if (name === 'label') assert.equal(type, 'string', 'Rule 5: strings stay strings')
}
