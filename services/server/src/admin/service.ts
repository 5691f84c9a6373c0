// Assembles the built-in `admin` service, which every node offers alongside the application's services. It
// lets operators manage tokens, TLS, membership and settings, and inspect the status, the log and the
// machine's state.

import type { Mount } from '../service/define-service.ts'
import { adminNamespace, defineStatelessService } from '../service/define-service.ts'
import { addBackupRoute } from './backup.ts'
import type { AdminContext } from './define.ts'
import { createLogOperations } from './log/operations.ts'
import { machineQueries } from './machine/operations.ts'
import { drainCommands, drainQuery } from './members/drains.ts'
import { reportFencedCommand } from './members/fencing.ts'
import { checkRecoveryQuery } from './members/recovery-check.ts'
import { upgradeCommands } from './members/upgrades.ts'
import { changeVotersCommand } from './members/voters.ts'
import { addMonitoringRoutes } from './monitoring/health-and-metrics.ts'
import { settingCommands, settingQueries } from './settings/operations.ts'
import { statusQueries, statusWatches } from './status/operations.ts'
import { addCaRoute, tlsCommands } from './tls/operations.ts'
import { delegationCommands } from './tokens/delegations.ts'
import { identityQueries, tokenCommands } from './tokens/operations.ts'

/**
 * Creates the admin service for one node.
 *
 * @param prefixKinds the kinds of names, such as `keys` or `locks`, that a prefix can restrict an identity to
 */
export function mountAdmin(context: AdminContext, prefixKinds: readonly string[]): Mount {
  const logOperations = createLogOperations()

  const { versions } = defineStatelessService({
    commands: {
      ...tokenCommands(prefixKinds),
      ...delegationCommands(prefixKinds),
      ...tlsCommands(prefixKinds),
      ...drainCommands,
      ...upgradeCommands,
      ...settingCommands,
      changeVoters: changeVotersCommand,
      reportFenced: reportFencedCommand,
    },

    queries: {
      ...statusQueries,
      ...identityQueries,
      getDrain: drainQuery,
      checkRecovery: checkRecoveryQuery,
      ...settingQueries,
      ...logOperations.queries,
      ...machineQueries,
    },

    watches: { ...statusWatches, ...logOperations.watches },

    setup: () => context,

    routes(app, host) {
      const { node } = host
      addMonitoringRoutes(app, node, context.collectMetrics)
      addBackupRoute(app, host)
      addCaRoute(app, node)
    },
  })

  return { namespace: adminNamespace, part: null, versions }
}
