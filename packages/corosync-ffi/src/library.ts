// Calls the functions of a shared C library through koffi, our FFI library. A `Library` is described by a
// table of C prototypes, and binds each function when it is first used. koffi itself is loaded lazily too,
// which gives a bundled application the chance to install its own loader (bundle.ts).

import { createRequire } from 'node:module'
import { reasonOf } from '@quorate/util'
import type koffi from 'koffi'
import { CorosyncError, checkStatus } from './errors.ts'
import { type Prototype, parsePrototype, structLayouts } from './prototypes.ts'

export type Koffi = typeof koffi
type KoffiType = string | ReturnType<Koffi['proto']>
type NativeLibrary = ReturnType<Koffi['load']>

/** An argument to a C function. Handles and pointers are passed as bigints, and memory as typed arrays. */
export type Argument = number | bigint | ArrayBufferView | null

/** A C function that returns a status. Its `async` method runs it on another thread. */
export type NativeFunction = ((...args: Argument[]) => number) & {
  async(...args: [...Argument[], (error: Error | null, status: number) => void]): void
}

export interface LibraryTable {
  /** File name of the library, or `null` for the running Node.js binary. */
  readonly soname: string | null

  /** The Debian package to suggest if the library is missing. */
  readonly debianPackage: string

  /** Functions and callback types as they appear in the C header, without the semicolon. */
  readonly prototypes: readonly string[]
}

/** A C library. It is loaded on first use, so that this package can be imported on hosts without Corosync. */
export class Library {
  readonly table: LibraryTable

  readonly #prototypes = new Map<string, Prototype>()
  readonly #boundFunctions = new Map<string, NativeFunction>()
  readonly #callbackAddresses = new Map<string, bigint>()
  #nativeLibrary: NativeLibrary | undefined

  constructor(table: LibraryTable) {
    this.table = table

    for (const source of table.prototypes) {
      const prototype = parsePrototype(source)
      this.#prototypes.set(prototype.name, prototype)
    }
  }

  /**
   * Returns the raw C function, whose status the caller must check.
   *
   * @throws {CorosyncError} `LIBRARY_MISSING` if the library is not installed or lacks the function
   */
  native(name: string): NativeFunction {
    const cached = this.#boundFunctions.get(name)
    if (cached !== undefined) return cached

    const native = this.#bind(name)
    this.#boundFunctions.set(name, native)
    return native
  }

  /** Calls a function on this thread, and throws a `CorosyncError` unless it returns `CS_OK`. */
  call(name: string, ...args: Argument[]): void {
    const status = this.native(name)(...args)
    checkStatus(status, name)
  }

  /**
   * Like `call`, but on another thread, so that a hung daemon cannot block the event loop. The libraries are
   * not thread-safe, so do not use the handle in `args` until the call has finished.
   */
  async callOnThread(name: string, ...args: Argument[]): Promise<void> {
    const native = this.native(name)

    const status = await new Promise<number>((resolve, reject) => {
      native.async(...args, (error, result) => {
        if (error === null) {
          resolve(result)
        } else {
          reject(error)
        }
      })
    })

    checkStatus(status, name)
  }

  /**
   * Registers `handler` as the callback of the type `name`, and returns its C address.
   *
   * koffi supports only a limited number of callbacks, so all connections share one per type. Later calls for
   * the same type ignore their `handler` and return the existing address.
   */
  callback(name: string, handler: (...args: never[]) => void): bigint {
    const cached = this.#callbackAddresses.get(name)
    if (cached !== undefined) return cached

    const { pointer, proto, register } = loadKoffi()
    const { result, parameters } = this.#findPrototype(name)
    const signature = proto(toKoffiType(result), parameters.map(toKoffiType))

    const address = register(handler, pointer(signature))
    this.#callbackAddresses.set(name, address)
    return address
  }

  /** Returns the C address of a function, so that other native code can call it. */
  address(name: string): bigint {
    return this.#load(name).symbol(name) as unknown as bigint
  }

  #findPrototype(name: string): Prototype {
    const prototype = this.#prototypes.get(name)
    if (prototype === undefined) throw new Error(`${name} is not in the table of ${this.table.soname}.`)
    return prototype
  }

  #bind(name: string): NativeFunction {
    const { result, parameters } = this.#findPrototype(name)
    const library = this.#load(name)

    try {
      return library.func(name, toKoffiType(result), parameters.map(toKoffiType)) as unknown as NativeFunction
    } catch (error) {
      const isMissing = (error as Error).message.startsWith('Cannot find function')
      if (!isMissing) throw error

      const { soname } = this.table
      const hint = `The installed ${soname} has no function ${name}. Another version of Corosync has it.`
      throw new CorosyncError('LIBRARY_MISSING', name, hint)
    }
  }

  /** @param call the function that needs the library, for the error message */
  #load(call: string): NativeLibrary {
    // This stays outside the `try`, so that a missing koffi is not reported as a missing library.
    const { load } = loadKoffi()
    const { soname, debianPackage } = this.table

    try {
      this.#nativeLibrary ??= load(soname)
      return this.#nativeLibrary
    } catch (error) {
      const hint =
        `${soname} cannot be loaded: apt-get install ${debianPackage} (Debian, Ubuntu); ` +
        'Quorate needs Linux to use Corosync.'
      throw new CorosyncError('LIBRARY_MISSING', call, hint, error)
    }
  }
}

/** Returns the number of callbacks that are registered with koffi. */
export function nativeCallbackCount(): number {
  return loadKoffi().stats().callbacks
}

function toKoffiType(type: string): KoffiType {
  const layout = structLayouts[type]
  if (layout === undefined) return type

  // The struct is anonymous because koffi's type names are global, and would collide if this package were
  // loaded twice.
  return loadKoffi().struct({ ...layout })
}

let koffiLoader = requireKoffi
let cachedKoffi: Koffi | undefined

export function loadKoffi(): Koffi {
  cachedKoffi ??= koffiLoader()
  return cachedKoffi
}

/** Replaces the default loader. This has no effect once koffi has been loaded. */
export function setKoffiLoader(load: () => Koffi): void {
  koffiLoader = load
}

/**
 * Loads koffi as an ordinary package. This fails on a platform that koffi does not support, and in a bundle,
 * because koffi looks for its native code relative to its own path.
 */
function requireKoffi(): Koffi {
  try {
    return createRequire(import.meta.url)('koffi')
  } catch (cause) {
    const [firstLine] = reasonOf(cause).split('\n')
    throw new Error(
      'Cannot load koffi, the native module through which Quorate reaches Corosync. ' +
        "If this application is bundled, the bundler must leave Quorate's packages external, " +
        'and they must be installed on this host. With esbuild, add --external:@quorate/*. ' +
        'With Next.js, list each package that you import in serverExternalPackages. ' +
        `Otherwise, run npm install on this host. The cause: ${firstLine}`,
      { cause },
    )
  }
}
