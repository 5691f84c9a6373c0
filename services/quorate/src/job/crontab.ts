// Translates a crontab to jobs. crontab(5) describes its format.

import { resolve } from 'node:path'
import type { JobSpec } from '@quorate/client'
import { jobSpec } from '@quorate/jobs/internal/spec'
import { quote } from '@quorate/server/internal/command-line'
import { problemsOf, yamlOf } from './yaml.ts'

export interface CrontabOptions {
  /** Whether each line names the user of its command, as in /etc/crontab. */
  readonly hasUsers: boolean
  /** User of the commands whose lines name no user. Default: the first user that the node permits. */
  readonly user?: string | undefined
  /** Time zone of the host that the crontab is from. */
  readonly timeZone: string
  /** Path of the crontab. */
  readonly file?: string
  /** Receives the warnings about jobs that would do nothing. They also become comments. */
  readonly warn?: (warning: string) => void
}

const assignment = /^([A-Za-z_]\w*)\s*=\s*(.*)$/

/**
 * Returns a file of jobs. Comments in it say what could not be translated.
 *
 * @param names job names that are taken. The new ones are added
 */
export function translateCrontab(
  crontab: string,
  { hasUsers, user, timeZone, file = '-', warn }: CrontabOptions,
  names: Set<string> = new Set(),
): string {
  const userField = hasUsers ? String.raw`(?<user>\S+)\s+` : ''
  const entry = new RegExp(String.raw`^(?<cron>@\w+|(?:\S+\s+){4}\S+)\s+${userField}(?<command>.+)$`)
  const variables: Variables = { CRON_TZ: timeZone }

  const translate = (line: string): string => {
    if (line === '' || line.startsWith('#')) return line
    const [, variable, value = ''] = assignment.exec(line) ?? []
    if (variable === 'MAILTO') {
      return `# ${line}: not translated, because quorate keeps the output and sends no mail`
    }
    if (variable !== undefined) {
      variables[variable] = value.replace(/^(["'])(.*)\1$/, '$2')
      return ['CRON_TZ', 'RANDOM_DELAY'].includes(variable)
        ? `# ${line}: applies to the jobs below, as with cronie. The default cron of Debian ignores this line`
        : ''
    }
    const fields = entry.exec(line)?.groups as unknown as Fields | undefined
    if (fields === undefined) return `# ${line}: not translated, because it is not a line of a crontab`
    if (fields.cron === '@reboot') {
      return `# ${line}: not translated, because a job cannot run when a host starts. Leave this line in the crontab`
    }
    // Our own expressions read `fri-sun` as Friday to Sunday. Cron reads `fri-sun` as 5-0, which contains no
    // day.
    if (/-sun\b/i.test(fields.cron)) {
      return `# ${line}: not translated, because cron reads -sun as -0. Write -7 if the range should end on Sunday`
    }
    const spec = specOf({ user, ...fields }, variables)
    const { error } = jobSpec.safeParse(spec)
    if (error !== undefined) return `# ${line}: not translated, because ${problemsOf(error).join('; ')}`
    const name = newName(findPackage(file) ?? findProgram(fields.command), names)
    const warnings = guards
      .filter(({ pattern }) => pattern.test(fields.command))
      .map(({ effect }) => `The job '${name}' ${effect}`)
    for (const warning of warnings) warn?.(warning)
    return warnings.map((warning) => `# ${warning}\n`).join('') + yamlOf({ [name]: spec })
  }

  const lines = crontab.split('\n').map((line) => translate(line.trim()))
  const unfinished = crontab.slice(crontab.lastIndexOf('\n') + 1).trim()
  if (unfinished !== '' && !unfinished.startsWith('#')) {
    lines.push('# Cron ignores this crontab, because its last line does not end with a newline')
  }
  return `${lines
    .join('\n')
    .replaceAll(/\n{3,}/g, '\n\n')
    .trim()}\n`
}

/**
 * The ways in which Debian's crontabs leave their work to another scheduler. Such a job succeeds, and does
 * nothing.
 */
const guards = [
  {
    pattern: /-x +["']?\/usr\/sbin\/anacron["']?[ \]]*\|\|/,
    effect: 'does nothing on a host with anacron. Leave the job out, or remove this test and anacron',
  },
  {
    // systemd creates this directory when it boots the host: see sd_booted(3).
    pattern:
      /! +(?:(?:test|\[+) +)?-[de] +["']?\/run\/systemd\b|-[de] +["']?\/run\/systemd\b[\w/"' \]]*(?:\|\||(?:&&|; *then) +exit\b)/,
    effect:
      'does nothing under systemd, where a timer usually does its work. Leave the job out, or remove the test of /run/systemd/system and disable the timer',
  },
  {
    pattern: /\bdebian-sa1\b|\brun-parts\b.* \/etc\/cron\.\w+ly\b/,
    effect:
      'runs scripts that may do nothing under systemd, where timers do their work. Search them for /run/systemd/system',
  },
]

const secretName = /PASS(WORD|WD|PHRASE)?(_|$)|(_|SQL)PWD$|SECRET|TOKEN|CREDENTIAL|(^|_|API)KEY(_|$)/i
const urlWithPassword = /:\/\/[^\s/:@]*:[^\s/@]+@/

/**
 * Returns the names of the variables that look like passwords, also of those that are set within a command.
 */
export function findSecrets(crontab: string): string[] {
  const names = crontab.split('\n').flatMap((text) => {
    const line = text.trim()
    const whole = assignment.exec(line)
    const found = whole === null ? [...line.matchAll(/(?<=\s)([A-Za-z_]\w*)=(\S*)/g)] : [whole]
    // A value that is a path, or is computed by the shell, only says where the secret is.
    return (line.startsWith('#') ? [] : found)
      .filter(
        ([, name = '', value = '']) =>
          urlWithPassword.test(value) || (secretName.test(name) && !/^["']?([/$`]|["']?$)/.test(value)),
      )
      .map(([, name = '']) => name)
  })
  return [...new Set(names)]
}

type Variables = Record<string, string>

const defaultShell = '/bin/sh'

interface Fields {
  readonly cron: string
  readonly user?: string | undefined
  readonly command: string
}

function specOf(
  { cron, user, command }: Fields,
  { CRON_TZ: timeZone = '', RANDOM_DELAY: minutes, SHELL: shell = defaultShell, ...others }: Variables,
): JobSpec {
  const env = shell === defaultShell ? others : { SHELL: shell, ...others }
  return {
    cron: scheduleOf(cron),
    timeZone: /^(Etc\/)?UTC$/.test(timeZone) ? undefined : timeZone,
    delay: minutes && `${minutes}m`,
    command: commandOf(command, shell),
    user,
    directory: env['HOME'],
    env: Object.keys(env).length === 0 ? undefined : env,
  }
}

// If a line has a day and a weekday, cron normally runs the command when one of them matches. But if one of
// them starts with `*`, both must match. So `0 0 1-7 * */7` means the first Sunday of each month, since `*/7`
// matches only Sunday. Our own expressions say this with a `+`.
function scheduleOf(cron: string): string {
  const fields = cron.split(/\s+/)
  const days = [fields[2] ?? '*', fields[4] ?? '*']
  const mustBothMatch = !days.includes('*') && days.some((day) => day.startsWith('*'))
  return mustBothMatch ? [...fields.slice(0, 4), `+${fields[4]}`].join(' ') : fields.join(' ')
}

/**
 * Translates `%`, which separates a command and the lines of its standard input. Cron also reads `\\` as `\`.
 */
function commandOf(text: string, shell: string): string {
  const escaped = /^(?:\\.|[^%])*/.exec(text)?.[0] ?? ''
  const command = escaped.replace(/\\([%\\])/g, '$1')
  const input = text.slice(escaped.length + 1)
  if (input === '' && shell === defaultShell) return command
  const quoted = quote([shell, '-c', command])
  if (input === '') return quoted
  const lines = input.replace(/(?<!\\)%$/, '').split(/(?<!\\)%/)
  return `${quote(['printf', String.raw`%s\n`, ...lines.map((line) => line.replaceAll('\\%', '%'))])} | ${quoted}`
}

/**
 * Returns whether a path is that of a system crontab, in which each line names the user of its command. The
 * folder `etc` may be inside another one, such as a copy of a server's files.
 */
export const isSystemCrontab = (file: string): boolean =>
  file !== '-' && /\/etc\/(crontab$|cron\.d\/)/.test(resolve(file))

/** Returns the user whose crontab has this path, such as `ann` for `/var/spool/cron/crontabs/ann`. */
export const ownerOfCrontab = (file: string): string | undefined =>
  /\/var\/spool\/cron\/(?:crontabs\/)?([^/-][^/]*)$/.exec(resolve(file))?.[1]

/**
 * Returns whether each command of a crontab starts with the name of a user, followed by another word.
 *
 * @param passwd content of /etc/passwd
 */
export function seemsToNameUsers(crontab: string, passwd: string): boolean {
  const users = new Set(passwd.split('\n').map((line) => line.split(':')[0]))
  const entries = crontab.matchAll(/^[ \t]*(?:@\w+|[\d*]\S*(?:[ \t]+\S+){4})[ \t]+(\S+)(.*)$/gm)
  const commands = [...entries].map(([, first, others = '']) => users.has(first) && others.trim() !== '')
  return commands.length > 0 && commands.every(Boolean)
}

/** Text before the program that says what a command is for. */
const preambles = [
  // Steps that prepare, check or wait.
  /(?:cd|\.|sleep|umask) [^;&|]*(?:&&|;)/,
  /(?:test|\[|command -v|which) (?:[^|&]|(?<=>)&)*(?:&&|\|\|)/,
  /perl -e '[^']*' *(?:&&|;)/,
  /(?:cat|echo) [^;&|]*\|(?!\|)/,
  /[({]|if [^;]*; *then |\w+=\S* /,
  // Programs that run another one. With `run-parts`, the folder names the job.
  /(?:\S*\/)?(?:(?:io)?nice|env|exec|nohup|chronic|run-parts) +(?:-\S+ +(?:\d+ +)?)*/,
  /(?:\S*\/)?(?:flock|timeout) +(?:-\S+ +(?:\d+ +)?)*[^-\s]\S* +(?=[\w./])/,
  /(?:\S*\/)?(?:(?:ba)?sh|node|perl|php|python|ruby)[\d.]* +(?:-\S+ +)*(?=[\w./])/,
]
const preamble = new RegExp(`^(?:(?:${preambles.map(({ source }) => source).join('|')}) *)*`)

const findProgram = (command: string): string =>
  /^(?:[^\s'"]*\/)?([\w.@-]*\w[\w.@-]*)/.exec(command.replace(preamble, ''))?.[1] ?? 'job'

/** A file in /etc/cron.d has the name of its package or purpose. Its commands are often whole scripts. */
const findPackage = (file: string): string | undefined =>
  /\/etc\/cron\.d\/(\w[\w.-]*)$/.exec(resolve(file))?.[1]

/** Returns `wanted`, with a number if that name is taken. */
function newName(wanted: string, names: Set<string>): string {
  let name = wanted
  for (let count = 2; names.has(name); count++) name = `${wanted}-${count}`
  names.add(name)
  return name
}
