// Describes the single-file build that this process is running from, if any. The build's launcher publishes
// the description in a global variable before any bundled code runs (see build.ts).

export interface OwnBuild {
  /** The first digits of the bundled code's hash. */
  readonly id: string

  /** The file's original name, without its extension. */
  readonly name: string

  /** The file's current path. It may have been moved or renamed since it was built. */
  readonly path: string

  /** The table of source-lines.ts, as JSON. */
  readonly sourceLines: string

  /** True until the application calls `serve`. */
  isLoading: boolean
}

/** Name of the global variable that the launcher sets. */
export const ownBuildGlobal = '__quorateBuild'

/** `undefined` unless this process runs from a file written by `quorate-build`. */
export const ownBuild: OwnBuild | undefined = Reflect.get(globalThis, ownBuildGlobal)
