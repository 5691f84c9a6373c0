// Replaces a function of a built-in module, such as `node:fs`, for one test. Test files share a process, so
// the original must come back even if the test fails.

import { syncBuiltinESMExports } from 'node:module'

/**
 * Replaces `module[name]`, also for named imports, until the result is disposed.
 *
 * @example
 * using _open = replaceBuiltin(fsPromises, 'open', () => Promise.reject(new Error('EIO')))
 */
export function replaceBuiltin<Module extends object, Name extends keyof Module>(
  module: Module,
  name: Name,
  replacement: Module[Name],
): Disposable {
  const original = module[name]
  const install = (value: Module[Name]): void => {
    module[name] = value
    syncBuiltinESMExports()
  }

  install(replacement)
  return { [Symbol.dispose]: () => install(original) }
}
