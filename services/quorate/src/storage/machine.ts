// Loads the machine for a replay from a module of the user. That module may import another copy of
// `@quorate/core`, which has its own classes, such as `Table`. So the replay uses the copy that the module
// imports.

import { existsSync } from 'node:fs'
import { createRequire } from 'node:module'
import { extname, resolve } from 'node:path'
import { pathToFileURL } from 'node:url'
import type { Machine } from '@quorate/core'
import type { Stored } from '@quorate/core/ports'
import { UsageError } from '@quorate/server/internal/command-line'
import type { LoadedMachine } from '@quorate/server/internal/commands'

type Tools = typeof import('@quorate/core/internal/tools')

/** Returns the machine that the options name. Default: the machine of `quorate serve`. */
export async function chooseMachine(
  { machine: file, export: name }: { readonly machine?: string; readonly export?: string },
  stored: Stored,
): Promise<LoadedMachine> {
  if (file === undefined) return { machine: await loadOwn(stored) }
  const path = resolve(file)
  return { machine: await loadMachine(path, name), tools: await toolsOf(path) }
}

async function loadOwn(stored: Stored): Promise<Machine> {
  // `serve.ts` loads the whole server, which other commands do not need.
  const { machine } = (await import('../serve.ts')).service
  if (stored.owner.machine !== machine.name) {
    throw new UsageError(
      `This is the state of the machine '${stored.owner.machine}', and not of quorate serve. Use the CLI of its service, or give the module of that machine with --machine.`,
    )
  }
  return machine
}

async function toolsOf(path: string): Promise<Tools> {
  const tools = '@quorate/core/internal/tools'
  try {
    return await import(pathToFileURL(createRequire(path).resolve(tools)).href)
  } catch (error) {
    throw new Error(
      `${path} is not in a project that has ${tools} (${(error as Error).message}). Keep the file in its project, ` +
        'and install the dependencies there',
      { cause: error },
    )
  }
}

/** @throws {Error} the module cannot be loaded, or does not export the machine */
async function loadMachine(path: string, name: string | undefined): Promise<Machine> {
  if (!existsSync(path)) throw new Error(`--machine: ${path} does not exist.`)
  return machineIn(path, await load(path), name)
}

async function load(path: string): Promise<Readonly<Record<string, unknown>>> {
  // Node.js 22.18 and later load TypeScript natively.
  const { typescript } = process.features as { readonly typescript?: string | false }
  if (!typescript && ['.ts', '.mts'].includes(extname(path))) (await import('tsx/esm/api')).register()
  try {
    return await import(pathToFileURL(path).href)
  } catch (error) {
    const { message } = error as Error
    const hint = takenForCommonJs.test(message)
      ? '. It must be an ES module: name it .mjs or .mts, or set "type": "module" in its package.json'
      : ''
    throw new Error(`--machine: ${path} could not be loaded: ${message}${hint}`, { cause: error })
  }
}

/** Matches the errors of Node.js for an ES module that it takes for CommonJS. */
const takenForCommonJs =
  /^(Cannot use import statement outside a module|Unexpected token 'export'|Cannot require\(\) ES Module)/

function machineIn(
  path: string,
  exports: Readonly<Record<string, unknown>>,
  name: string | undefined,
): Machine {
  const machines = Object.entries(exports).filter(([, value]) => isMachine(value))
  const names = machines.map(([each]) => each)
  const wanted = name ?? (names.includes('default') || names.length !== 1 ? 'default' : names[0])
  const found = machines.find(([each]) => each === wanted)?.[1]
  if (found !== undefined) return found as Machine
  throw new Error(
    names.length === 0
      ? `--machine: ${path} exports no machine. Export the result of defineMachine.`
      : `--machine: ${path} has no machine ${name === undefined ? 'as its default export' : `'${name}'`}. Use --export ${names.join(' or ')}.`,
  )
}

/** Checks the shape and not the class, because the machine may come from another copy of `@quorate/core`. */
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
