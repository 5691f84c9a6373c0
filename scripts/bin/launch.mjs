// Starts a package's command for the root's manifest, which has to declare all commands (see ../prepare.mjs).

import { existsSync } from 'node:fs'

const unbuiltMessage = `Quorate's packages are not built.
A git URL is built while npm installs it, so install it without --ignore-scripts, or install the tarball of "npm pack".
In a clone, run "npm run build".`

/** @param path the command's file, relative to the package's main entry point */
export async function launch(packageName, path) {
  const url = findBuiltFile(packageName, path)
  if (url === null) {
    console.error(unbuiltMessage)
    process.exit(1)
  }

  await import(url)
}

function findBuiltFile(packageName, path) {
  try {
    const url = new URL(path, import.meta.resolve(packageName))
    return existsSync(url) ? url : null
  } catch (error) {
    if (error.code === 'ERR_MODULE_NOT_FOUND') return null
    throw error
  }
}
