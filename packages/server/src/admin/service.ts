// The built-in service of each node: status, tokens, TLS, members, settings, the log, and the machine's
// state.

import type { Mount } from '../service/define-service.ts'
import { adminNamespace, defineStatelessService } from '../service/define-service.ts'
import { backupRoute } from './backup.ts'
import type { AdminContext } from './define.ts'
import { logOperations } from './log/operations.ts'
import { machineQueries } from './machine/operations.ts'
import { drainCommands, getDrain } from './members/drains.ts'
import { reportFencedCommand } from './members/fencing.ts'
import { forceCommand } from './members/force.ts'
import { upgradeCommands } from './members/upgrades.ts'
import { changeVotersCommand } from './members/voters.ts'
import { monitoringRoutes } from './monitoring/health-and-metrics.ts'
import { settingCommands, settingQueries } from './settings/operations.ts'
import { statusQueries, statusWatches } from './status/operations.ts'
import { caRoute, tlsCommands } from './tls/operations.ts'
import { delegationCommands } from './tokens/delegations.ts'
import { identityQueries, tokenCommands } from './tokens/operations.ts'
/** @param prefixKinds kinds of names to which an identity can be restricted */
export function mountAdmin(context: AdminContext, prefixKinds: readonly string[]): Mount {
  const log = logOperations()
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
      force: forceCommand,
    },
    queries: {
      ...statusQueries,
      ...identityQueries,
      getDrain,
      ...settingQueries,
      ...log.queries,
      ...machineQueries,
    },
    watches: { ...statusWatches, ...log.watches },
    setup: () => context,
    routes(app, host) {
      const { node } = host
      monitoringRoutes(app, node, context.collectMetrics)
      backupRoute(app, host)
      caRoute(app, node)
    },
  })
  return { namespace: adminNamespace, part: null, versions }
}
