import { createRequire } from 'node:module'
import { reasonOf } from '@quorate/util'
import type koffi from 'koffi'
import { CorosyncError, unwrap } from './errors.ts'

type TypeSpec = string | ReturnType<typeof koffi.proto>
type NativeLibrary = ReturnType<typeof koffi.load>

/** Argument of a C function: numbers, bigints for handles and pointers, and typed arrays for memory. */
export type Argument = number | bigint | ArrayBufferView | null

/** A C function, which returns its status. */
export type NativeFunction = ((...args: Argument[]) => number) & {
  async(...args: [...Argument[], (error: Error | null, status: number) => void]): void
}

export interface LibraryTable {
  /** File name of the library. `null` stands for the running binary, Node. */
  readonly soname: string | null
  /** Debian package that contains the library. */
  readonly debianPackage: string
  /** Functions and callback types, as in the header but without the semicolon. */
  readonly prototypes: readonly string[]
}

let loadedKoffi: typeof koffi | undefined
let koffiLoader = requireKoffi

/**
 * koffi finds its native code by its own path, so it fails in a bundle. It also fails on a platform that it
 * lacks.
 */
function requireKoffi(): typeof koffi {
  try {
    return createRequire(import.meta.url)('koffi')
  } catch (cause) {
    throw new Error(
      "Cannot load koffi, the native module through which Quorate reaches Corosync. If this application is bundled, the bundler must leave Quorate's packages external, " +
        'and they must be installed on this host. With esbuild, add --external:@quorate/*. With Next.js, list each package that you import in serverExternalPackages. ' +
        `Otherwise, run npm install on this host. The cause: ${reasonOf(cause).split('\n')[0]}`,
      { cause },
    )
  }
}

/** For bundles, which cannot load koffi as a package. */
export function setKoffiLoader(load: () => typeof koffi): void {
  koffiLoader = load
}

export function loadKoffi(): typeof koffi {
  loadedKoffi ??= koffiLoader()
  return loadedKoffi
}

export function nativeCallbackCount(): number {
  return loadKoffi().stats().callbacks
}

function koffiType(type: string): TypeSpec {
  const structure = structures[type]
  // The structure gets no name: koffi's names are global, and would collide if this package were loaded
  // twice.
  return structure === undefined ? type : loadKoffi().struct({ ...structure })
}

/**
 * A C library. It is loaded at its first call, so that this package can be imported on hosts without
 * Corosync.
 */
export class Library {
  readonly table: LibraryTable
  readonly #prototypes: ReadonlyMap<string, Prototype>
  readonly #functions = new Map<string, NativeFunction>()
  readonly #callbacks = new Map<string, bigint>()
  #library: NativeLibrary | undefined

  constructor(table: LibraryTable) {
    this.table = table
    this.#prototypes = new Map(table.prototypes.map(parsePrototype).map((each) => [each.name, each]))
  }

  /** Returns the C function `name`. The caller has to check its status. */
  native(name: string): NativeFunction {
    return this.#functions.get(name) ?? this.#bind(name)
  }

  /** Calls a function on this thread. Throws a `CorosyncError` unless it returns `CS_OK`. */
  call(name: string, ...args: Argument[]): void {
    unwrap(this.native(name)(...args), name)
  }

  /**
   * Like `call`, on another thread, so that a hung daemon does not block the event loop. Do not use the
   * handle in `args` meanwhile, since the libraries are not thread-safe.
   */
  async callOnThread(name: string, ...args: Argument[]): Promise<void> {
    const native = this.native(name)
    const status = await new Promise<number>((resolve, reject) => {
      native.async(...args, (error, result) => (error === null ? resolve(result) : reject(error)))
    })
    unwrap(status, name)
  }

  /**
   * Returns the C address of the callback of type `name`. All connections share this callback, because koffi
   * has room for few callbacks. It runs the first `handler` that was given for this type, and ignores later
   * ones.
   */
  callback(name: string, handler: (...args: never[]) => void): bigint {
    const known = this.#callbacks.get(name)
    if (known !== undefined) return known
    const { pointer, proto, register } = loadKoffi()
    const { result, parameters } = this.#prototype(name)
    const type = pointer(proto(koffiType(result), parameters.map(koffiType)))
    const address = register(handler, type)
    this.#callbacks.set(name, address)
    return address
  }

