// Loads the state machine with which `quorate replay` and `quorate check` interpret stored data.
//
// With `--machine`, it comes from a module in the user's project. That module may import a different copy of
// `@quorate/core`, with its own `Table` and other classes, so the replay must use the tools from that copy.

import { existsSync } from 'node:fs'
import { createRequire } from 'node:module'
import { extname, join, resolve } from 'node:path'
import { pathToFileURL } from 'node:url'
import type { Machine } from '@quorate/core'
import type { Stored } from '@quorate/core/ports'
import { UsageError } from '@quorate/server/internal/command-line'
import type { LoadedMachine } from '@quorate/server/internal/commands'

type CoreTools = typeof import('@quorate/core/internal/tools')
type ModuleExports = Readonly<Record<string, unknown>>

interface MachineOptions {
  /** The path of the user's module. */
  readonly machine?: string

  /** The name under which the module exports the machine. */
  readonly export?: string
}

/** Matches the errors that Node.js throws when it mistakes an ES module for CommonJS. */
const mistakenForCommonJs =
  /^(Cannot use import statement outside a module|Unexpected token 'export'|Cannot require\(\) ES Module)/

/**
 * Loads the machine that the options name, which defaults to the machine of `quorate serve`.
 *
 * @throws {Error} if the module cannot be loaded, or does not export the machine
 */
export async function chooseMachine(options: MachineOptions, stored: Stored): Promise<LoadedMachine> {
  if (options.machine === undefined) return { machine: await loadBuiltInMachine(stored) }

  const path = resolve(options.machine)
  const exports = await importUserModule(path)
  const machine = selectMachine(path, exports, options.export)
  return { machine, tools: await importCoreTools(path) }
}

async function loadBuiltInMachine(stored: Stored): Promise<Machine> {
  // Import lazily, because serve.ts loads the whole server, which other commands do not need.
  const { service } = await import('../serve.ts')

  if (stored.owner.machine !== service.machine.name) {
    throw new UsageError(
      `This is the state of the machine '${stored.owner.machine}', and not of quorate serve. ` +
        'Use the CLI of its service, or give the module of that machine with --machine.',
    )
  }
  return service.machine
}

/** Imports the tools from the copy of `@quorate/core` that the module at `path` uses. */
async function importCoreTools(path: string): Promise<CoreTools> {
  const specifier = '@quorate/core/internal/tools'

  try {
    const toolsPath = createRequire(path).resolve(specifier)
    return await import(pathToFileURL(toolsPath).href)
  } catch (error) {
    throw new Error(
      `${path} is not in a project that has ${specifier} (${(error as Error).message}). ` +
        'Keep the file in its project, and install the dependencies there',
      { cause: error },
    )
  }
}

async function importUserModule(path: string): Promise<ModuleExports> {
  if (!existsSync(path)) throw new Error(`--machine: ${path} does not exist.`)

  if (['.ts', '.mts'].includes(extname(path))) registerTsx(path)

  try {
    return await import(pathToFileURL(path).href)
  } catch (error) {
    const explanation = explainImportFailure(error as Error)
    throw new Error(`--machine: ${path} could not be loaded: ${explanation}`, { cause: error })
  }
}

/** Uses the project's tsx, if it has one. Node.js alone rejects an enum, for example. */
function registerTsx(path: string): void {
  const loadFromProject = createRequire(path)
  const hasTsx = loadFromProject.resolve.paths('tsx')?.some((folder) => existsSync(join(folder, 'tsx')))
  if (hasTsx) loadFromProject('tsx/esm/api').register()
}

function explainImportFailure({ message }: Error): string {
  if (!mistakenForCommonJs.test(message)) return message
  return `${message}. It must be an ES module: name it .mjs or .mts, or set "type": "module" in its package.json`
}

/** Returns the named export. Without a name, returns the module's only machine, or its default export. */
function selectMachine(path: string, exports: ModuleExports, exportName: string | undefined): Machine {
  const machineNames = Object.keys(exports).filter((name) => isMachine(exports[name]))
  const [firstName] = machineNames
  if (firstName === undefined) {
    throw new Error(`--machine: ${path} exports no machine. Export the result of defineMachine.`)
  }

  const defaultName = machineNames.length === 1 ? firstName : 'default'
  const selected = exports[exportName ?? defaultName]
  if (isMachine(selected)) return selected

  const advice = `Use --export ${machineNames.join(' or ')}.`
  if (exportName === undefined) {
    throw new Error(`--machine: ${path} has no machine as its default export. ${advice}`)
  }
  throw new Error(`--machine: ${path} has no machine '${exportName}'. ${advice}`)
}

/** Checks the shape and not the class, because the value may come from another copy of `@quorate/core`. */
function isMachine(value: unknown): value is Machine {
  if (typeof value !== 'object' || value === null) return false

  const { name, version, open, limits } = value as Partial<Machine>
  return (
    typeof name === 'string' &&
    typeof version === 'number' &&
    typeof open === 'function' &&
    typeof limits === 'object'
  )
}
