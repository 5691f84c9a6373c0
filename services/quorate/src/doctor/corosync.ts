// Checks Corosync on this host: its version, its daemon, who may use it, and its links to the other hosts.
//
// Most checks depend on a probe, a harmless query that shows whether the daemon responds and whether it
// admits the calling user. They are skipped if the probe fails.

import { formatDuration } from '@quorate/client/base'
import { corosyncServices, findDaemon, ListenerError } from '@quorate/corosync-ffi'
import {
  attachHint,
  describeStrays,
  hungCorosyncHint,
  isSandboxed,
  linkHint,
  listAdmissions,
  nameLinks,
  readLinks,
} from '@quorate/server/internal/commands'
import { serviceUser } from '../cluster/attach.ts'
import { hostPaths, sandboxCommand } from '../cluster/conf.ts'
import { checkCorosyncFiles } from './corosync-files.ts'
import {
  checkTimeoutMs,
  failed,
  ok,
  runAsRootHint,
  skipped,
  type Verdict,
  type Verdicts,
  warning,
} from './findings.ts'
import { failureReason, isRoot, runTool, type ToolOptions, type ToolRun } from './tools.ts'

/** Older versions can lose a node's own messages when the ring changes, which breaks F1 of docs/internals/corosync.md. */
export const corosyncVersionMin = '3.1.6'

const seeJournal = 'see "journalctl --unit=corosync"'
const needsDaemon = skipped('This needs a response from Corosync')

export async function checkCorosync(signal: AbortSignal): Promise<Verdicts> {
  const version = await runTool('corosync', ['-v'], { signal })
  if (version.outcome !== 'succeeded') {
    return { corosync: failed(failureReason(version), 'Install it: apt install corosync') }
  }

  const { isSetUp, configuration, encryption } = await checkCorosyncFiles(signal)
  const daemonVerdicts = await checkDaemon({ isSetUp }, signal)
  return { corosync: checkVersion(version.output), configuration, encryption, ...daemonVerdicts }
}

/** Checks the output of `corosync -v`. */
export function checkVersion(output: string): Verdict {
  const version = /version '(\d+\.\d+\.\d+[^']*)'/.exec(output)?.[1]
  if (version === undefined) {
    return warning(
      'Corosync is installed, but its version is unknown',
      `Check that it is ${corosyncVersionMin} or newer`,
    )
  }

  const isTooOld = version.localeCompare(corosyncVersionMin, 'en', { numeric: true }) < 0
  if (isTooOld) {
    return failed(
      `Corosync ${version} is too old. It can lose messages when the ring changes, which puts confirmed writes at risk`,
      `Upgrade Corosync to ${corosyncVersionMin} or newer, and restart it`,
    )
  }
  return ok(`Corosync ${version} is installed`)
}

interface HostState {
  /** False until the host is part of a cluster. Corosync then need not run, or admit the service. */
  readonly isSetUp: boolean
}

async function checkDaemon(host: HostState, signal: AbortSignal): Promise<Verdicts> {
  // Corosync's tools trust any process that listens on its sockets, so `findDaemon` must authenticate them
  // all first.
  let pid: number | undefined
  try {
    const listeners = corosyncServices.map((service) => findDaemon(service, 'doctor'))
    pid = listeners.find((listener) => listener !== null)?.pid
  } catch (error) {
    if (!(error instanceof ListenerError)) throw error

    const { message, hint } = error.explanation
    return skipDependentChecks(failed(message, hint))
  }

  if (pid !== undefined) return checkRunningDaemon(pid, host, signal)
  if (!host.isSetUp) return skipDependentChecks(ok('Corosync does not run yet. "quorate cluster" starts it'))

  const hint = `Run "systemctl start corosync". If that fails, ${seeJournal}`
  return skipDependentChecks(failed('Corosync does not run', hint))
}

function skipDependentChecks(daemon: Verdict): Verdicts {
  return { daemon, access: needsDaemon, links: needsDaemon, sandbox: needsDaemon }
}

async function checkRunningDaemon(pid: number, host: HostState, signal: AbortSignal): Promise<Verdicts> {
  const probe = await probeDaemon({ signal })
  if (probe.outcome !== 'succeeded' && !isDenied(probe)) {
    return { ...skipDependentChecks(explainFailedProbe(probe)), sandbox: checkSandbox(pid) }
  }

  const isAdmitted = probe.outcome === 'succeeded'
  const needsAccess = skipped('Corosync does not admit this user', runAsRootHint)
  return {
    daemon: ok('Corosync runs, and responds'),
    access: await checkServiceAccess(probe, host, signal),
    links: isAdmitted ? await checkLinks(signal) : needsAccess,
    sandbox: checkSandbox(pid),
  }
}

function probeDaemon(options: ToolOptions): Promise<ToolRun> {
  return runTool('corosync-cmapctl', ['-g', 'runtime.config.totem.token'], options)
}

function isDenied(probe: ToolRun): boolean {
  return probe.output.includes('CS_ERR_ACCESS')
}