  /** Returns the C address of a function, for native code that calls it. */
  address(name: string): bigint {
    return this.#load(name).symbol(name) as unknown as bigint
  }

  #prototype(name: string): Prototype {
    const prototype = this.#prototypes.get(name)
    if (prototype === undefined) throw new Error(`${name} is not in the table of ${this.table.soname}.`)
    return prototype
  }

  #bind(name: string): NativeFunction {
    const { result, parameters } = this.#prototype(name)
    const library = this.#load(name)
    try {
      const native: unknown = library.func(name, koffiType(result), parameters.map(koffiType))
      this.#functions.set(name, native as NativeFunction)
      return native as NativeFunction
    } catch (error) {
      if (!(error as Error).message.startsWith('Cannot find function')) throw error
      const hint = `The installed ${this.table.soname} has no function ${name}. Another version of Corosync has it.`
      throw new CorosyncError('LIBRARY_MISSING', name, hint)
    }
  }

  #load(call: string): NativeLibrary {
    // If koffi itself is missing, its own error says so.
    const { load } = loadKoffi()
    try {
      this.#library ??= load(this.table.soname)
      return this.#library
    } catch (error) {
      const hint = `apt-get install ${this.table.debianPackage} (Debian, Ubuntu); Quorate needs Linux to use Corosync`
      throw new CorosyncError(
        'LIBRARY_MISSING',
        call,
        `${this.table.soname} cannot be loaded: ${hint}.`,
        error,
      )
    }
  }
}

/** A C function or callback, with koffi's types. */
interface Prototype {
  readonly name: string
  readonly result: string
  readonly parameters: readonly string[]
}

/** C types, with their names in koffi. All types named `…_handle_t` are `uint64_t`. */
const types: Readonly<Record<string, string>> = {
  void: 'void',
  int: 'int',
  'unsigned int': 'uint32_t',
  'unsigned long': 'ulong',
  int32_t: 'int32_t',
  uint32_t: 'uint32_t',
  size_t: 'size_t',
  ssize_t: 'long',
  socklen_t: 'uint32_t',
  cmap_notify_fn_t: 'void *',
}

/** Enumerations, which are passed as `int`. */
const enumerations =
  'cs_error_t cs_dispatch_flags_t cpg_guarantee_t cpg_iteration_type_t cpg_model_t quorum_model_t cmap_map_t cmap_value_types_t'

const ringId = { nodeid: 'uint32_t', seq: 'uint64_t' }

/** Structures that are passed by value. */
const structures: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  'struct cpg_ring_id': ringId,
  'struct quorum_ring_id': ringId,
  'struct cmap_notify_value': { type: 'int', len: 'size_t', data: 'void *' },
}

/**
 * Returns the type of a parameter: `void *` for `const struct cpg_name *group`, `size_t` for
 * `size_t msg_len`.
 */
function parameterType(parameter: string): string {
  if (parameter.includes('*') || parameter.includes('[')) return 'void *'
  return typeOf(parameter.replace(/\s*\w+$/, ''))
}

function typeOf(type: string): string {
  if (type.endsWith('_handle_t')) return 'uint64_t'
  if (enumerations.split(' ').includes(type)) return 'int'
  const known = types[type] ?? (type in structures ? type : undefined)
  if (known === undefined) throw new Error(`The C type "${type}" is unknown. Add it to library.ts.`)
  return known
}

/**
 * Parses a prototype such as `cs_error_t cpg_leave (cpg_handle_t handle, …)`, or the typedef of a callback.
 */
export function parsePrototype(source: string): Prototype {
  const text = source.replace(/\s+/g, ' ').trim()
  const match = /^(?:typedef )?(.+?) ?(?:\(\*)?(\b\w+)\)? ?\((.*)\)$/.exec(text)
  const [, result, name, parameters] = match ?? []
  if (result === undefined || name === undefined || parameters === undefined) {
    throw new Error(`This is not a C prototype: ${text}`)
  }
  return {
    name,
    result: typeOf(result),
    parameters: parameters.split(',').map((p) => parameterType(p.trim())),
  }
}
