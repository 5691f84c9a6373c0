// Permanent traps, which wrap the functions of Node's built-in modules, such as `fs`. There are hundreds of
// those, too many to replace every time a machine runs, so the wrappers stay in place and let every call
// through unless a machine is running. Only Quorate's processes install them (see `trapModules` in guard.ts).

import { forbiddenExports, forbiddenMethods, forbiddenProperties, hints } from './forbidden-calls.ts'

type Members = Record<string, unknown>

/** @param checkCall runs before every trapped call, and throws if a machine is running */
export function installModuleTraps(checkCall: (call: string, hint: string) => void): void {
  for (const [module, names, hint] of forbiddenExports) {
    const moduleExports = loadBuiltin(module)
    const label = module.replace('/', '.')
    for (const name of listReplaceable(moduleExports, names)) {
      trapCalls(moduleExports, name, () => checkCall(`${label}.${name}`, hint))
    }
  }

  for (const [module, className, names] of forbiddenMethods) {
    const { prototype } = loadBuiltin(module)[className] as { readonly prototype: Members }
    const label = className.toLowerCase()
    for (const name of listReplaceable(prototype, names)) {
      trapCalls(prototype, name, () => checkCall(`${label}.${name}`, hints.io))
    }
  }

  for (const [object, label, names, hint] of forbiddenProperties) {
    for (const name of listReplaceable(object, names)) {
      trapReads(object, name, () => checkCall(`${label}.${name}`, hint))
    }
  }

  // Extend the traps to functions that ES modules have imported by name.
  const { syncBuiltinESMExports } = process.getBuiltinModule('node:module')
  syncBuiltinESMExports()
}

/** Returns the exports of a built-in module, or an empty object if this build of Node.js lacks it. */
function loadBuiltin(module: string): Members {
  return (process.getBuiltinModule(module) ?? {}) as Members
}

/** Returns the names of the own properties that match a pattern and can be redefined. */
function listReplaceable(object: object, pattern: RegExp): string[] {
  return Object.entries(Object.getOwnPropertyDescriptors(object))
    .filter(([name, descriptor]) => descriptor.configurable && pattern.test(name))
    .map(([name]) => name)
}

/** Makes `check` run before every call of a function, with or without `new`. */
function trapCalls(object: Members, name: string, check: () => void): void {
  const original = object[name]
  if (typeof original !== 'function') return

  const wrapper: unknown = new Proxy(original, {
    apply(target, receiver, args) {
      check()
      return Reflect.apply(target as () => unknown, receiver, args)
    },
    construct(target, args, newTarget) {
      check()
      return Reflect.construct(target, args, newTarget === wrapper ? target : newTarget)
    },
  })

  const enumerable = Object.prototype.propertyIsEnumerable.call(object, name)
  Object.defineProperty(object, name, { value: wrapper, enumerable, writable: true, configurable: true })
}

/** Makes `check` run before every read of a property. */
function trapReads(object: object, name: string, check: () => void): void {
  const original = Object.getOwnPropertyDescriptor(object, name) as PropertyDescriptor
  const readOriginal = original.get ?? (() => original.value)

  Object.defineProperty(object, name, {
    get(this: unknown): unknown {
      check()
      return Reflect.apply(readOriginal, this, [])
    },
    set: original.set ?? (() => {}),
    enumerable: original.enumerable ?? true,
    configurable: true,
  })
}
