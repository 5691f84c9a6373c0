// Generates the command-line reference from the `--help` of every `quorate` command.

import type { AnyCommand, Io } from '@quorate/server/internal/command-line'
import { createQuorate } from '../../services/quorate/src/program.ts'

/** Matches the connection options in a help text. Most commands share them, so the page lists them once. */
const connection = /\nConnection:\n(?: .*\n)+/

export async function describeCommandLine(): Promise<string> {
  const [root, ...commands] = await listCommands()
  const shared = commands.map(({ help }) => connection.exec(help)?.[0]).find(Boolean) ?? ''

  const sections = commands.map(({ name, help }) => {
    const shortHelp = help.replace(connection, (options) =>
      collapseSpaces(options) === collapseSpaces(shared)
        ? '\nAlso accepts the connection options.\n'
        : options,
    )
    const isTopLevel = name.split(' ').length === 2
    return `${isTopLevel ? '##' : '###'} ${name}\n\n${fence(shortHelp)}`
  })

  return `# Command line

This page has the \`--help\` of each command of [\`quorate\`](../operate/deploy.md#the-cli).

${fence(root?.help ?? '')}

## Connection options

Most commands ask the nodes over HTTP. If a node does not respond, they ask the next one. By default, root uses the socket
of the node on its host, \`unix:/run/quorate/operator\`, which needs no token. Other users default to
\`http://127.0.0.1:8090\`.

${fence(shared)}

${sections.join('\n\n')}`
}

export interface Documented {
  /** Such as `quorate kv put`. */
  readonly name: string

  readonly command: AnyCommand
  readonly help: string
}

let documented: Promise<Documented[]> | undefined

/** Returns `quorate` and all commands below it, except for hidden ones. */
export function listCommands(): Promise<Documented[]> {
  // The tree is cached, because each `createQuorate` would add the examples to the shared `serve` again.
  documented ??= createTree().then((root) => flattenTree(root, 'quorate'))
  return documented
}

async function createTree(): Promise<AnyCommand> {
  const { env } = process

  // The default of --url must not depend on whether this host runs a node.
  process.env = { ...env, QUORATE_OPERATOR: '/run/quorate/operator' }

  try {
    // No command runs, so none needs input or output.
    return await createQuorate(['serve', 'doctor', 'cluster', 'job'], {} as Io)
  } finally {
    process.env = env
  }
}

function flattenTree(command: AnyCommand, name: string): Documented[] {
  const visible = command.createHelp().visibleCommands(command) as AnyCommand[]
  const descendants = visible.flatMap((child) => flattenTree(child, `${name} ${child.name()}`))
  return [{ name, command, help: readHelp(command) }, ...descendants]
}

function readHelp(command: AnyCommand): string {
  let help = ''
  const writeOut = (text: string): void => {
    help += text
  }

  command.configureOutput({ writeOut, getOutHelpWidth: () => 100 }).outputHelp()
  return help
}

/** Removes the alignment, which depends on the lengths of a command's other options. */
const collapseSpaces = (text: string): string => text.replaceAll(/\s+/g, ' ')

const fence = (text: string): string => `\`\`\`text\n${text.trim()}\n\`\`\``
