// `quorate doctor`: checks this host before and after the set-up. It needs no running service, and changes
// nothing.

import { resolve } from 'node:path'
import type { Io } from '@quorate/server/internal/command-line'
import { CliError, type Command, Option, plain, readEnvironment } from '@quorate/server/internal/command-line'
import { readNodeOptions } from '@quorate/server/internal/command-line/nodes'
import { announceWait, unlessAborted } from '@quorate/server/internal/commands'
import { hostPaths } from '../cluster/conf.ts'
import { addConnectionOptions } from '../connection.ts'
import { checkSynchronized } from './clocks.ts'
import { checkCorosync } from './corosync.ts'
import { checkDisk, checkSharedMemory } from './file-systems.ts'
import type { Result, Verdict, Verdicts } from './findings.ts'
import { checkGroup } from './group.ts'
import { checkSecrets } from './secrets.ts'

/** The output of `--json`. */
interface Diagnosis {
  /** False if a check has failed. */
  readonly ok: boolean
  readonly findings: readonly (Verdict & { readonly check: string })[]
}

const notes = `
The command changes nothing, and needs no running service. Without root, it skips some checks and says
which. The exit code is 1 if a check has failed. Warnings and skipped checks do not count.`

export function doctorCommand(cli: Command, io: Io): void {
  const storageOption = new Option('--storage <dir>', 'folder in which the storage is, or will be')
  const command = cli
    .command('doctor')
    .description('check Corosync, the services, their secrets, the clock, /dev/shm and the disk of this host')
    .addOption(readEnvironment(storageOption.default(hostPaths.storage)))
    .option('--json', 'print the findings as JSON')
    .addHelpText('after', notes)
    .action(async ({ storage, json }, self) => {
      const connection = readNodeOptions(self)
      using _ = announceWait(io, () => 'Corosync, the service or the disk to respond')
      const verdicts = await unlessAborted(io.signal, async (): Promise<Verdicts> => {
        const [corosync, clock, group, shm, disk] = await Promise.all([
          checkCorosync(io.signal),
          checkSynchronized(io.signal),
          checkGroup(connection, self.getOptionValueSource('url') !== 'default', io.signal),
          checkSharedMemory(),
          checkDisk(resolve(storage)),
        ])
        return { ...corosync, clock, ...group, secrets: checkSecrets(resolve(storage)), shm, disk }
      })
      const findings = Object.entries(verdicts).map(([check, verdict]) => ({ check, ...verdict }))
      const diagnosis: Diagnosis = { ok: findings.every(({ result }) => result !== 'failed'), findings }
      await io.out(json ? JSON.stringify(diagnosis) : describeDiagnosis(diagnosis))
      if (!diagnosis.ok) throw new CliError(1)
    })
  addConnectionOptions(command)
}

function describeDiagnosis({ findings }: Diagnosis): string {
  const width = Math.max(...findings.map(({ check }) => check.length))
  const lines = findings.flatMap(({ check, result, message, hint }) => {
    const start = `${(result === 'failed' ? 'FAILED' : result).padEnd(7)}  ${plain(check).padEnd(width)}  `
    const advice = hint === null ? [] : [`${' '.repeat(start.length)}${plain(hint)}`]
    return [`${start}${plain(message)}`, ...advice]
  })
  const count = (wanted: Result): number => findings.filter(({ result }) => result === wanted).length
  const total = `${count('ok')} ok, ${count('warning')} with a warning, ${count('failed')} failed, ${count('skipped')} skipped.`
  return [...lines, '', total].join('\n')
}
