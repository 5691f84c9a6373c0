// Checks Corosync on this host: its files, its daemon, who may use it, and its links to the other hosts.

import { existsSync, statSync } from 'node:fs'
import { CorosyncError, corosyncServices, findDaemon } from '@quorate/corosync-ffi'
import {
  describeStrays,
  findOwnEntry,
  hungCorosyncHint,
  isSandboxed,
  linkHint,
  listAdmissions,
  listValues,
  nameLinks,
  readIfExists,
  readLinks,
  readNodeList,
} from '@quorate/server/internal/commands'
import { hostPaths, sandboxCommand, totemSettings } from '../cluster/conf.ts'
import { listAddresses } from '../cluster/host.ts'
import {
  checkTimeoutMs,
  failed,
  ok,
  readReason,
  runTool,
  skipped,
  type ToolOptions,
  type ToolRun,
  type Verdict,
  type Verdicts,
  warning,
} from './findings.ts'

/** User of the Debian package's service. */
const serviceUser = 'quorate'

const asRoot = 'Run this command as root'

export async function checkCorosync(signal: AbortSignal): Promise<Verdicts> {
  const program = await runTool('corosync', ['-v'], { signal })
  if (program.end !== 'succeeded') {
    return { corosync: failed(readReason(program), 'Install it: apt install corosync') }
  }
  const { isSetUp, ...files } = await checkFiles(signal)
  const corosync = judgeVersion(program.output)
  return { corosync, ...files, ...(await checkDaemon(isSetUp, signal)) }
}

/** Older versions can lose a node's own messages when the ring changes, which breaks F1 of docs/protocol. */
export const corosyncVersionMin = '3.1.6'

