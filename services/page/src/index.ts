// Provides the built web page to the server, as static files held in memory.

export type * from './playground.ts'

/** A file of the web page. */
export interface PageFile {
  /** Value of the `content-type` header. */
  readonly type: string

  readonly text: string
}

/** The files by path: `index.html`, plus the files in `assets/`, whose names contain hashes. */
export type PageFiles = ReadonlyMap<string, PageFile>

/**
 * Loads the page's files. They are packaged as a module so that a bundler includes them in an application.
 *
 * @returns `null` if the package runs from source and the page has not been built
 */
export async function loadPageFiles(): Promise<PageFiles | null> {
  try {
    // @ts-expect-error vite.config.ts writes this module, without types.
    // biome-ignore lint/style/noRestrictedImports: this is the package's own dist.
    return (await import('../dist/files.js')).files
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ERR_MODULE_NOT_FOUND') return null
    throw error
  }
}
