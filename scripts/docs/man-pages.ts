// The man pages of `quorate`: one for each command, generated from the command tree.

import { version } from '../../services/quorate/src/version.ts'
import { type Documented, listCommands } from './command-line.ts'

/** Returns the pages in roff by their file names, such as `quorate-kv-put.1`. */
export async function createManPages(date: Date): Promise<Map<string, string>> {
  const all = await listCommands()
  return new Map(all.map((page) => [`${pageName(page)}.1`, formatPage(page, all, date)]))
}

const pageName = ({ name }: Documented): string => name.replaceAll(' ', '-')

function formatPage(page: Documented, all: readonly Documented[], date: Date): string {
  const day = date.toISOString().slice(0, 'YYYY-MM-DD'.length)
  const lines = [`.TH ${pageName(page).toUpperCase()} 1 ${day} "quorate ${version}"`]

  // Hyphenation would split the names of options and commands.
  lines.push('.nh', '.ad l')

  for (const [title, content] of Object.entries(buildSections(page, all))) {
    if (content.length > 0) lines.push(`.SH ${title}`, ...content)
  }

  return `${lines.join('\n')}\n`
}

function buildSections(page: Documented, all: readonly Documented[]): Record<string, string[]> {
  const { name, command, help } = page
  const helper = command.createHelp()
  const [summary = ''] = command.description().split(/\.(?: |$)/)
  const notes = help.slice(command.helpInformation().length)

  const children = all.filter((other) => other.command.parent === command)
  const parents = all.filter((other) => other.command === command.parent)

  return {
    NAME: [`${toRoff(pageName(page))} \\- ${toRoff(summary)}`],
    SYNOPSIS: [`\\fB${toRoff(name)}\\fR ${toRoff(command.usage())}`],
    DESCRIPTION: [toRoff(toSentence(command.description()))],
    ARGUMENTS: helper
      .visibleArguments(command)
      .map((argument) => formatItem(argument.name(), helper.argumentDescription(argument))),
    OPTIONS: helper
      .visibleOptions(command)
      .map((option) => formatItem(option.flags, helper.optionDescription(option))),
    COMMANDS: children.map(
      (child) => `.TP\n${formatReference(child)}\n${toRoff(child.command.description())}`,
    ),
    ...splitNotes(notes),
    ...(command.aliases().length > 0 && { ALIASES: [command.aliases().join(', ')] }),
    'SEE ALSO': parents.map(formatReference),
  }
}

const toSentence = (phrase: string): string =>
  phrase.replace(/^./, (first) => first.toUpperCase()).replace(/\.?$/, '.')

const formatReference = (page: Documented): string => `\\fB${toRoff(pageName(page))}\\fR(1)`

const formatItem = (term: string, description: string): string =>
  `.TP\n\\fB${toRoff(term)}\\fR\n${toRoff(description)}`

/** Turns the text at the end of a command's help into sections. Indented lines keep their layout. */
function splitNotes(notes: string): Record<string, string[]> {
  const sections: Record<string, string[]> = { NOTES: [] }
  const paragraphs = notes.trim().split(/\n{2,}/)

  for (const paragraph of paragraphs.filter(Boolean)) {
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
