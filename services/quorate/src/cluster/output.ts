// Formats the results and errors of `quorate cluster` for the terminal.

import type { AbsentService, JoinTokenInfo } from '@quorate/client'
import { CliError, plain, table } from '@quorate/server/internal/command-line'
import { describeTolerance } from '@quorate/server/internal/commands'
import { exitCodes, hasErrorCode } from '../errors.ts'
import { describeAbsence } from './absent-services.ts'
import type { SetUpResult } from './set-up.ts'

/** Describes this host's role in the cluster, and explains how to add the next host. */
export function formatSetUpResult({ node, voters, absentServices, address, token, id }: SetUpResult): string {
  const role = voters.includes(node) ? 'voter' : 'standby'

  const paragraphs = [
    `This host is node ${node}, a ${role}. ${describeVoters(voters)}.`,
    ...listAbsenceWarnings(absentServices),
    'To add a host, install Quorate there, and run this command within an hour. It works for one host:',
    `  quorate cluster join ${plain(address)} --token ${token}`,
    `If you add no further host, revoke the token: quorate cluster token revoke ${plain(id)}`,
  ]
  return paragraphs.join('\n\n')
}

function listAbsenceWarnings(services: readonly AbsentService[] | null): string[] {
  if (services === null) {
    return ['The other services of the cluster have not reported. Check them with "quorate doctor".']
  }
  return services.map(describeAbsence).map(({ message, hint }) => plain(`${message}. ${hint}.`))
}

/** Describes the voters after a node has joined or left. The list is empty once the last node is removed. */
export function describeVoters(voters: readonly number[]): string {
  if (voters.length === 0) return 'It was the last one'
  return `The voters are ${voters.join(', ')}. ${describeTolerance(voters)}`
}

export function formatTokenTable(tokens: readonly JoinTokenInfo[]): string {
  const header = ['ID', 'CREATED ON', 'EXPIRES', 'USED BY']
  const rows = tokens.map((token) => [
    token.id,
    `node ${token.inviter}`,
    new Date(token.expiresAtMs).toISOString(),
    describeTokenUser(token),
  ])

  return table([header, ...rows])
}

function describeTokenUser({ node, isUsed }: JoinTokenInfo): string {
  if (node !== null) return `node ${node}`
  return isUsed ? 'a host that has not joined' : '-'
}

/** Rethrows an error, appending `advice` if the cause is a cluster that `quorate cluster` does not manage. */
export function rethrowWithAdvice(error: unknown, advice: string): never {
  if (!hasErrorCode(error, 'unmanaged-cluster')) throw error
  throw new CliError(exitCodes.failure, plain(`${error.message}. ${advice}`))
}