function explainFailedProbe(probe: ToolRun): Verdict {
  if (probe.outcome === 'missing') return skipped(probe.output)

  if (probe.outcome === 'hung') {
    return failed(
      `Corosync runs, but has not responded in ${formatDuration(checkTimeoutMs)}`,
      `Check the load of this host, and ${seeJournal}. If this lasts, ${hungCorosyncHint}`,
    )
  }

  return failed(
    `Corosync cannot be used: ${failureReason(probe)}`,
    `Check the free space in /dev/shm, and ${seeJournal}`,
  )
}

/**
 * Checks that Corosync admits the service's user.
 *
 * @param callerProbe the probe that was made as the user of this process
 */
async function checkServiceAccess(
  callerProbe: ToolRun,
  host: HostState,
  signal: AbortSignal,
): Promise<Verdict> {
  const callerAccess = isDenied(callerProbe)
    ? 'Corosync does not admit this user'
    : 'Corosync admits this user'

  const account = await findServiceAccount(signal)
  if (account === null) {
    return skipped(`${callerAccess}. The user ${serviceUser} of the Debian package does not exist`)
  }

  const isServiceUser = process.getuid?.() === account.uid
  if (!isRoot() && !isServiceUser) {
    return skipped(`${callerAccess}. Only root can try the user ${serviceUser}`, runAsRootHint)
  }

  const probe = isServiceUser ? callerProbe : await probeDaemon({ signal, ...account })
  if (probe.outcome === 'succeeded') return checkAdmittedUsers(signal)
  if (!host.isSetUp && isDenied(probe)) {
    return ok(`Corosync does not admit the user ${serviceUser} yet. "quorate cluster" admits it`)
  }

  return failed(`The user ${serviceUser} cannot use Corosync: ${failureReason(probe)}`, attachHint)
}

async function findServiceAccount(signal: AbortSignal): Promise<{ uid: number; gid: number } | null> {
  const { output } = await runTool('id', [serviceUser], { signal })
  const match = /^uid=(\d+)\S* gid=(\d+)/.exec(output)
  if (match === null) return null

  return { uid: Number(match[1]), gid: Number(match[2]) }
}

/** Lists everyone whom Corosync admits, and warns about unexpected entries. */
async function checkAdmittedUsers(signal: AbortSignal): Promise<Verdict> {
  const allKeys = await runTool('corosync-cmapctl', ['uidgid.'], { signal })
  if (allKeys.outcome !== 'succeeded') {
    return skipped(`Corosync does not list its users: ${failureReason(allKeys)}`)
  }

  const configuredKeys = await runTool('corosync-cmapctl', ['uidgid.config.'], { signal })
  const admissions = await listAdmissions({ all: allKeys.output, configured: configuredKeys.output })
  const names = new Set(admissions.map(({ name }) => name).sort())
  const admitted = ['root', ...names].join(', ')

  const unexpected = describeStrays(admissions)
  if (unexpected === null) return ok(`Corosync admits ${admitted}`)
  return warning(`${unexpected.message}. In all, it admits ${admitted}`, unexpected.hint)
}

function checkSandbox(pid: number): Verdict {
  const isConfined = isSandboxed(pid)
  if (isConfined === null) {
    return skipped("This user or container cannot see Corosync's process", runAsRootHint)
  }
  if (isConfined) return ok('Corosync runs in a sandbox')

  return warning(
    `Corosync can write any file, so each user that it admits can become root`,
    `Read ${hostPaths.sandbox}. To use it, run "${sandboxCommand} && systemctl daemon-reload", and restart Corosync`,
  )
}

async function checkLinks(signal: AbortSignal): Promise<Verdict> {
  const [status, stats] = await Promise.all([
    runTool('corosync-cfgtool', ['-s'], { signal }),
    runTool('corosync-cmapctl', ['-m', 'stats', 'stats.knet.'], { signal }),
  ])

  const failure = [status, stats].find(({ outcome }) => outcome !== 'succeeded')
  if (failure !== undefined) return skipped(`Corosync does not report its links: ${failureReason(failure)}`)

  const localNodeid = Number(/^Local node ID (\d+)/m.exec(status.output)?.[1])
  return checkLinkStats(stats.output, localNodeid)
}

/** @param stats the keys `stats.knet.…`, which corosync-cmapctl prints as lines of `key (type) = value` */
export function checkLinkStats(stats: string, localNodeid: number): Verdict {
  const lines = [...stats.matchAll(/^(\S+) \(\w+\) = (.*)/gm)]
  if (lines.length === 0) return skipped('Corosync reports its links only with the transport knet')

  const entries = lines.map(([, key = '', value]) => [key, value] as const)
  const links = readLinks(entries, localNodeid)
  if (links.length === 0) return ok('The cluster has no other host')

  const brokenLinks = links.filter(({ isUp }) => !isUp)
  if (brokenLinks.length === 0) return ok(`All links to other hosts are connected (${links.length})`)

  return failed(
    `Not connected: ${nameLinks(brokenLinks)}`,
    `Run "quorate doctor" there, and start Corosync. If it runs, check ${linkHint}. Both hosts need the same key`,
  )
}
