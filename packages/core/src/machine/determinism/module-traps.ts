// Permanent traps, which wrap the functions of Node's built-in modules, such as `fs`. There are hundreds of
// those, too many to replace every time a machine runs, so the wrappers stay in place and let every call
// through unless a machine is running. Only Quorate's processes install them (see `trapModules` in guard.ts).

import { listTrappedMembers } from './built-ins.ts'

/** @param checkCall runs before every trapped call, and throws if a machine is running with this trap */
export function installModuleTraps(checkCall: (call: string, hint: string, since: number) => void): void {
  for (const { owner, name, label, hint, since, access } of listTrappedMembers('permanent')) {
    if (!Object.getOwnPropertyDescriptor(owner, name)?.configurable) continue

    const trap = access === 'read' ? trapReads : trapCalls
    trap(owner, name, () => checkCall(label, hint, since))
  }

  // Extend the traps to functions that ES modules have imported by name.
  const { syncBuiltinESMExports } = process.getBuiltinModule('node:module')
  syncBuiltinESMExports()
}

/** Makes `check` run before every call of a function, with or without `new`. */
function trapCalls(object: object, name: string, check: () => void): void {
  const original: unknown = Reflect.get(object, name)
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
