// Checks corosync.conf and Corosync's key. These checks work whether or not the daemon is running.

import { existsSync, statSync } from 'node:fs'
import { findOwnEntry, listValues, readNodeList } from '@quorate/server/internal/commands'
import { listAddresses } from '../cluster/addresses.ts'
import { hostPaths } from '../cluster/conf.ts'
import { formatCount, readTextOrEmpty } from '../text.ts'
import { failed, ok, runAsRootHint, skipped, type Verdict, warning } from './findings.ts'
import { failureReason, isRoot, runTool } from './tools.ts'

interface FileVerdicts {
  /** False while the host is not part of a cluster, in which case Corosync need not be running. */
  readonly isSetUp: boolean

  readonly configuration: Verdict
  readonly encryption: Verdict
}

/** The mode bits that let every user read or write a file. */
const worldAccessBits = 0o006

export async function checkCorosyncFiles(signal: AbortSignal): Promise<FileVerdicts> {
  let conf: string
  try {
    conf = readTextOrEmpty(hostPaths.conf)
  } catch (error) {
    const unreadable = skipped((error as Error).message, runAsRootHint)
    return { isSetUp: true, configuration: unreadable, encryption: unreadable }
  }

  // Debian's default configuration has a single node at 127.0.0.1, and no key.
  const nodeCount = listValues(conf, /nodeid/).length
  const isLoopbackOnly = listValues(conf, /ring\d_addr/).every((address) => address.startsWith('127.'))
  if (nodeCount <= 1 && isLoopbackOnly && !existsSync(hostPaths.key)) {
    return {
      isSetUp: false,
      configuration: warning(
        'This host is not part of a cluster yet',
        'Run "quorate cluster init" on the first host, and "quorate cluster join" on the others',
      ),
      encryption: skipped('This needs a cluster'),
    }
  }

  return {
    isSetUp: true,
    configuration: await checkConf(nodeCount, signal),
    encryption: checkEncryption(conf),
  }
}

/** Finds mistakes that would only show at the next start, since a running daemon keeps its configuration. */
async function checkConf(nodeCount: number, signal: AbortSignal): Promise<Verdict> {
  const summary = `${hostPaths.conf} lists ${formatCount(nodeCount, 'node')}`

  const missingAddresses = await describeMissingAddresses()
  if (missingAddresses !== null) {
    const actualAddresses = listAddresses().join(', ') || 'none'
    return failed(
      `${summary}, but this host does not have ${missingAddresses}. It has ${actualAddresses}`,
      'Restore the address, or bring its interface up. ' +
        'To keep a new address, run "quorate cluster remove" for this host on another one, and join again',
    )
  }

  if (!isRoot()) return skipped(`${summary}, but only root can test the file`, runAsRootHint)

  const test = await runTool('corosync', ['-t'], { signal })
  if (test.outcome === 'succeeded') return ok(`${summary}, and Corosync accepts it`)
  if (test.outcome !== 'failed') return skipped(failureReason(test))

  const errorLine = /.*error.*/i.exec(test.output)?.[0]
  const reason = errorLine?.replace(/\.$/, '') ?? failureReason(test)
  return failed(
    `Corosync cannot start with ${hostPaths.conf}: ${reason}`,
    'Correct the file, or copy it from another host',
  )
}

/** Names the addresses that the node list wrongly expects this host to have; `null` if there are none. */
async function describeMissingAddresses(): Promise<string | null> {
  const nodes = await readNodeList()
  if (nodes.length === 0) return null

  const localEntry = findOwnEntry(nodes)
  if (localEntry === undefined) return 'any of the listed addresses'
  return localEntry.foreign.length > 0 ? localEntry.foreign.join(' or ') : null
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
  if ((mode & worldAccessBits) !== 0) {
    return failed(`All users of this host can use ${key}, and so pose as a node`, `Run "chmod 400 ${key}"`)
  }

  const cipher = findCipher(conf)
  if (cipher !== 'none') return ok(`corosync.conf asks for encryption with ${cipher}`)

  return warning(
    'Corosync does not encrypt, so anybody on its network can read all data',
    'Set "crypto_cipher: aes256" and "crypto_hash: sha256" in corosync.conf of all hosts, and restart Corosync on all of them',
  )
}

/** Returns the configured cipher. `crypto_cipher` takes precedence over the shorthand `secauth`. */
function findCipher(conf: string): string {
  const [cipher] = listValues(conf, /crypto_cipher/)
  if (cipher !== undefined) return cipher

  return listValues(conf, /secauth/).includes('on') ? 'aes256' : 'none'
}
