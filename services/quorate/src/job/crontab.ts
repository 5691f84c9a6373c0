// Translates a crontab into a YAML file of jobs (see crontab(5) for the format).
//
// Apart from comments, a crontab has two kinds of lines. An entry, which consists of a schedule and a
// command, becomes a job. An assignment sets a variable for all entries below it. A line that cannot be
// translated is reported, and becomes a comment that explains why.

import { resolve } from 'node:path'
import type { JobSpec } from '@quorate/client'
import { jobSpec } from '@quorate/jobs/internal/spec'
import { quote } from '@quorate/server/internal/command-line'
import { describeFile } from '../text.ts'
import { assignmentPattern, listDeferralWarnings, suggestJobName } from './crontab-heuristics.ts'
import { formatIssues, formatJobFile } from './yaml.ts'

export interface CrontabOptions {
  /** Whether each entry names the user who runs its command, as in /etc/crontab. */
  readonly hasUsers: boolean

  /** The user for entries that do not name one. Defaults to the first user that the node permits. */
  readonly user?: string | undefined

  /** The time zone of the host that the crontab comes from. */
  readonly timeZone: string

  /** The crontab's path, which may be used to name its jobs. */
  readonly file?: string

  /** Receives warnings about jobs that would not work as they did under cron. */
  readonly warn?: (warning: string) => void

  /** Receives a message for each line that cannot be translated. */
  readonly onSkip?: (message: string) => void
}

interface Entry {
  readonly schedule: string
  readonly user?: string | undefined
  readonly command: string
}

type Variables = Record<string, string>

// A schedule is either a nickname such as `@daily`, or five fields.
const userEntryPattern = /^(?<schedule>@\w+|(?:\S+\s+){4}\S+)\s+(?<command>.+)$/
const systemEntryPattern = /^(?<schedule>@\w+|(?:\S+\s+){4}\S+)\s+(?<user>\S+)\s+(?<command>.+)$/

/** Matches the start of a command or user that is in fact a sixth time field, such as `*`, `1-5` or `MON`. */
const surplusField = /^([\d*?]|sun|mon|tue|wed|thu|fri|sat)([\d*?,/#L-]|sun|mon|tue|wed|thu|fri|sat)*(\s|$)/i

const defaultShell = '/bin/sh'

/**
 * Returns the YAML for a crontab.
 *
 * @param usedNames job names that are already taken. The names of the new jobs are added to it
 */
export function translateCrontab(
  crontab: string,
  options: CrontabOptions,
  usedNames: Set<string> = new Set(),
): string {
  const translator = new LineTranslator(options, usedNames)
  const lines = crontab.split('\n').map((line) => line.trim())
  const blocks = lines.map((line) => translator.translate(line))

  const unterminatedLine = lines.at(-1) ?? ''
  if (!isBlankOrComment(unterminatedLine)) {
    const source = describeFile(options.file ?? '-')
    options.warn?.(`${source} does not end with a newline, so cron may have ignored it, or its last line`)
  }

  const yaml = blocks.join('\n').replaceAll(/\n{3,}/g, '\n\n')
  return `${yaml.trim()}\n`
}

/** Translates the lines of one crontab. It must see them in order, because it remembers the assignments. */
class LineTranslator {
  readonly #options: CrontabOptions
  readonly #usedNames: Set<string>
  readonly #variables: Variables
  #lineNumber = 0

  constructor(options: CrontabOptions, usedNames: Set<string>) {
    this.#options = options
    this.#usedNames = usedNames
    this.#variables = { CRON_TZ: options.timeZone }
  }

  translate(line: string): string {
    this.#lineNumber += 1
    if (isBlankOrComment(line)) return line

    const [, name, value = ''] = assignmentPattern.exec(line) ?? []
    if (name !== undefined) return this.#applyAssignment(line, name, value)

    const entryPattern = this.#options.hasUsers ? systemEntryPattern : userEntryPattern
    const entry = entryPattern.exec(line)?.groups as Entry | undefined
    if (entry !== undefined) return this.#translateEntry(line, entry)

    return this.#skip(line, 'it is not a line of a crontab')
  }

  /** Records a variable, and returns a comment if the user should know how it is treated. */
  #applyAssignment(line: string, name: string, value: string): string {
    const unquoted = value.replace(/^(["'])(.*)\1$/, '$2')

    if (name === 'MAILTO') {
      const reason = 'quorate keeps the output and sends no mail'
      if (unquoted !== '') this.#options.warn?.(`${this.#locate()}: MAILTO has no effect, because ${reason}`)
      return commentOut(line, reason)
    }

    this.#variables[name] = unquoted

    if (name === 'CRON_TZ' || name === 'RANDOM_DELAY') {
      return `# ${line}: applies to the jobs below, as with cronie. The default cron of Debian ignores this line`
    }
    return ''
  }

  #translateEntry(line: string, entry: Entry): string {
    if (entry.schedule === '@reboot') {
      return this.#skip(line, 'a job cannot run when a host starts. Leave this line in the crontab')
    }

    if (!entry.schedule.startsWith('@') && surplusField.test(entry.user ?? entry.command)) {
      return this.#skip(
        line,
        "it has more than five time fields. Write this job by hand: its 'cron' may start with the seconds if its time zone is UTC, and 'every' takes an interval such as 10s",
      )
    }

    // We would read `fri-sun` as Friday to Sunday, whereas cron reads it as the empty range 5-0.
    if (/-sun\b/i.test(entry.schedule)) {
      return this.#skip(line, 'cron reads -sun as -0. Write -7 if the range should end on Sunday')
    }

    const { user, file = '-', warn } = this.#options
    const spec = toJobSpec({ user, ...entry }, this.#variables)
    const { error } = jobSpec.safeParse(spec)
    if (error !== undefined) return this.#skip(line, formatIssues(error).join('; '))

    const name = this.#reserveName(suggestJobName(file, entry.command))
    const warnings = listDeferralWarnings(name, entry.command)
    for (const warning of warnings) warn?.(warning)

    const comments = warnings.map((warning) => `# ${warning}\n`).join('')
    return comments + formatJobFile({ [name]: spec })
  }

  #skip(line: string, reason: string): string {
    this.#options.onSkip?.(`${this.#locate()}: skipped '${line}', because ${reason}`)
    return commentOut(line, reason)
  }

  #locate(): string {
    return `${describeFile(this.#options.file ?? '-')}, line ${this.#lineNumber}`
  }

  /** Reserves the preferred name, or a numbered variant if it is taken. */
  #reserveName(preferred: string): string {
    let name = preferred
    for (let suffix = 2; this.#usedNames.has(name); suffix++) {
      name = `${preferred}-${suffix}`
    }

    this.#usedNames.add(name)
    return name
  }
}

