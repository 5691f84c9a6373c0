// Finds this host's processes and their network namespaces through /proc.

import { readdirSync, readFileSync, readlinkSync } from 'node:fs'

/**
 * Returns the network namespace of a process, such as `net:[4026531840]`. Returns `undefined` if the process
 * has exited or is more privileged than this process, in which case no test started it.
 */
function readNetwork(pid: number): string | undefined {
  return ifReadable(() => readlinkSync(`/proc/${pid}/ns/net`))
}

/** Returns all processes in these network namespaces. */
export function processesIn(networks: ReadonlySet<string>): number[] {
  return listPids().filter((pid) => networks.has(readNetwork(pid) ?? ''))
}

function readParentPid(pid: number): number | undefined {
  const stat = ifReadable(() => readFileSync(`/proc/${pid}/stat`, 'utf8'))
  if (stat === undefined) return undefined

  // The format is `pid (name) state ppid …`, and the name may itself contain ") ".
  const afterName = stat.slice(stat.lastIndexOf(')') + 2)
  const [_state, parentPid] = afterName.split(' ')
  return Number(parentPid)
}

/** Returns the network namespaces of a process's children, excluding the process's own namespace. */
export function networksBelow(parent: number): Set<string> {
  const children = listPids().filter((pid) => readParentPid(pid) === parent)

  const networks = new Set(children.flatMap((pid) => readNetwork(pid) ?? []))
  networks.delete(readNetwork(parent) ?? '')
  return networks
}

function listPids(): number[] {
  return readdirSync('/proc').map(Number).filter(Number.isInteger)
}

/** Returns `undefined` if `read` fails because the process is gone or access is denied. */
function ifReadable<T>(read: () => T): T | undefined {
  try {
    return read()
  } catch (error) {
    const code = (error as NodeJS.ErrnoException).code
    if (code === 'ENOENT' || code === 'ESRCH' || code === 'EACCES') return undefined
    throw error
  }
}
