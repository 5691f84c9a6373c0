// The first module of a one-file build. It runs before any code of the application or of its dependencies.

import Module, { isBuiltin } from 'node:module'
import { basename } from 'node:path'
import { plain } from '../command-line/text.ts'
import { isJournal } from '../host/journal.ts'
import { locateSettings, readSettings } from '../host/settings.ts'
import { type OwnBuild, ownBuild } from './own-build.ts'

const build = ownBuild as OwnBuild

// Packages such as ws look for optional packages in all folders above the file. Any user can create
// /tmp/node_modules.
function resolveBuiltin(id: string): string {
  if (isBuiltin(id)) return id
  const message = `Cannot find module '${id}'. A build loads only what it contains, so install the package, import it by a fixed name, and build again`
  throw Object.assign(new Error(message), { code: 'MODULE_NOT_FOUND' })
}

// Each `require` ends here, and so does each `import()`, which the build turns into one.
const { require: load } = Module.prototype
Module.prototype.require = function (this: Module, id: string) {
  return load.call(this, resolveBuiltin(id))
}
// A package may pass the result of `require.resolve` or `import.meta.resolve` to a worker or a child process.
Object.assign(Module, { _resolveFilename: resolveBuiltin })
const { resolve } = import.meta
import.meta.resolve = (id) => resolve(resolveBuiltin(id))

// Code that was built with --without-files may still compute paths. They lie below the build, even if they go
// up some levels. The build is a file, so an attacker cannot plant anything there. If the code does open such
// a path, the error explains itself.
const nowhere = `${build.path}/was/built/--without-files/but/needs`
Object.assign(import.meta, { __dirname: nowhere, __filename: `${nowhere}/index.js` })

// The commands get the application's variables as the unit does. Those of Quorate would configure a node, so
// they are left out. The name of an installed file starts with that of its service. A copy may have any name.
const names = [basename(build.path).replace(/\..*/, ''), build.name]
for (const [name, value] of names.flatMap((each) => Object.entries(readSettings(each)))) {
  if (!name.startsWith('QUORATE_')) process.env[name] ??= value
}

process.on('uncaughtExceptionMonitor', (error) => {
  // Node.js prints the stack next. But that has no priority, and `install` and `doctor` look for the last
  // error.
  if (isJournal()) console.error(`<3>${plain(`${error}`)}`)
  else if (build.isLoading) {
    console.error(
      `This build has failed to load. If it lacks a variable, set that in ${locateSettings(build.name)} with the mode 600, and run this as root`,
    )
  }
})
