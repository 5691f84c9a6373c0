// Embeds the native addon of koffi, our FFI library, in an application that is bundled into a single file.
// `quorate-build` inserts this module ahead of the application's code. The rest of koffi only serves to
// locate the addon, so it is left out of the bundle.

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type Koffi, setKoffiLoader } from './library.ts'

setKoffiLoader(() => loadAddon(readEmbeddedAddon()))

function readEmbeddedAddon(): Uint8Array {
  const host = `${process.platform}-${process.arch}`

  // esbuild embeds the bytes of each addon that is installed, and tolerates a missing one only in a `try`.
  try {
    if (host === 'linux-x64') return require('@koromix/koffi-linux-x64/linux_x64/koffi.node')
    if (host === 'linux-arm64') return require('@koromix/koffi-linux-arm64/linux_arm64/koffi.node')
  } catch (cause) {
    const message = `This bundle has no native code for ${host}. Bundle the application with quorate-build`
    throw new Error(message, { cause })
  }

  throw new Error(
    `A bundle can use Corosync only on linux-x64 and linux-arm64 (got ${host}). ` +
      'Run the application unbundled',
  )
}

/** Node.js can load native code only from a file, so the addon is briefly written to a temporary one. */
function loadAddon(bytes: Uint8Array): Koffi {
  let folder: string | undefined

  try {
    folder = mkdtempSync(join(tmpdir(), 'quorate-'))
    const path = join(folder, 'koffi.node')
    writeFileSync(path, bytes)

    const addon = { exports: {} }
    process.dlopen(addon, path)
    return addon.exports as Koffi
  } catch (cause) {
    const message =
      `The native code of this bundle cannot be loaded from ${tmpdir()} (${(cause as Error).message}). ` +
      'Set TMPDIR to a writable folder that is not mounted with noexec'
    throw new Error(message, { cause })
  } finally {
    if (folder !== undefined) rmSync(folder, { recursive: true })
  }
}
