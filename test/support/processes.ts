// The processes of this host, and their network namespaces.

import { readdirSync, readFileSync, readlinkSync } from 'node:fs'

/**
 * Returns the network namespace of a process, such as `net:[4026531840]`. Returns `undefined` if the process
 * has ended, or has more rights than this process. Tests start no processes with more rights.
 */
function networkOf(pid: number): string | undefined {
  return ifReadable(() => readlinkSync(`/proc/${pid}/ns/net`))
}

/** Returns all processes in these network namespaces. */
export function processesIn(networks: ReadonlySet<string>): number[] {
  return pids().filter((pid) => networks.has(networkOf(pid) ?? ''))
}

/** Returns the processes that `parent` has started. */
function childrenOf(parent: number): number[] {
  return pids().filter((pid) => {
    const stat = ifReadable(() => readFileSync(`/proc/${pid}/stat`, 'utf8')) ?? ''
    // The format is `pid (name) state ppid …`, and the name may itself contain ") ".
    return Number(stat.slice(stat.lastIndexOf(')') + 2).split(' ')[1]) === parent
  })
}

/**
 * Returns the network namespaces of the child processes of `parent`, except the one that `parent` itself is
 * in.
 */
export function networksBelow(parent: number): Set<string> {
  const networks = new Set(childrenOf(parent).flatMap((pid) => networkOf(pid) ?? []))
  networks.delete(networkOf(parent) ?? '')
  return networks
}

function pids(): number[] {
  return readdirSync('/proc').map(Number).filter(Number.isInteger)
}

function ifReadable<T>(read: () => T): T | undefined {
  try {
    return read()
  } catch (error) {
    const code = (error as NodeJS.ErrnoException).code
    if (code === 'ENOENT' || code === 'ESRCH' || code === 'EACCES') return undefined
    throw error
  }
}
