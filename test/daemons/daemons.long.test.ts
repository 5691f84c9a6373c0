// More suites on real Corosync daemons: the details of the bindings, and restarts of replicas. They share one cluster.

import './cpg.ts'
import './cmap-tracking.ts'
import './replica-restart.ts'
