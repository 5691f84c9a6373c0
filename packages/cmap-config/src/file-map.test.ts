// FileMap fulfils the contract of configuration maps, and follows changes of its file.

import { mkdirSync, mkdtempSync, renameSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import fsPromises from 'node:fs/promises'
import { syncBuiltinESMExports } from 'node:module'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { test } from 'uvu'
import { equal, is, match, throws } from 'uvu/assert'
import type { CmapChanges, CmapEntry } from './config-map.ts'
import { configMapContract, type OpenedMap } from './contracts.ts'
import { type ConfigFileError, readConf, readJson } from './file-entries.ts'
import { FileMap, type FileMapOptions } from './file-map.ts'
import { until } from './until.test-support.ts'

const lookIntervalMs = 10

/** Folder of all tests. Each test has a file of its own in it. */
const folder = mkdtempSync(join(tmpdir(), 'quorate-file-map-'))
let files = 0
const newPath = (name = 'map.json'): string => {
  const own = join(folder, String(++files))
  mkdirSync(own)
  return join(own, name)
}

/** Opens a map for the contract. `format` turns its entries into the text of the file. */
async function openContract(
  name: string,
  format: (entries: Map<string, string | number>) => string,
): Promise<OpenedMap> {
  const path = newPath(name)
  const entries = new Map<string, string | number>()
  writeFileSync(path, format(entries))
  const map = await FileMap.open({ path, lookIntervalMs })
  let onReport: (() => void) | undefined
  await map.track({ prefix: '' }, () => onReport?.())
  return {
    map,
    async put(key, value) {
      const before = entries.get(key)
      if (value === undefined) entries.delete(key)
      else entries.set(key, value)
      const reported = new Promise<void>((resolve) => {
        onReport = resolve
      })
      writeFileSync(path, format(entries))
      const isClosed = await map.entries().then(
        () => false,
        () => true,
      )
      await (before === value || isClosed ? sleep(5 * lookIntervalMs) : reported)
    },
    close: () => map.close(),
  }
}

const asJson = (entries: Map<string, string | number>): string => JSON.stringify(Object.fromEntries(entries))

for (const { name, run } of configMapContract({ open: () => openContract('map.json', asJson) }))
  test(name, run)

/** Opens a map that records its reports. */
async function open(path: string, options: Partial<FileMapOptions> = {}) {
  const reported: CmapChanges[] = []
  const errors: ConfigFileError[] = []
  const failed = (error: ConfigFileError): void => void errors.push(error)
  const map = await FileMap.open({ path, lookIntervalMs, failed, ...options })
  await map.track({ prefix: '' }, (changes) => reported.push(changes))
  return { map, reported, errors }
}

const keysOf = ({ differences }: CmapChanges): string[] => differences.map(({ key }) => key)

test('all changes of a file are reported as one set, sorted by key', async () => {
  const path = newPath()
  writeFileSync(path, '{"a":{"one":1,"two":2,"four":4}}')
  const { map, reported } = await open(path)
  writeFileSync(path, '{"a":{"two":"2","three":3,"four":4}}')
  await until(() => reported.length > 0)
  await map.close()
  equal(
    reported.map(({ cause }) => cause),
    ['reload'],
  )
  equal(reported.map(keysOf), [['a.one', 'a.three', 'a.two']])
})

test('a file is followed when it is replaced, or deleted and written again', async () => {
  const path = newPath()
  writeFileSync(path, '{"key":1}')
  const { map, reported, errors } = await open(path)
  writeFileSync(`${path}.new`, '{"key":2}')
  renameSync(`${path}.new`, path)
  await until(() => reported.length === 1)
  rmSync(path)
  await until(() => errors.length === 1)
  writeFileSync(path, '{"key":3}')
  await until(() => reported.length === 2)
  await map.close()
  equal(
    reported.map(({ differences }) => differences[0]?.value?.value),
    [2, 3],
  )
})

test('a file is followed when a symbolic link on its path is replaced, as Kubernetes does', async () => {
  const path = newPath('link')
  for (const version of [1, 2]) {
    mkdirSync(`${path}-${version}`)
    writeFileSync(`${path}-${version}/map.json`, `{"key":${version}}`)
  }
  symlinkSync(`${path}-1`, path)
  symlinkSync('link/map.json', join(path, '..', 'map.json'))
  const { map, reported } = await open(join(path, '..', 'map.json'))
  symlinkSync(`${path}-2`, `${path}-new`)
  renameSync(`${path}-new`, path)
  await until(() => reported.length === 1)
  await map.close()
  is(reported[0]?.differences[0]?.value?.value, 2)
})

test('a file that is written in parts is read only when it is complete', async () => {
  const path = newPath()
  writeFileSync(path, '{"key":1}')
  const { map, reported, errors } = await open(path, { lookIntervalMs: 300 })
  // All writes together take longer than the time between two checks. The pause between two writes is much shorter.
  const whole = `{"key":${' '.repeat(12)}2}`
  for (let length = 1; length <= whole.length; length++) {
    writeFileSync(path, whole.slice(0, length))
    await sleep(20)
  }
  await until(() => reported.length === 1)
  await map.close()
  equal(errors, [])
  is(reported.length, 1)
})

test('after an invalid change the last valid content stays, and the error is reported once with its line', async () => {
  const path = newPath()
  writeFileSync(path, '{"key":1}')
  const { map, reported, errors } = await open(path)
  writeFileSync(path, '{"key":\n2,}')
  await until(() => errors.length === 1)
  await sleep(10 * lookIntervalMs)
  is(await map.get('key', 'uint32'), 1)
  equal([reported.length, errors.length, errors[0]?.line], [0, 1, 2])
  match(errors[0]?.message ?? '', `${path}, line 2: This is not valid JSON`)
  writeFileSync(path, '{"key":2}')
  await until(() => reported.length === 1)
  is(await map.get('key', 'uint32'), 2)
  await map.close()
})

test('a file that could not be read for a moment is read again, and the error is reported once', async () => {
  const path = newPath()
  writeFileSync(path, '{"key":1}')
  const { map, reported, errors } = await open(path)
  const { readFile } = fsPromises
  let attempts = 0
  fsPromises.readFile = async () => {
    attempts++
    throw new Error('EMFILE')
  }
  syncBuiltinESMExports()
  writeFileSync(path, '{"key":2}')
  await until(() => attempts > 2)
  fsPromises.readFile = readFile
  syncBuiltinESMExports()
  await until(() => reported.length === 1)
  await map.close()
  is(errors.length, 1)
})

test('an error is reported again if a link leads to the invalid file a second time', async () => {
  const path = newPath()
  const link = (target: string): void => {
    symlinkSync(target, `${path}-new`)
    renameSync(`${path}-new`, path)
  }
  writeFileSync(`${path}-valid`, '{"key":1}')
  writeFileSync(`${path}-invalid`, '{')
  link(`${path}-valid`)
  const { map, errors } = await open(path)
  const { readFile } = fsPromises
  let texts: unknown[] = []
  fsPromises.readFile = (async (...file: Parameters<typeof readFile>) => {
    const text = await readFile(...file)
    texts.push(text)
    return text
  }) as typeof readFile
  syncBuiltinESMExports()
  for (const count of [1, 2]) {
    link(`${path}-invalid`)
    await until(() => errors.length === count)
    texts = []
    link(`${path}-valid`)
    await until(() => texts.includes('{"key":1}'))
  }
  fsPromises.readFile = readFile
  syncBuiltinESMExports()
  await map.close()
})

test('open fails if the file is missing or invalid', async () => {
  const path = newPath()
  const absent = await FileMap.open({ path }).catch((error) => error)
  equal([absent.name, absent.line], ['ConfigFileError', undefined])
  match(absent.message, `${path}: It cannot be read (ENOENT`)
  writeFileSync(path, '{')
  match((await FileMap.open({ path }).catch((error) => error)).message, 'line 1: This is not valid JSON')
})

test('a change between the first reading and the first check is reported', async () => {
  const path = newPath()
  writeFileSync(path, '{"key":1}')
  const { map, reported } = await open(path, { lookIntervalMs: 50 })
  writeFileSync(path, '{"key":2}')
  await until(() => reported.length === 1)
  await map.close()
  is(reported.length, 1)
})

test('files without the ending .json are read as corosync.conf', async () => {
  const path = newPath('corosync.conf')
  writeFileSync(path, 'totem {\n  token: 1000\n}\n')
  const { map, reported } = await open(path)
  writeFileSync(path, 'totem {\n  token: 2000\n}\n')
  await until(() => reported.length === 1)
  is(await map.get('totem.token', 'uint32'), 2000)
  await map.close()
})

test('the folder is removed', () => {
  rmSync(folder, { recursive: true })
})

// The next tests check which entries are read from a file, and which line an error names. For corosync.conf,
// test/corosync/cmap-file.long.test.ts compares the entries with those of a daemon.

const lines = (entries: CmapEntry[]): string[] =>
  entries.map(({ key, type, value }) => `${key} ${type} ${value}`)

test('JSON objects become keys with dots, arrays become keys with positions, and each value has a type', () => {
  const text = `{
    "service": { "limits": [1, -1, 4294967295, 4294967296, 18446744073709551615], "ratio": 0.5, "name": "x", "on": true, "off": false },
    "dotted.key": 1,
    "totem": { "config_version": 3, "interface": [{ "mcastport": 5405 }] },
    "quorum": { "two_node": 1 },
    "nothing": { "list": [], "object": {} }
  }`
  equal(lines(readJson(text, 'f')), [
    'service.limits.0 uint32 1',
    'service.limits.1 int64 -1',
    'service.limits.2 uint32 4294967295',
    'service.limits.3 int64 4294967296',
    'service.limits.4 uint64 18446744073709551615',
    'service.ratio double 0.5',
    'service.name string x',
    'service.on string yes',
    'service.off string no',
    'dotted.key uint32 1',
    'totem.config_version uint64 3',
    'totem.interface.0.mcastport uint16 5405',
    'quorum.two_node uint8 1',
  ])
})

for (const [what, text, problem] of [
  ['a missing comma', '{\n"one": 1\n"two": 2 }', /^f, line 3: This is not valid JSON: Comma expected\.$/],
  ['a comment', '{}\n// x', /^f, line 2: This is not valid JSON: Invalid comment token\.$/],
  ['an empty file', '', /^f, line 1: This is not valid JSON/],
  ['an array', '\n[1]', /^f, line 1: The file must contain an object/],
  ['null', '{\n"key": null }', /^f, line 2: "key" is null.* Leave the key out/],
  ['a repeated key', '{ "a": { "b.c": 1 },\n"a.b": { "c": 1 } }', /^f, line 2: "a\.b\.c" is set twice/],
  ['an invalid key', '{\n\n"a b": 1 }', /^f, line 3: "a b" is not a valid key\. A key has 3 to 255/],
  [
    'a number that no type can hold',
    '{"key": 18446744073709551616}',
    /^f, line 1: "key": CMAP's uint64 cannot hold/,
  ],
  [
    'a number that is too large for the type that Corosync gives the key',
    '{"quorum":{"two_node":256}}',
    /line 1: "quorum\.two_node": .*uint8/,
  ],
  [
    'a number that is out of range for a double',
    '{\n"key": -1e400 }',
    /^f, line 2: The value of "key" is out of range for a double \(got -1e400\)/,
  ],
  [
    'a value that is nested too deeply for a key',
    `${'{"a":\n'.repeat(128)}{}`,
    /^f, line 129: This is nested more than 128 levels/,
  ],
  ['very deep nesting', '{"a":['.repeat(100_000), /^f, line 1: This is nested more than 128 levels/],
  ['a string with a NUL', '{"key": "a\\u0000"}', /line 1: "key": .*NUL/],
  ['a string that is too long', `{"key": "${'x'.repeat(16_385)}"}`, /line 1: "key": .*16384/],
] as const) {
  test(`JSON: the error for ${what} names the line`, () => {
    throws(
      () => readJson(text, 'f'),
      (error: Error) => problem.test(error.message),
    )
  })
}

test('a key can consist of 128 names, and braces in strings do not count as nesting', () => {
  const deepest = `${'{"a":'.repeat(127)}{"b": "${'['.repeat(200)}"}${'}'.repeat(127)}`
  equal(readJson(deepest, 'f')[0]?.key, `${'a.'.repeat(127)}b`)
})

test('a string can have 16,384 bytes', () => {
  equal(readJson(`{"key": "${'x'.repeat(16_384)}"}`, 'f')[0]?.length, 16_385)
})

test('corosync.conf: sections become keys with dots, with the names and types that a daemon gives them', () => {
  const text = `totem {
  version: 2
  config_version: 3
  cluster_name: demo
  interface {
    linknumber: 1
    mcastport: 5407
  }
}
nodelist {
  node {
    nodeid: 1
    name: one
  }
  node {
    nodeid: 2
  }
}
logging {
  logger_subsys {
    subsys: QUORUM
    debug: on
  }
}
service {
  limit: 5
  limit: 6
}
uidgid {
  uid: root
}`
  equal(lines(readConf(text, 'f')), [
    'totem.version uint32 2',
    'totem.config_version uint64 3',
    'totem.cluster_name string demo',
    'totem.interface.1.mcastport uint16 5407',
    'nodelist.node.0.nodeid uint32 1',
    'nodelist.node.0.name string one',
    'nodelist.node.1.nodeid uint32 2',
    'logging.logger_subsys.QUORUM.subsys string QUORUM',
    'logging.logger_subsys.QUORUM.debug string on',
    'service.limit string 6',
  ])
})

for (const [what, text, problem] of [
  ['a section that is never closed', '\ntotem {', /^f, line 2: The section "totem" is never closed/],
  [
    'a word instead of a number',
    'totem {\n token: fast\n}',
    /^f, line 2: "totem\.token" must be a whole number \(got "fast"\)\.$/,
  ],
  [
    'a number that is too large',
    'quorum {\n two_node: 256\n}',
    /^f, line 2: "quorum\.two_node": .*uint8 cannot hold 256/,
  ],
  ['a logger without a name', 'logging {\n\n logger_subsys {\n }\n}', /^f, line 3: .*needs the key "subsys"/],
  [
    'very deep nesting',
    `${'a {\n'.repeat(100_000)}${'}\n'.repeat(100_000)}`,
    /^f, line 128: The path of this section is too long for keys in CMAP/,
  ],
  ['an invalid key', 'x: 1', /^f, line 1: "x" is not a valid key/],
] as const) {
  test(`corosync.conf: the error for ${what} names the line`, () => {
    throws(
      () => readConf(text, 'f'),
      (error: Error) => problem.test(error.message),
    )
  })
}

test.run()