function isBlankOrComment(line: string): boolean {
  return line === '' || line.startsWith('#')
}

function commentOut(line: string, reason: string): string {
  return `# ${line}: not translated, because ${reason}`
}

function toJobSpec({ schedule, user, command }: Entry, variables: Variables): JobSpec {
  const {
    CRON_TZ: timeZone = '',
    RANDOM_DELAY: delayMinutes,
    SHELL: shell = defaultShell,
    ...otherVariables
  } = variables
  const env = shell === defaultShell ? otherVariables : { SHELL: shell, ...otherVariables }
  const isUtc = timeZone === 'UTC' || timeZone === 'Etc/UTC'

  // Fields that have their default value stay undefined, which keeps them out of the YAML.
  return {
    cron: translateSchedule(schedule),
    timeZone: isUtc ? undefined : timeZone,
    delay: delayMinutes && `${delayMinutes}m`,
    command: translateCommand(command, shell),
    user,
    directory: env['HOME'],
    env: Object.keys(env).length === 0 ? undefined : env,
    // Cron never starts a command twice for the same time.
    whenLost: 'fail',
  }
}

function translateSchedule(schedule: string): string {
  const fields = schedule.split(/\s+/)
  const [minute, hour, day = '*', month, weekday = '*'] = fields

  // If an entry restricts both the day and the weekday, cron normally runs it when either of them matches. If
  // one of them starts with `*`, however, both must match: `0 0 1-7 * */7` is the first Sunday of each month,
  // since `*/7` matches only Sunday. Our own syntax expresses this with a `+` before the weekday.
  const restrictsBoth = day !== '*' && weekday !== '*'
  if (restrictsBoth && (day.startsWith('*') || weekday.startsWith('*'))) {
    return `${minute} ${hour} ${day} ${month} +${weekday}`
  }
  return fields.join(' ')
}

/**
 * Turns an entry's command into an ordinary shell command. In a crontab, the first unescaped `%` separates
 * the command from its standard input, and each further one starts a new line. Cron also reads `\\` as `\`.
 */
function translateCommand(text: string, shell: string): string {
  const escapedCommand = /^(?:\\.|[^%])*/.exec(text)?.[0] ?? ''
  const command = escapedCommand.replace(/\\([%\\])/g, '$1')
  const input = text.slice(escapedCommand.length + 1)
  if (input === '' && shell === defaultShell) return command

  const shellCall = quote([shell, '-c', command])
  if (input === '') return shellCall

  const printInput = quote(['printf', String.raw`%s\n`, ...splitInputLines(input)])
  return `${printInput} | ${shellCall}`
}

function splitInputLines(input: string): string[] {
  const withoutFinalBreak = input.replace(/(?<!\\)%$/, '')
  return withoutFinalBreak.split(/(?<!\\)%/).map((line) => line.replaceAll('\\%', '%'))
}

/**
 * Returns whether a path belongs to a system crontab, in which each entry names its user. `etc` need not be
 * at the root, so that a copy of a server's files is recognized as well.
 */
export function isSystemCrontab(file: string): boolean {
  return file !== '-' && /\/etc\/(crontab$|cron\.d\/)/.test(resolve(file))
}

/** Returns the user whose crontab has this path, such as `ann` for `/var/spool/cron/crontabs/ann`. */
export function findCrontabOwner(file: string): string | undefined {
  return /\/var\/spool\/cron\/(?:crontabs\/)?([^/-][^/]*)$/.exec(resolve(file))?.[1]
}
