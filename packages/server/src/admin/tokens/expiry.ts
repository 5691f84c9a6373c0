// Warns before tokens and certificates expire.

import { X509Certificate } from 'node:crypto'
import type { IdentityInfo } from '@quorate/client'
import type { Endpoint } from '../../adapters/tls/endpoint.ts'
import { cliName } from '../../service/cli-name.ts'
import type { FoundProblem } from '../../service/reports.ts'
import type { ServiceNode } from '../../service/service-node.ts'

const dayMs = 86_400_000

/** Returns whether the last quarter of a TTL has begun, and at most 14 days are left. */
const endsSoon = (startMs: number, endMs: number): boolean =>
  endMs - Date.now() < Math.min(14 * dayMs, (endMs - startMs) / 4)

const formatTime = (ms: number): string => `${new Date(ms).toISOString().slice(0, 16).replace('T', ' ')} UTC`

export function watchCredentials(node: ServiceNode, endpoint: Endpoint): void {
  let listed: { readonly records: unknown; readonly identities: readonly IdentityInfo[] } | undefined
  node.addProblems(function* () {
    // The list hashes each credential, which is too much work for every second.
    const { records } = node.replica.metadata
    if (listed?.records !== records) listed = { records, identities: node.identities.list() }
    for (const identity of listed.identities) yield* findExpiring(identity)
  })
  node.addProblems(() => findTlsProblems(endpoint), { scope: 'node' })
}

/**
 * Reports an identity whose last credential expires soon. One for less than a day, such as a link to the
 * page, is meant to.
 */
export function findExpiring({ name, credentials }: IdentityInfo): FoundProblem[] {
  const [last] = credentials.toSorted(
    (a, b) => (b.expiresAtMs ?? Number.MAX_VALUE) - (a.expiresAtMs ?? Number.MAX_VALUE),
  )
  if (last?.expiresAtMs == null) return []
  const { kind, createdAtMs, expiresAtMs } = last
  if (expiresAtMs - createdAtMs <= dayMs || expiresAtMs < Date.now() || !endsSoon(createdAtMs, expiresAtMs)) {
    return []
  }
  const command = kind === 'token' ? 'token create' : 'tls client'
  return [
    {
      code: 'credential-expiring',
      message: `The ${kind} of '${name}' expires at ${formatTime(expiresAtMs)}`,
      hint: `Give its user a new one from "${command}", or revoke it with "token revoke"`,
      subject: { kind: 'identities', name },
    },
  ]
}

function* findTlsProblems({ ownFiles, problem }: Endpoint): Iterable<FoundProblem> {
  if (problem !== null) {
    yield {
      code: 'tls-failed',
      message: problem,
      hint: 'Look for another process that uses the port',
      isCritical: true,
    }
  }
  if (ownFiles === null) return
  const hint = `Replace the files, and run "systemctl reload ${cliName()}"`
  if (ownFiles.problem !== null) yield { code: 'certificate-rejected', message: ownFiles.problem, hint }
  const { startMs, endMs } = findValidity(`${ownFiles.pair.cert}`)
  const message = `The certificate chain of --tls-cert is valid only from ${formatTime(startMs)} until ${formatTime(endMs)}`
  if (Date.now() < startMs || Date.now() > endMs) {
    yield { code: 'certificate-invalid', message: `${message}, so clients reject it`, hint, isCritical: true }
  } else if (endsSoon(startMs, endMs)) yield { code: 'certificate-expiring', message, hint }
}

/** Returns the period in which all certificates of a chain in PEM are valid. */
function findValidity(chain: string): { readonly startMs: number; readonly endMs: number } {
  const blocks = chain.match(/-----BEGIN [\w ]*CERTIFICATE-----.*?-----END .*?-----/gs) ?? []
  const certificates = blocks.map((each) => new X509Certificate(each))
  return {
    startMs: Math.max(...certificates.map(({ validFrom }) => Date.parse(validFrom))),
    endMs: Math.min(...certificates.map(({ validTo }) => Date.parse(validTo))),
  }
}