/** @param output the output of `corosync -v` */
export function judgeVersion(output: string): Verdict {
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

const log = 'see "journalctl --unit=corosync"'

const needsDaemon = skipped('This needs a response from Corosync')

/** Corosync's tools trust every listener, so they run only after the daemon is authenticated. */
async function checkDaemon(isSetUp: boolean, signal: AbortSignal): Promise<Verdicts> {
  const only = (daemon: Verdict): Verdicts => ({
    daemon,
    access: needsDaemon,
    links: needsDaemon,
    latency: needsDaemon,
    sandbox: needsDaemon,
  })
  let pid: number | undefined
  try {
    pid = corosyncServices.map((service) => findDaemon(service, 'doctor')).find(Boolean)?.pid
  } catch (error) {
    if (!(error instanceof CorosyncError)) throw error
    // The hint names the problem, and then the fix.
    const [problem = '', fix = ''] = `${error.hint}`.split(/\.(?: |$)/)
    return only(failed(problem, fix))
  }
  if (pid === undefined) {
    return only(
      isSetUp
        ? failed('Corosync does not run', `Run "systemctl start corosync". If that fails, ${log}`)
        : ok('Corosync does not run yet. "quorate cluster" starts it'),
    )
  }
  const result = await askDaemon({ signal })
  const unknown =
    result.end === 'succeeded'
      ? null
      : isRefused(result)
        ? skipped('Corosync does not admit this user', asRoot)
        : needsDaemon
  return {
    daemon: judgeDaemon(result),
    access: unknown === null || isRefused(result) ? await checkAccess(result, signal) : unknown,
    links: unknown ?? (await checkLinks(signal)),
    latency: unknown ?? (await checkLatency(signal)),
    sandbox: checkSandbox(pid),
  }
}

interface Files {
  /** False while the host is not part of a cluster. Corosync need not run then. */
  readonly isSetUp: boolean
  readonly configuration: Verdict
  readonly encryption: Verdict
}

async function checkFiles(signal: AbortSignal): Promise<Files> {
  let conf: string
  try {
    conf = `${readIfExists(hostPaths.conf) ?? ''}`
  } catch (error) {
    const unreadable = skipped((error as Error).message, asRoot)
    return { isSetUp: true, configuration: unreadable, encryption: unreadable }
  }
  const nodes = listValues(conf, /nodeid/).length
  // Debian's own file has no key, and one node at 127.0.0.1.
  const isLocal = nodes <= 1 && listValues(conf, /ring\d_addr/).every((address) => address.startsWith('127.'))
  if (isLocal && !existsSync(hostPaths.key)) {
    return {
      isSetUp: false,
      configuration: warning(
        'This host is not part of a cluster yet',
        'Run "quorate cluster init" on the first host, and "quorate cluster join" on the others',
      ),
      encryption: skipped('This needs a cluster'),
    }
  }
  return { isSetUp: true, configuration: await checkConf(nodes, signal), encryption: checkEncryption(conf) }
}

/** A running daemon keeps its configuration. So a mistake in the file would show only at the next start. */
async function checkConf(nodes: number, signal: AbortSignal): Promise<Verdict> {
  const { conf } = hostPaths
  const lists = `${conf} lists ${nodes} ${nodes === 1 ? 'node' : 'nodes'}`
  const listed = await readNodeList()
  const { foreign = ['any of the listed addresses'] } = findOwnEntry(listed) ?? {}
  if (listed.length > 0 && foreign.length > 0) {
    return failed(
      `${lists}, but this host does not have ${foreign.join(' or ')}. It has ${listAddresses().join(', ') || 'none'}`,
      'Restore the address, or bring its interface up. To keep a new address, run "quorate cluster remove" for this host on another one, and join again',
    )
  }
  if (process.getuid?.() !== 0) return skipped(`${lists}, but only root can test the file`, asRoot)
  const test = await runTool('corosync', ['-t'], { signal })
  if (test.end === 'succeeded') return ok(`${lists}, and Corosync accepts it`)
  if (test.end !== 'failed') return skipped(readReason(test))
  const reason = /.*error.*/i.exec(test.output)?.[0].replace(/\.$/, '') ?? readReason(test)
  return failed(
    `Corosync cannot start with ${conf}: ${reason}`,
    'Correct the file, or copy it from another host',
  )
}

function checkEncryption(conf: string): Verdict {
  const { key } = hostPaths
  const mode = statSync(key, { throwIfNoEntry: false })?.mode
  if (mode === undefined) {
    return failed(
      `${key} is missing, so the service of the Debian package does not start`,
      'Copy it from another host. If no host has one, run "corosync-keygen" on one of them',
    )
  }
  if ((mode & 0o006) !== 0) {
    return failed(`All users of this host can use ${key}, and so pose as a node`, `Run "chmod 400 ${key}"`)
  }
  const [cipher = listValues(conf, /secauth/).includes('on') ? 'aes256' : 'none'] = listValues(
    conf,
    /crypto_cipher/,
  )
  if (cipher !== 'none') return ok(`corosync.conf asks for encryption with ${cipher}`)
  return warning(
    'Corosync does not encrypt, so anybody on its network can read all data',
    'Set "crypto_cipher: aes256" and "crypto_hash: sha256" in corosync.conf of all hosts, and restart Corosync on all of them',
  )
}

const askDaemon = (options: ToolOptions): Promise<ToolRun> =>
  runTool('corosync-cmapctl', ['-g', 'runtime.config.totem.token'], options)

const isRefused = ({ output }: ToolRun): boolean => output.includes('CS_ERR_ACCESS')

function judgeDaemon(result: ToolRun): Verdict {
  if (result.end === 'succeeded' || isRefused(result)) return ok('Corosync runs, and responds')
  if (result.end === 'missing') return skipped(result.output)
  if (result.end === 'hung') {
    return failed(
      `Corosync runs, but has not responded in ${checkTimeoutMs / 1000} s`,
      `Check the load of this host, and ${log}. If this lasts, ${hungCorosyncHint}`,
    )
  }
  return failed(`Corosync cannot be used: ${readReason(result)}`, `Check the room in /dev/shm, and ${log}`)
}

/** @param own the daemon's response to the user of this process */
async function checkAccess(own: ToolRun, signal: AbortSignal): Promise<Verdict> {
  const ownAccess = `Corosync ${isRefused(own) ? 'does not admit' : 'admits'} this user`
  const user = await runTool('id', [serviceUser], { signal })
  const [, uid, gid] = (/^uid=(\d+)\S* gid=(\d+)/.exec(user.output) ?? []).map(Number)
  if (uid === undefined || gid === undefined) {
    return skipped(`${ownAccess}. The user ${serviceUser} of the Debian package does not exist`)
  }
  const ownUid = process.getuid?.()
  if (ownUid !== 0 && ownUid !== uid) {
    return skipped(`${ownAccess}. Only root can try the user ${serviceUser}`, asRoot)
  }
  const result = ownUid === uid ? own : await askDaemon({ signal, uid, gid })
  if (result.end === 'succeeded') return checkAdmissions(signal)
  return failed(
    `The user ${serviceUser} cannot use Corosync: ${readReason(result)}`,
    `Write "uid: ${serviceUser}" into a section "uidgid" in /etc/corosync/uidgid.d/quorate, and run "corosync-cfgtool -R"`,
  )
}

async function checkAdmissions(signal: AbortSignal): Promise<Verdict> {
  const keys = await runTool('corosync-cmapctl', ['uidgid.'], { signal })
  if (keys.end !== 'succeeded') return skipped(`Corosync does not list its users: ${readReason(keys)}`)
  const configured = await runTool('corosync-cmapctl', ['uidgid.config.'], { signal })
  const all = await listAdmissions({ all: keys.output, configured: configured.output })
  const names = ['root', ...new Set(all.map(({ name }) => name).sort())].join(', ')
  const strays = describeStrays(all)
  return strays === null
    ? ok(`Corosync admits ${names}`)
    : warning(`${strays.message}. In all, it admits ${names}`, strays.hint)
}

function checkSandbox(pid: number): Verdict {
  const isConfined = isSandboxed(pid)
  if (isConfined === null) return skipped("This user or container cannot see Corosync's process", asRoot)
  if (isConfined) return ok('Corosync runs in a sandbox')
  return warning(
    `Corosync can write any file, so each user that it admits, such as ${serviceUser}, can become root`,
    `Read ${hostPaths.sandbox}. To use it, run "${sandboxCommand} && systemctl daemon-reload", and restart Corosync`,
  )
}

async function checkLatency(signal: AbortSignal): Promise<Verdict> {
  const totem = await runTool('corosync-cmapctl', ['runtime.config.totem.'], { signal })
  if (totem.end !== 'succeeded') return skipped(`Corosync does not report its settings: ${readReason(totem)}`)
  return judgeLatency(totem.output)
}

/**
 * Long timeouts cause no warning: they delay only the exclusion of a dead host, and a cluster may need them.
 *
 * @param totem the keys `runtime.config.totem.…`, as corosync-cmapctl prints them
 */
export function judgeLatency(totem: string): Verdict {
  const key = 'seqno_unchanged_const'
  const wanted = totemSettings[key]
  const value = new RegExp(`\\.${key} \\(u32\\) = (\\d+)`).exec(totem)?.[1]
  if (value === undefined) return skipped(`Corosync does not report its setting ${key}`)
  if (Number(value) <= wanted) return ok(`Corosync's token rests between messages (${key} is ${value})`)
  return warning(
    `Corosync's token rotates ${value} times after each message (${key}). On hosts with few cores, this can slow down writes`,
    `Set "${key}: ${wanted}" in the section totem of corosync.conf on all hosts, increase config_version if there is one, and run "corosync-cfgtool -R". ` +
      `With pcs, run "pcs cluster config update totem ${key}=${wanted}" instead. On Proxmox, make both edits in /etc/pve/corosync.conf on one host`,
  )
}

async function checkLinks(signal: AbortSignal): Promise<Verdict> {
  const [self, stats] = await Promise.all([
    runTool('corosync-cfgtool', ['-s'], { signal }),
    runTool('corosync-cmapctl', ['-m', 'stats', 'stats.knet.'], { signal }),
  ])
  const failure = [self, stats].find(({ end }) => end !== 'succeeded')
  if (failure !== undefined) return skipped(`Corosync does not report its links: ${readReason(failure)}`)
  return judgeLinks(stats.output, Number(/^Local node ID (\d+)/m.exec(self.output)?.[1]))
}

/** @param stats the keys `stats.knet.…`, as corosync-cmapctl prints them */
export function judgeLinks(stats: string, self: number): Verdict {
  const values = [...stats.matchAll(/^(\S+) \(\w+\) = (.*)/gm)].map(
    ([, key = '', value]) => [key, value] as const,
  )
  if (values.length === 0) return skipped('Corosync reports its links only with the transport knet')
  const links = readLinks(values, self)
  const down = links.filter(({ isUp }) => !isUp)
  if (links.length === 0) return ok('The cluster has no other host')
  if (down.length === 0) return ok(`All links to other hosts are connected (${links.length})`)
  return failed(
    `Not connected: ${nameLinks(down)}`,
    `Run "quorate doctor" there, and start Corosync. If it runs, check ${linkHint}. Both hosts need the same key`,
  )
}
