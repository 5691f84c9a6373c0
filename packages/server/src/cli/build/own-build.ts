// The facts that a one-file build knows about itself.

export interface OwnBuild {
  /** Start of the hash of the code. */
  readonly id: string
  /** Name of the file that `quorate-build` has written, without its extension. */
  readonly name: string
  /** Current path of the file. */
  readonly path: string
  /** True until the application calls `serve`. */
  isLoading: boolean
}

/** Name of the global variable that the first lines of a build set. */
export const ownBuildGlobal = '__quorateBuild'

/** `undefined` unless this process runs from a file of `quorate-build`. */
export const ownBuild: OwnBuild | undefined = Reflect.get(globalThis, ownBuildGlobal)
