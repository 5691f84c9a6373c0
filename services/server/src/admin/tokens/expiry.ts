// Warns operators before a client's credentials or the node's own certificate expire, and reports other
// failures of the node's TLS endpoint.

import { X509Certificate } from 'node:crypto'
import type { CredentialInfo, IdentityInfo } from '@quorate/client'
import type { Endpoint } from '../../adapters/tls/endpoint.ts'
import { cliName } from '../../service/cli-name.ts'
import type { FoundProblem } from '../../service/reports.ts'
import type { ServiceNode } from '../../service/service-node.ts'

const dayMs = 86_400_000

/** A warning appears during this last fraction of the validity period, but for at most `warningMsMax`. */
const warningFraction = 0.25
const warningMsMax = 14 * dayMs

const pemCertificatePattern = /-----BEGIN [\w ]*CERTIFICATE-----.*?-----END .*?-----/gs

/** Adds the checks for expiring credentials and TLS failures to the node's status. */
export function watchCredentials(node: ServiceNode, endpoint: Endpoint): void {
  // Listing the identities hashes every credential, which is too expensive to repeat every second. The list
  // is therefore cached until a change to the metadata replaces the `records` object.
  let cache: { readonly records: unknown; readonly identities: readonly IdentityInfo[] } | undefined

  node.addProblems(function* () {
    const { records } = node.replica.metadata
    if (cache?.records !== records) cache = { records, identities: node.identities.list() }

    for (const identity of cache.identities) yield* findExpiring(identity)
  })

  node.addProblems(() => findTlsProblems(endpoint), { scope: 'node' })
}

/** Reports an identity about to lose access, because even its longest-lasting credential expires soon. */
export function findExpiring({ name, credentials }: IdentityInfo): FoundProblem[] {
  const [lastToExpire] = credentials.toSorted((a, b) => expiryOf(b) - expiryOf(a))
  if (lastToExpire?.expiresAtMs == null) return []

  // A credential that is valid for a day or less, such as a link to the web page, is meant to expire.
  const { kind, createdAtMs, expiresAtMs } = lastToExpire
  const isShortLived = expiresAtMs - createdAtMs <= dayMs
  const hasExpired = expiresAtMs < Date.now()
  if (isShortLived || hasExpired || !expiresSoon(createdAtMs, expiresAtMs)) return []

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

  // The remaining checks only concern a certificate that the operator supplied with --tls-cert.
  if (ownFiles === null) return

  const hint = `Replace the files, and run "systemctl reload ${cliName()}"`
  if (ownFiles.problem !== null) yield { code: 'certificate-rejected', message: ownFiles.problem, hint }

  const { startMs, endMs } = findValidity(String(ownFiles.pair.cert))
  const message = `The certificate chain of --tls-cert is valid only from ${formatTime(startMs)} until ${formatTime(endMs)}`
  if (Date.now() < startMs || Date.now() > endMs) {
    yield { code: 'certificate-invalid', message: `${message}, so clients reject it`, hint, isCritical: true }
  } else if (expiresSoon(startMs, endMs)) {
    yield { code: 'certificate-expiring', message, hint }
  }
}

/** Returns the period during which every certificate in a PEM chain is valid. */
function findValidity(chain: string): { readonly startMs: number; readonly endMs: number } {
  const blocks = chain.match(pemCertificatePattern) ?? []
  const certificates = blocks.map((block) => new X509Certificate(block))

  return {
    startMs: Math.max(...certificates.map(({ validFrom }) => Date.parse(validFrom))),
    endMs: Math.min(...certificates.map(({ validTo }) => Date.parse(validTo))),
  }
}

function expiryOf({ expiresAtMs }: CredentialInfo): number {
  return expiresAtMs ?? Number.MAX_VALUE
}

function expiresSoon(startMs: number, endMs: number): boolean {
  const warningMs = Math.min(warningMsMax, warningFraction * (endMs - startMs))
  return endMs - Date.now() < warningMs
}

/** Formats a time like `2025-01-31 12:00 UTC`. */
function formatTime(timeMs: number): string {
  const upToMinutes = new Date(timeMs).toISOString().slice(0, 'YYYY-MM-DDThh:mm'.length)
  return `${upToMinutes.replace('T', ' ')} UTC`
}
