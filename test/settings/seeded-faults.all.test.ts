// The random test fails when any one rule of docs/framework/settings.md is broken.

import { pathToFileURL } from 'node:url'
import { test } from 'uvu'
import { match } from 'uvu/assert'
import { bundleWithChanges } from '../../scripts/simulate/faulty-bundle.ts'
import type { SourceEdit } from '../service-simulation/seeded-faults.ts'
import type { playSeed } from './play.ts'

const section = 'packages/cmap-config/src/settings/group-section.ts'
const decision = 'packages/cmap-config/src/settings/pending-change.ts'
const mirror = 'packages/cmap-config/src/settings/mirror.ts'
const map = 'packages/cmap-config/src/settings/local-map.ts'

const faults: Readonly<Record<string, SourceEdit>> = {
  'rule 1: a migration is not counted': {
    file: 'packages/core/src/machine/state/migration.ts',
    text: 'newValues?.[name] !== oldValues[name]',
    becomes: 'false',
  },
  'rule 2: the group ignores the expected count': {
    file: 'packages/core/src/machine/state/setting-records.ts',
    text: 'if (expectedCount !== count) return null',
  },
  'rule 2: a reload counts as fresh': {
    file: decision,
    text: "isFresh = source === 'map' &&",
    becomes: 'isFresh =',
  },
  'rule 2: a retry counts as fresh': {
    file: decision,
    text: "&& attempt === 'first' && rejection",
    becomes: '&& rejection',
  },
  'rule 3: a reload does not override a command': {
    file: decision,
    text: 'return isUpToDate ?',
    becomes: "return isUpToDate && (source !== 'file' || count === 0 || origin?.source === 'file') ?",
  },
  'rule 3: an override is not logged': {
    file: section,
    text: "change.source === 'file' && record",
    becomes: 'false && record',
  },
  'rule 4: a start overrides the group': {
    file: decision,
    text: "count === 0 ? 'submit' : 'ignored'",
    becomes: "'submit'",
  },
  'rule 4: a start never counts': {
    file: decision,
    text: "count === 0 ? 'submit' : 'ignored'",
    becomes: "'ignored'",
  },
  'rule 5: a default is written': {
    file: mirror,
    text: 'value === field.default ? undefined : value',
    becomes: 'value',
  },
  'rule 5: a key is written although it agrees': {
    file: mirror,
    text: 'if (this.#isStale(property, group)) await map.write',
    becomes: 'if (!this.#host.isPending(property)) await map.write',
  },
  'rule 5: a string is written as bytes': {
    file: map,
    text: "type: 'string', value, length: Buffer.byteLength(value) + 1",
    becomes: "type: 'binary', value: Buffer.from(value), length: Buffer.byteLength(value)",
  },
  'rule 6: a rejected value is not tried again': {
    file: section,
    text: 'rejection?.group === group',
    becomes: 'rejection !== null',
  },
  'rule 6: one bad value blocks the others': {
    file: section,
    text: 'of listBatches(due))',
    becomes: 'of [due])',
  },
}

const seedsMax = 300

for (const [index, [name, edit]] of Object.entries(faults).entries()) {
  test(`the random test detects ${name}`, async () => {
    const file = await bundleWithChanges('test/settings/play.ts', `settings-${index}`, [edit])
    const faulty: { playSeed: typeof playSeed } = await import(pathToFileURL(file).href)
    let failure: Error | undefined

    for (let seed = 1; seed <= seedsMax && failure === undefined; seed++) {
      failure = await faulty.playSeed(seed).then(
        () => undefined,
        (error) => error,
      )
    }

    console.log(`${name}: ${failure?.message.split('\n')[0]}`)

    // Only a failed assertion counts as a detection, because any other error could come from a broken edit.
    match(`${failure?.cause}`, /^AssertionError/)
  })
}

test.run()
