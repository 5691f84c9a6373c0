import { createRequire } from 'node:module'
import { createProgram, Option, runProgram, UsageError } from '@quorate/command-line'
import { CorosyncError } from '@quorate/corosync-ffi'
import { Cmap } from '../cmap/cmap.ts'
import type { CmapMap } from '../cmap/handle.ts'
import type { CmapInput, CmapType, CmapValue } from '../cmap/values.ts'
import type { CmapChanges, CmapEntry, ConfigMap } from '../config-map.ts'
import { FileMap } from '../file-map.ts'

export interface Io {
  out(line: string): void
  problem(line: string): void
  /** Returns a signal that is aborted by Ctrl-C, or when nobody reads the output any more. */
  untilEnded(): AbortSignal
}

const { version } = createRequire(import.meta.url)('../../package.json') as { readonly version: string }

const notes = `
TYPE is int8, uint8, int16, uint16, int32, uint32, int64, uint64, float, double, string or binary (in hexadecimal), or a short
name of corosync-cmapctl: i8, u8, … flt, dbl, str, bin. Write -- before a VALUE that begins with -.
Exit code: 0 for success, 1 for a failure, 2 for wrong arguments.`

/** Runs `quorate-cmap`. Returns its exit code. */
export function run(args: readonly string[], io: Io): Promise<number> {
  const program = createProgram(
    'quorate-cmap',
    "Reads and changes the configuration map of this node's Corosync, or reads a file.",
  )
    .version(version, '--version', 'print the version')
    .addHelpText('after', notes)
  const reading = (name: string, description: string) =>
    program
      .command(name)
      .description(description)
      .option('--json', 'print one JSON object per line; int64 and uint64 as strings, binary in hexadecimal')
      .addOption(new Option('--file <path>', 'read a file, either .json or a corosync.conf').conflicts('map'))
      .addOption(
        new Option('--map <map>', 'icmap: the configuration (default); stats: the statistics').choices([
          'icmap',
          'stats',
        ] as const),
      )

  reading('get', 'show the values of keys, with their types')
    .argument('<keys...>')
    .action((keys, { json: isJson, ...source }) =>
      withMap(source, io, async (map) => {
        for (const key of keys) io.out((isJson ? json : text).entry({ key, ...(await map.get(key)) }))
      }),
    )

  reading('list', 'show all keys that begin with PREFIX')
    .argument('[prefix]')
    .action((prefix, { json: isJson, ...source }) =>
      withMap(source, io, async (map) => {
        for (const entry of await map.entries(prefix)) io.out((isJson ? json : text).entry(entry))
      }),
    )

  reading('watch', 'show changes as old → new until Ctrl-C; all changes of a reload are shown together')
    .argument('[prefix]')
    .action((prefix = '', { json: isJson, ...source }) =>
      withMap(source, io, async (map) => {
        const signal = io.untilEnded()
        for await (const changes of map.changes({ prefix }, { signal }))
          io.out((isJson ? json : text).changes(changes))
      }),
    )

  program
    .command('set')
    .description('set a key; an existing key keeps its type if TYPE is omitted')
    .argument('<key>')
    .argument('<type-or-value>')
    .argument('[value]')
    .action(async (key, first, second) => {
      await using cmap = await openCmap('icmap', io)
      const type = second === undefined ? await typeOf(cmap, key) : readType(first)
      await cmap.set(key, type, readValue(type, second ?? first))
    })

  program
    .command('delete')
    .description('remove keys')
    .argument('<keys...>')
    .action(async (keys) => {
      await using cmap = await openCmap('icmap', io)
      for (const key of keys) await cmap.delete(key)
    })

  return runProgram(program, args, {
    out: (text) => io.out(text.trimEnd()),
    err: (text) => io.problem(text.trimEnd()),
  })
}

/** Opens the map of a file or of the daemon, and closes it after `use`. */
async function withMap(
  { file, map: name = 'icmap' }: { readonly file?: string; readonly map?: CmapMap },
  io: Io,
  use: (map: ConfigMap) => Promise<void>,
): Promise<void> {
  const failed = ({ message }: Error): void => io.problem(`${message} The last valid content stays in use.`)
  await using map = file === undefined ? await openCmap(name, io) : await FileMap.open({ path: file, failed })
  await use(map)
}

