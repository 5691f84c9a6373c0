// `quorate job export`, `apply` and `import`: jobs as files.

import { statSync } from 'node:fs'
import { readdir, readFile } from 'node:fs/promises'
import { basename, join } from 'node:path'
import { JobClient } from '@quorate/client'
import { jobSpec } from '@quorate/jobs/internal/spec'
import type { Io } from '@quorate/server/internal/command-line'
import { Argument, CliError, type Command, plain, UsageError } from '@quorate/server/internal/command-line'
import { collect, withClient } from '../connection.ts'
import { decodeText, describeFile, readFileOrInput } from '../text.ts'
import { changesTo, checkChanges, differenceOf, makeChanges } from './changes.ts'
import {
  findSecrets,
  isSystemCrontab,
  ownerOfCrontab,
  seemsToNameUsers,
  translateCrontab,
} from './crontab.ts'
import { warnAbout } from './output.ts'
import { readJobs, toFileJob, yamlOf } from './yaml.ts'

const fileNotes = `
A file looks like this:

  backup:
    cron: 0 2 * * *
    command: pg_dump -f /backup/db.sql
    retries: 3

A job can have these fields: ${Object.keys(jobSpec.shape).join(' ')}
"paused: true" or "paused: false" also pauses or resumes a job. Anchors and merge keys (<<) share fields.`

const importNotes = `# Each run takes place on only one node. If every host needs a job, such as cron.daily,
# add this line to the job:
#   nodes: every
`

const readInput = async (file: string, io: Io): Promise<string> =>
  decodeText(await readFileOrInput(file, io), describeFile(file), 'Convert it, for example with iconv')

export function exportAndApply(group: Command, io: Io): void {
  group
    .command('export')
    .description('print jobs as a file for "quorate job apply"')
    .argument('[prefix]', 'only jobs that start with this', '')
    .action((prefix, _, self) =>
      withClient(JobClient, self, io, async (client) => {
        const jobs = await collect(client.list(prefix))
        await io.write(yamlOf(Object.fromEntries(jobs.map((job) => [job.name, toFileJob(job)]))))
      }),
    )

  group
    .command('apply')
    .description('create and change jobs to match a file, after showing the differences')
    .argument('<file>', 'YAML or JSON; - is the standard input')
    .option('--prune', 'delete all jobs that are not in the file, which must have at least one')
    .option('--dry-run', 'only show the differences, and check that the service would accept them')
    .option('-y, --yes', 'do not ask')
    .addHelpText('after', fileNotes)
    .action(async (file, { prune = false, dryRun, yes }, self) => {
      const jobs = readJobs(await readInput(file, io), describeFile(file))
      // A failed generator can print `{}`, as can `job export` with a misspelt prefix.
      if (prune && Object.keys(jobs).length === 0) {
        throw new CliError(
          1,
          `${describeFile(file)} has no jobs, so --prune would delete all. Nothing was changed. To delete the last jobs, use quorate job delete`,
        )
      }
      await withClient(JobClient, self, io, async (client) => {
        const before = await collect(client.list())
        const changes = changesTo(before, jobs, prune)
        for (const change of changes) await io.out(differenceOf(change))
        if (changes.length === 0) return io.out('All jobs in the file are up to date')
        await checkChanges(client, before, changes)
        if (dryRun) return
        if (!yes && !io.isStdinTerminal) {
          throw new UsageError('Add --yes to make these changes without a question.')
        }
        const count = changes.length === 1 ? '1 job' : `${changes.length} jobs`
        if (!yes && !/^y(es)?$/i.test(await io.ask(`Change ${count}? [y/N] `))) {
          throw new CliError(1, 'Nothing was changed')
        }
        await makeChanges(client, changes, io)
        await io.out(`${count} changed`)
        const present = await collect(client.list())
        const changed = new Set(changes.map(({ job }) => job))
        warnAbout(
          present.filter(({ name, spec }) => changed.has(name) || changed.has(spec.after ?? '')),
          io,
        )
      })
    })
}

export function importCommand(group: Command, io: Io): void {
  group
    .command('import')
    .description('print the jobs of a crontab as a file for "quorate job apply"')
    .addArgument(new Argument('<format>').choices(['crontab'] as const))
    .argument('<file>', 'the crontab, or a directory such as /etc/cron.d; - is the standard input')
    .option('--system', 'each line names a user; default for /etc/crontab and /etc/cron.d')
    .option('--user <name>', 'user whose crontab it is; default for files in /var/spool/cron: the file name')
    .option('--time-zone <zone>', 'time zone of the crontab; default: that of this host')
    .action(
      async (_, given, { timeZone = new Intl.DateTimeFormat().resolvedOptions().timeZone, ...options }) => {
        const parts = [] as string[]
        const names = new Set<string>()
        for (const file of await listCrontabs(given, io)) {
          const { system = isSystemCrontab(file), user = ownerOfCrontab(file) } = options
          const crontab = await readInput(file, io)
          if (
            !system &&
            user === undefined &&
            seemsToNameUsers(crontab, await readFile('/etc/passwd', 'utf8'))
          ) {
            throw new UsageError(
              `Each line of ${file === '-' ? 'the crontab' : file} seems to name a user before its command, as in /etc/crontab. ` +
                'If so, add --system. Otherwise, add --user with the name of the user whose crontab it is.',
            )
          }
          const heading = file === given ? '' : `# From ${plain(file)}\n`
          parts.push(
            heading +
              translateCrontab(crontab, { hasUsers: system, user, timeZone, file, warn: io.problem }, names),
          )
          for (const name of findSecrets(crontab)) {
            io.problem(
              `${name} looks like a password, and every reader of the jobs would see it. Put its value into a file on the nodes, and name that file in envFiles`,
            )
          }
        }
        await io.out([importNotes, ...parts].join('\n').trimEnd())
        if (names.size === 0) {
          throw new CliError(1, `${describeFile(given)} has no line that can become a job`)
        }
      },
    )
}

/** Returns the files of a directory that cron reads. Returns any other path unchanged. */
async function listCrontabs(path: string, io: Io): Promise<string[]> {
  // The path may be a pipe. After a stat of one without `bigint`, Node.js 20 can fail in its next import.
  if (path === '-' || !statSync(path, { bigint: true, throwIfNoEntry: false })?.isDirectory()) return [path]
  const files = (await readdir(path)).sort().map((name) => join(path, name))
  // Debian's cron skips names with a dot in /etc/cron.d, such as backup.dpkg-old. The name of a user may have
  // one.
  const isRead = (file: string): boolean =>
    statSync(file, { throwIfNoEntry: false })?.isFile() === true &&
    (/^[\w-]+$/.test(basename(file)) || ownerOfCrontab(file) !== undefined)
  for (const file of files) if (!isRead(file)) io.problem(plain(`Skipped ${file}, as cron does`))
  return files.filter(isRead)
}
