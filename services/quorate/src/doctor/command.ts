// Defines `quorate doctor`, which checks this host before or after it is set up. The command does not need a
// running service, and changes nothing.

import { resolve } from 'node:path'
import {
  CliError,
  type Command,
  type Io,
  Option,
  plain,
  readEnvironment,
} from '@quorate/server/internal/command-line'
import { readNodeOptions } from '@quorate/server/internal/command-line/nodes'
import { announceWait, unlessAborted } from '@quorate/server/internal/commands'
import { hostPaths } from '../cluster/conf.ts'
import { addConnectionOptions } from '../connection.ts'
import { exitCodes } from '../errors.ts'
import { checkSynchronized } from './clocks.ts'
import { checkCorosync } from './corosync.ts'
import { checkDisk, checkSharedMemory } from './file-systems.ts'
import type { Result, Verdict, Verdicts } from './findings.ts'
import { checkGroup, type GroupTarget } from './group.ts'
import { checkSecrets } from './secrets.ts'

/** A verdict together with the name of its check. */
interface Finding extends Verdict {
  readonly check: string
}

/** The output of `--json`. */
interface Diagnosis {
  /** False if any check failed. */
  readonly ok: boolean

  readonly findings: readonly Finding[]
}

const notes = `
The command changes nothing, and needs no running service. Without root, it skips some checks and says
which. The exit code is 1 if a check has failed. Warnings and skipped checks do not count.`

const resultColumnWidth = 'warning'.length

export function addDoctorCommand(cli: Command, io: Io): void {
  const storageOption = new Option('--storage <dir>', 'folder in which the storage is, or will be')

  const command = cli
    .command('doctor')
    .description('check Corosync, the services, their secrets, the clock, /dev/shm and the disk of this host')
    .addOption(readEnvironment(storageOption.default(hostPaths.storage)))
    .option('--json', 'print the findings as JSON')
    .addHelpText('after', notes)
    .action(async ({ storage, json }, self) => {
      const target: GroupTarget = {
        connection: readNodeOptions(self),
        hasExplicitUrls: self.getOptionValueSource('url') !== 'default',
      }

      using _notice = announceWait(io, () => 'Corosync, the service or the disk to respond')
      const diagnosis = await unlessAborted(io.signal, () => diagnose(target, resolve(storage), io.signal))

      await io.out(json ? JSON.stringify(diagnosis) : formatDiagnosis(diagnosis))
      if (!diagnosis.ok) throw new CliError(exitCodes.failure)
    })

  addConnectionOptions(command)
}

async function diagnose(target: GroupTarget, dataDirectory: string, signal: AbortSignal): Promise<Diagnosis> {
  const [corosync, clock, group, disk] = await Promise.all([
    checkCorosync(signal),
    checkSynchronized(signal),
    checkGroup(target, signal),
    checkDisk(dataDirectory),
  ])
  const secrets = checkSecrets(dataDirectory)

  const hasQuorum = group['quorum']?.result === 'ok' || group['quorum']?.result === 'warning'
  const shm = await checkSharedMemory({ isNodeReady: hasQuorum && !target.hasExplicitUrls })

  // The keys are the names of the checks, and their order is that of the report.
  const verdicts: Verdicts = { ...corosync, clock, ...group, secrets, shm, disk }
  const findings = Object.entries(verdicts).map(([check, verdict]) => ({ check, ...verdict }))
  return { ok: findings.every(({ result }) => result !== 'failed'), findings }
}

function formatDiagnosis({ findings }: Diagnosis): string {
  const checkColumnWidth = Math.max(...findings.map(({ check }) => check.length))
  const rows = findings.map((finding) => formatFinding(finding, checkColumnWidth))

  return [...rows, '', formatTotals(findings)].join('\n')
}

/** Formats a finding as a table row, with its hint aligned below the message. */
function formatFinding({ check, result, message, hint }: Finding, checkColumnWidth: number): string {
  const label = result === 'failed' ? 'FAILED' : result
  const columns = `${label.padEnd(resultColumnWidth)}  ${plain(check).padEnd(checkColumnWidth)}  `
  const row = columns + plain(message)
  if (hint === null) return row

  const indent = ' '.repeat(columns.length)
  return `${row}\n${indent}${plain(hint)}`
}

function formatTotals(findings: readonly Finding[]): string {
  const count = (result: Result): number => findings.filter((finding) => finding.result === result).length
  return `${count('ok')} ok, ${count('warning')} with a warning, ${count('failed')} failed, ${count('skipped')} skipped.`
}
