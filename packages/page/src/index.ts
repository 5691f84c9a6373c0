export type * from './playground.ts'

/** A file of the web page. */
export interface PageFile {
  /** Value of the header `content-type`. */
  readonly type: string
  readonly text: string
}

/** Files by their paths: `index.html`, and others in `assets/`, whose names contain hashes. */
export type PageFiles = ReadonlyMap<string, PageFile>

/**
 * Loads the files of the page. They are a module, so that a bundler includes them in an application.
 *
 * @returns `null` if the package runs from its sources, and the page is not built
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
