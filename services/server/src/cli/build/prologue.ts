// The first module of a single-file build. It prepares the process before the application or any of its
// dependencies run, above all by keeping them from loading modules from outside the build.

import Module, { isBuiltin } from 'node:module'
import { basename } from 'node:path'
import { plain } from '../command-line/text.ts'
import { isJournal } from '../host/journal.ts'
import { locateSettings, readSettings } from '../host/settings.ts'
import { type OwnBuild, ownBuild } from './own-build.ts'
import { mapStackTraces } from './source-lines.ts'

// The build's launcher has always set `ownBuild` by the time this module runs.
const build = ownBuild as OwnBuild

mapStackTraces(build.path, build.sourceLines)
restrictModuleLoading()
definePlaceholderPaths()
loadServiceEnvironment()
process.on('uncaughtExceptionMonitor', explainCrash)

/**
 * Allows only built-in modules to be loaded. Packages such as ws search every parent directory for optional
 * dependencies, and any user can create /tmp/node_modules.
 */
function restrictModuleLoading(): void {
  // This also covers `import()`, which the bundler turns into `require`.
  const originalRequire = Module.prototype.require
  Module.prototype.require = function (this: Module, id: string) {
    return originalRequire.call(this, resolveBuiltinOrThrow(id))
  }

  // Restrict `require.resolve` and `import.meta.resolve` too, because a package may pass their result to a
  // worker or a child process.
  Object.assign(Module, { _resolveFilename: resolveBuiltinOrThrow })
  const { resolve: originalResolve } = import.meta
  import.meta.resolve = (id) => originalResolve(resolveBuiltinOrThrow(id))
}

function resolveBuiltinOrThrow(id: string): string {
  if (isBuiltin(id)) return id

  const message = `Cannot find module '${id}'. A build loads only what it contains, so install the package, import it by a fixed name, and build again`
  throw Object.assign(new Error(message), { code: 'MODULE_NOT_FOUND' })
}

/**
 * Defines `__dirname` and `__filename` for code that was built with --without-files but still computes paths.
 *
 * The placeholder is nested under the build's own path, deep enough to survive a few `..` segments. Since the
 * build is a file, an attacker cannot plant anything there. If the code does open such a path, the path
 * itself explains the error.
 */
function definePlaceholderPaths(): void {
  const directory = `${build.path}/was/built/--without-files/but/needs`
  Object.assign(import.meta, { __dirname: directory, __filename: `${directory}/index.js` })
}

/** Gives CLI commands the same application variables that the systemd unit gets from /etc/default. */
function loadServiceEnvironment(): void {
  // An installed file is named after its service, but a copy may have any name, so try the original name too.
  const installedName = basename(build.path).replace(/\..*/, '')
  const variables = [installedName, build.name].flatMap((service) => Object.entries(readSettings(service)))

  for (const [name, value] of variables) {
    // Quorate's own variables are left out because they would configure a node.
    if (!name.startsWith('QUORATE_')) process.env[name] ??= value
  }
}

function explainCrash(error: Error): void {
  if (isJournal()) {
    // Node.js is about to print the stack, but without a priority. `install` and `doctor` look for the last
    // line with error priority, which the `<3>` prefix sets.
    console.error(`<3>${plain(`${error}`)}`)
  } else if (build.isLoading) {
    console.error(
      `This build has failed to load. If it lacks a variable, set that in ${locateSettings(build.name)} with the mode 600, and run this as root`,
    )
  }
}
