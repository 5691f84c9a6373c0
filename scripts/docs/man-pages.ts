// The man pages of `quorate`: one for each command, generated from the command tree.

import type { AnyCommand } from '@quorate/server/internal/command-line'
import { version } from '../../services/quorate/src/version.ts'
import { type Documented, listCommands } from './command-line.ts'

/** Returns the pages in roff by their file names, such as `quorate-kv-put.1`. */
export async function createManPages(date: Date): Promise<Map<string, string>> {
  const all = await listCommands()
  return new Map(all.map((each) => [`${pageName(each)}.1`, formatPage(each, all, date)]))
}

const pageName = ({ name }: Documented): string => name.replaceAll(' ', '-')

function formatPage(page: Documented, all: readonly Documented[], date: Date): string {
  const { name, command, help } = page
  const helper = command.createHelp()
  const reference = (other: Documented): string => `\\fB${toRoff(pageName(other))}\\fR(1)`
  const findPages = (holds: (other: AnyCommand) => boolean) => all.filter((each) => holds(each.command))
  const [summary = ''] = command.description().split(/\.(?: |$)/)
  const sections = {
    NAME: [`${toRoff(pageName(page))} \\- ${toRoff(summary)}`],
    SYNOPSIS: [`\\fB${toRoff(name)}\\fR ${toRoff(command.usage())}`],
    DESCRIPTION: [
      toRoff(
        command
          .description()
          .replace(/^./, (first) => first.toUpperCase())
          .replace(/\.?$/, '.'),
      ),
    ],
    ARGUMENTS: helper
      .visibleArguments(command)
      .map((each) => formatItem(each.name(), helper.argumentDescription(each))),
    OPTIONS: helper
      .visibleOptions(command)
      .map((each) => formatItem(each.flags, helper.optionDescription(each))),
    COMMANDS: findPages(({ parent }) => parent === command).map(
      (each) => `.TP\n${reference(each)}\n${toRoff(each.command.description())}`,
    ),
    ...splitNotes(help.slice(command.helpInformation().length)),
    ...(command.aliases().length > 0 && { ALIASES: [command.aliases().join(', ')] }),
    'SEE ALSO': findPages((other) => other === command.parent).map(reference),
  }
  return [
    `.TH ${pageName(page).toUpperCase()} 1 ${date.toISOString().slice(0, 10)} "quorate ${version}"`,
    // Hyphenation would split the names of options and commands.
    '.nh\n.ad l',
    ...Object.entries(sections).flatMap(([title, lines]) =>
      lines.length === 0 ? [] : [`.SH ${title}`, ...lines],
    ),
    '',
  ].join('\n')
}

const formatItem = (term: string, description: string): string =>
  `.TP\n\\fB${toRoff(term)}\\fR\n${toRoff(description)}`

/** Turns the text at the end of a command's help into sections. Indented lines keep their layout. */
function splitNotes(notes: string): Record<string, string[]> {
  const sections: Record<string, string[]> = { NOTES: [] }
  for (const paragraph of notes
    .trim()
    .split(/\n{2,}/)
    .filter(Boolean)) {
    const [heading = '', title = 'NOTES'] = /^(Examples|Exit codes|Aliases):\s/.exec(paragraph) ?? []
    const text = toRoff(paragraph.slice(heading.length)).replace(/^ .*(\n .*)*/gm, '.nf\n$&\n.fi')
    const before = sections[title.toUpperCase()] ?? []
    sections[title.toUpperCase()] = before.length === 0 ? [text] : [...before, '.PP', text]
  }
  return sections
}

/** Escapes a string, so that its hyphens and quotes can be copied into a shell. */
const toRoff = (text: string): string =>
  text
    .replaceAll('\\', '\\e')
    .replaceAll('-', '\\-')
    .replaceAll("'", '\\(aq')
    .replace(/^\./gm, '\\&.')
    .replace(
      /[^\n -~]/gu,
      (sign) => `\\[u${sign.codePointAt(0)?.toString(16).toUpperCase().padStart(4, '0')}]`,
    )
