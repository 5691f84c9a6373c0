// Consults the running node before `install` or `uninstall` stops it, so that a change to one host does not
// take down the whole group. Operators can skip these checks by stopping the unit first.

import { ServiceError, type Status } from '@quorate/client'
import { pause } from '@quorate/client/base'
import { findDependence } from '../../../admin/members/remaining-voters.ts'
import { exitCodes } from '../../command-line/exit-codes.ts'
import { CliError, plain } from '../../command-line/index.ts'
import { defaultSocket } from '../../command-line/nodes.ts'
import { readUnit } from '../../host/unit-state.ts'
import { GroupClient } from '../group-client.ts'
import type { Shell } from '../shell.ts'

/** The versions of the build that this process is running. */
export interface BuildVersions {
  readonly machineVersion: number

  /** The application's version, as it appears in `NodeReport.version`. */
  readonly version: string | undefined
}

type Verb = 'install' | 'uninstall'

/** How long to wait for other voters, since a newly upgraded node takes a moment to report as ready. */
const readinessTimeoutMs = 5_000

const pollIntervalMs = 250

export function connectToLocalNode({ group }: Shell): GroupClient {
  return new GroupClient({ urls: [`unix:${defaultSocket(group)}`], webSocket: false })
}

/**
 * Checks that the group can spare the local node.
 *
 * @returns the node's status, or `null` if it is not running or does not respond
 * @throws {CliError} if the group depends on this node
 */
export async function checkRemainingVoters(verb: Verb, shell: Shell): Promise<Status | null> {
  if (readUnit(shell.name)?.['ActiveState'] !== 'active') return null

  await using client = connectToLocalNode(shell)
  const deadlineMs = performance.now() + readinessTimeoutMs

  for (;;) {
    shell.signal.throwIfAborted()

    // A node that keeps crashing must not prevent its own repair.
    const status = await fetchStatusIfAvailable(client)
    if (status === null) return null

    const dependence = findDependence(status, status.node)
    if (dependence === null) return status

    // A restart may repair a group that is already down. And if the group needs this node even with all
    // voters present, there will never be a better time to restart it.
    const areVotersAway = dependence.away.length > 0
    if (verb === 'install' && (!status.quorum || !areVotersAway)) return status

    if (performance.now() >= deadlineMs) {
      const fix = areVotersAway ? 'Bring them back, or change the voters' : 'First change the voters'
      const advice = `${fix}: see "${shell.name} members --help". ${formatOverrideHint(verb, shell)}`
      throw new CliError(exitCodes.failure, plain(`${dependence.message}. ${advice}`))
    }

    await pause(pollIntervalMs, { signal: shell.signal })
  }
}

function fetchStatusIfAvailable(client: GroupClient): Promise<Status | null> {
  return client.status().catch((error) => {
    if (error instanceof ServiceError && error.code === 'unavailable') return null
    throw error
  })
}

/**
 * Checks that a build is fit to join the group.
 *
 * @throws {CliError} if the build is too old for the data, or new to this host and keeps crashing elsewhere
 */
export function checkBuild({ machineVersion, version }: BuildVersions, status: Status, shell: Shell): void {
  if (machineVersion < status.upgrade.machineVersion) {
    throw new CliError(
      exitCodes.failure,
      `The group already runs version ${status.upgrade.machineVersion}, and the build ${version} has only version ${machineVersion}. Install a corrected build of the newer version`,
    )
  }

  const nodesWithBuild = status.nodes.filter((node) => node.version === version)
  const isAlreadyRunningHere = nodesWithBuild.some(({ node }) => node === status.node)
  const crashing = nodesWithBuild.find(({ problems }) => problems.some(({ code }) => code === 'crashes'))

  if (crashing !== undefined && !isAlreadyRunningHere) {
    throw new CliError(
      exitCodes.failure,
      `This build keeps crashing on node ${crashing.node}: see "${shell.name} status". ${formatOverrideHint('install', shell)}`,
    )
  }
}

function formatOverrideHint(verb: Verb, { name }: Shell): string {
  return `To ${verb} anyway, first run "systemctl stop ${name}"`
}
