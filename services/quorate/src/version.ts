import { createRequire } from 'node:module'

const manifest = createRequire(import.meta.url)('../package.json') as { readonly version: string }

/** The version of this build, as stated in package.json. */
export const version: string = manifest.version