function openCmap(map: CmapMap, io: Io): Promise<Cmap> {
  const patience = setTimeout(
    () => io.problem('Corosync runs but does not answer. It may hang. Still waiting; press Ctrl-C to stop.'),
    2000,
  )
  return Cmap.open({
    map,
    down: ({ message }) => io.problem(`Waiting for Corosync: ${message}`),
    up: () => io.problem('Corosync is back.'),
  }).finally(() => clearTimeout(patience))
}

async function typeOf(cmap: Cmap, key: string): Promise<CmapType> {
  try {
    return (await cmap.get(key)).type
  } catch (error) {
    if (!(error instanceof CorosyncError && error.code === 'CS_ERR_NOT_EXIST')) throw error
    throw new Error(`${key} does not exist, so it needs a type: quorate-cmap set ${key} TYPE VALUE`)
  }
}

/** Names of types in corosync-cmapctl. */
const shortNames: Readonly<Record<string, CmapType>> = {
  i8: 'int8',
  u8: 'uint8',
  i16: 'int16',
  u16: 'uint16',
  i32: 'int32',
  u32: 'uint32',
  i64: 'int64',
  u64: 'uint64',
  flt: 'float',
  dbl: 'double',
  str: 'string',
  bin: 'binary',
}

const longNames = new Set<string>(Object.values(shortNames))

export function readType(word: string): CmapType {
  if (longNames.has(word)) return word as CmapType
  const type = Object.hasOwn(shortNames, word) ? shortNames[word] : undefined
  if (type !== undefined) return type
  throw new UsageError(`TYPE must be one of ${[...longNames].join(', ')} (got ${word}).`)
}

export function readValue(type: CmapType, word: string): CmapInput<CmapType> {
  if (type === 'string') return word
  if (type === 'binary' && /^([0-9a-f]{2})*$/i.test(word)) return Uint8Array.from(Buffer.from(word, 'hex'))
  if (type === 'float' || type === 'double') {
    if (word.trim() !== '' && !Number.isNaN(Number(word))) return Number(word)
  } else if (type !== 'binary' && /^-?\d+$/.test(word)) return BigInt(word)
  throw new UsageError(`"${word}" is not a valid ${type}.`)
}

const text = {
  entry: ({ key, ...value }: CmapEntry) => `${key} = ${described(value)}`,
  changes({ cause, differences }: CmapChanges) {
    const lines = differences.map(
      ({ key, oldValue, value }) => `${key}: ${described(oldValue)} → ${described(value)}`,
    )
    if (cause === 'set') return lines.join('\n')
    const keys = `${differences.length} ${differences.length === 1 ? 'key' : 'keys'}`
    return [`${cause}: ${keys}`, ...lines.map((line) => `  ${line}`)].join('\n')
  },
}

const json: typeof text = {
  entry: ({ key, ...value }) => JSON.stringify({ key, ...plain(value) }),
  changes: ({ cause, differences }) =>
    JSON.stringify({
      cause,
      differences: differences.map(({ key, oldValue, value }) => ({
        key,
        oldValue: oldValue === undefined ? null : plain(oldValue),
        value: value === undefined ? null : plain(value),
      })),
    }),
}

/** Strings are quoted, because they may be empty or contain control characters. */
function described(value: CmapValue | undefined): string {
  if (value === undefined) return '(none)'
  const shown = value.type === 'string' ? JSON.stringify(value.value) : plain(value).value
  return `${value.type} ${shown}`
}

/** JSON can contain neither bigints, bytes, NaN nor infinite numbers. They become strings. */
function plain({ type, value }: CmapValue): { type: string; value: string | number } {
  if (typeof value === 'bigint') return { type, value: String(value) }
  if (value instanceof Uint8Array) return { type, value: Buffer.from(value).toString('hex') }
  return { type, value: typeof value === 'number' && !Number.isFinite(value) ? String(value) : value }
}
