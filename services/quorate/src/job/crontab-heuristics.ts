// Educated guesses about a crontab's contents, which `quorate job import` uses to name jobs and to warn about
// likely mistakes. They rely on patterns rather than a shell parser, and never affect what a job executes.

import { resolve } from 'node:path'

/** Matches a line that sets a variable, and captures its name and value. */
export const assignmentPattern: RegExp = /^([A-Za-z_]\w*)\s*=\s*(.*)$/

/** Matches a variable that is set within a command. */
const inlineAssignmentPattern = /(?<=\s)([A-Za-z_]\w*)=(\S*)/g

const secretName = /PASS(WORD|WD|PHRASE)?(_|$)|(_|SQL)PWD$|SECRET|TOKEN|CREDENTIAL|(^|_|API)KEY(_|$)/i
const urlWithPassword = /:\/\/[^\s/:@]*:[^\s/@]+@/

/** Matches a value that is empty, a path, or computed by the shell, and therefore not itself a secret. */
const indirectValue = /^["']?([/$`]|["']?$)/

/** How Debian's crontabs defer to another scheduler. Such a job succeeds without doing anything. */
const deferrals = [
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

/** Shell syntax that may precede a command's main executable, and says nothing about its purpose. */
const preambles = [
  // Steps that prepare, check or wait.
  /(?:cd|\.|sleep|umask) [^;&|]*(?:&&|;)/,
  /(?:test|\[|command -v|which) (?:[^|&]|(?<=>)&)*(?:&&|\|\|)/,
  /perl -e '[^']*' *(?:&&|;)/,
  /(?:cat|echo) [^;&|]*\|(?!\|)/,

  // Groups, conditions and variable assignments.
  /[({]|if [^;]*; *then |\w+=\S* /,

  // Wrappers and interpreters. In the case of `run-parts`, the directory names the job.
  /(?:\S*\/)?(?:(?:io)?nice|env|exec|nohup|chronic|run-parts) +(?:-\S+ +(?:\d+ +)?)*/,
  /(?:\S*\/)?(?:flock|timeout) +(?:-\S+ +(?:\d+ +)?)*[^-\s]\S* +(?=[\w./])/,
  /(?:\S*\/)?(?:(?:ba)?sh|node|perl|php|python|ruby)[\d.]* +(?:-\S+ +)*(?=[\w./])/,
]

const anyPreamble = preambles.map(({ source }) => source).join('|')
const leadingPreambles = new RegExp(`^(?:(?:${anyPreamble}) *)*`)

/** Captures the file name of a command's first word. */
const executableName = /^(?:[^\s'"]*\/)?([\w.@-]*\w[\w.@-]*)/

/** Suggests a name for the job that runs `command`, which is usually the name of its main executable. */
export function suggestJobName(crontabPath: string, command: string): string {
  // A file in /etc/cron.d is named for its package or purpose, whereas its commands are often whole scripts.
  const packageName = /\/etc\/cron\.d\/(\w[\w.-]*)$/.exec(resolve(crontabPath))?.[1]
  if (packageName !== undefined) return packageName

  const mainCommand = command.replace(leadingPreambles, '')
  return executableName.exec(mainCommand)?.[1] ?? 'job'
}

/** Returns a warning for each way in which a command may leave its work to another scheduler. */
export function listDeferralWarnings(jobName: string, command: string): string[] {
  return deferrals
    .filter(({ pattern }) => pattern.test(command))
    .map(({ effect }) => `The job '${jobName}' ${effect}`)
}

/** Returns the names of all variables that seem to hold a password, including those set within a command. */
export function findSecrets(crontab: string): string[] {
  const names = new Set<string>()

  for (const line of crontab.split('\n')) {
    for (const [, name = '', value = ''] of matchAssignments(line.trim())) {
      if (looksLikeSecret(name, value)) names.add(name)
    }
  }
  return [...names]
}

function matchAssignments(line: string): RegExpExecArray[] {
  if (line.startsWith('#')) return []

  const wholeLine = assignmentPattern.exec(line)
  if (wholeLine !== null) return [wholeLine]
  return [...line.matchAll(inlineAssignmentPattern)]
}

function looksLikeSecret(name: string, value: string): boolean {
  if (urlWithPassword.test(value)) return true
  return secretName.test(name) && !indirectValue.test(value)
}
