// Lets an application run as a single file. `quorate-build` puts this module in front of the application.
// The bundle then contains koffi's native addon. The rest of koffi only searches for this addon, and is left
// out.

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type koffi from 'koffi'
import { setKoffiLoader } from './library.ts'

setKoffiLoader(() => loadAddon(addonBytes()))

/** esbuild includes the addons that are installed. It accepts missing ones only because of the `try`. */
function addonBytes(): Uint8Array {
  const host = `${process.platform}-${process.arch}`
  try {
    if (host === 'linux-x64') return require('@koromix/koffi-linux-x64/linux_x64/koffi.node')
    if (host === 'linux-arm64') return require('@koromix/koffi-linux-arm64/linux_arm64/koffi.node')
  } catch (cause) {
    const advice = 'Bundle the application with quorate-build'
    throw new Error(`This bundle has no native code for ${host}. ${advice}`, { cause })
  }
  throw new Error(
    `A bundle can use Corosync only on linux-x64 and linux-arm64 (got ${host}). Run the application unbundled`,
  )
}

/** Node.js loads native code only from a file. The file can be deleted once it is loaded. */
function loadAddon(bytes: Uint8Array): typeof koffi {
  let folder: string | undefined
  try {
    folder = mkdtempSync(join(tmpdir(), 'quorate-'))
    const path = join(folder, 'koffi.node')
    const addon = { exports: {} }
    writeFileSync(path, bytes)
    process.dlopen(addon, path)
    return addon.exports as typeof koffi
  } catch (cause) {
    const problem = `The native code of this bundle cannot be loaded from ${tmpdir()} (${(cause as Error).message})`
    throw new Error(`${problem}. Set TMPDIR to a writable folder that is not mounted with noexec`, { cause })
  } finally {
    if (folder !== undefined) rmSync(folder, { recursive: true })
  }
}
