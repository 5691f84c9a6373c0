// Checks packages before they are published, in addition to publint and attw.

export interface Manifest {
  readonly name: string
  readonly exports: Readonly<Record<string, Readonly<Record<string, string>>>>
  readonly dependencies?: Readonly<Record<string, string>>
  readonly optionalDependencies?: Readonly<Record<string, string>>
  readonly peerDependencies?: Readonly<Record<string, string>>
  readonly bin?: Readonly<Record<string, string>>
}

const required = ['package/README.md', 'package/LICENSE', 'package/package.json']

/** Users load the alert rules of `@quorate/monitor` straight from its folder. */
const allowed = [...required, 'package/alerts.yml']

/** Describes what is wrong with the list of files in a tarball. */
export function tarballProblems(files: readonly string[]): string[] {
  const missing = required.filter((path) => !files.includes(path)).map((path) => `${path} is missing.`)
  const surplus = files
    .filter((path) => !allowed.includes(path))
    .filter((path) => !/^package\/(dist|vendor)\//.test(path) || /\.test[.-]/.test(path))

  return [...missing, ...surplus.map((path) => `${path} does not belong in the tarball.`)]
}

/** Describes what is wrong with a packed package.json. */
export function manifestProblems({ exports, dependencies = {} }: Manifest): string[] {
  const exposed = Object.entries(exports)
    .filter(([, conditions]) => '@quorate/source' in conditions)
    .map(([subpath]) => `exports["${subpath}"] leads to sources, which packing must remove.`)

  const links = Object.entries(dependencies)
    .filter(([, version]) => version.startsWith('workspace:'))
    .map(([name]) => `${name} is still a workspace link.`)

  return [...exposed, ...links]
}
