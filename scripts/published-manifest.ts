// A package's manifest, as its users get it.

import { readFileSync } from 'node:fs'

/** The fields of a package.json that packing may change. */
export interface PublishedManifest {
  dependencies?: Record<string, string>
  peerDependencies?: Record<string, string>
  peerDependenciesMeta?: Record<string, { optional: boolean }>
}

/** Reads a package.json without the condition `@quorate/source`, because sources are not published. */
export function readPublishedManifest(path: string): PublishedManifest {
  return JSON.parse(readFileSync(path, 'utf8'), (key, value) =>
    key === '@quorate/source' ? undefined : value,
  )
}
