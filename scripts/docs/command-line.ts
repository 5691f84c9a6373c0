// The reference of the command line: the help of each command of `quorate`.

import type { AnyCommand, Io } from '@quorate/server/internal/command-line'
import { createQuorate } from '../../services/quorate/src/program.ts'

/** The options that most commands share. The page has them once. */
const connection = /\nConnection:\n(?: .*\n)+/

export async function describeCommandLine(): Promise<string> {
  const [root, ...commands] = await listCommands()
  const shared = commands.map(({ help }) => connection.exec(help)?.[0]).find(Boolean) ?? ''
  const sections = commands.map(({ name, help }) => {
    const own = help.replace(connection, (options) =>
      squeeze(options) === squeeze(shared) ? '\nAlso accepts the connection options.\n' : options,
    )
    return `${name.split(' ').length === 2 ? '##' : '###'} ${name}\n\n${fence(own)}`
  })
  return `# Command line

This page has the \`--help\` of each command of [\`quorate\`](../../services/quorate/README.md).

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
  // Each call of `createQuorate` adds the examples to the one command `serve` again.
  documented ??= createTree().then((root) => listBelow(root, 'quorate'))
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

function listBelow(command: AnyCommand, name: string): Documented[] {
  const visible = command.createHelp().visibleCommands(command) as AnyCommand[]
  const below = visible.flatMap((each) => listBelow(each, `${name} ${each.name()}`))
  return [{ name, command, help: readHelp(command) }, ...below]
}

function readHelp(command: AnyCommand): string {
  let help = ''
  const writeOut = (text: string): void => {
    help += text
  }
  command.configureOutput({ writeOut, getOutHelpWidth: () => 100 }).outputHelp()
  return help
}

/** Removes the layout of a string, which depends on the other options of its command. */
const squeeze = (text: string): string => text.replaceAll(/\s+/g, ' ')

const fence = (text: string): string => `\`\`\`text\n${text.trim()}\n\`\`\``
