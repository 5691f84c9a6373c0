// The suites that kill and isolate replicas on real Corosync daemons. They share one cluster.

import './replica-faults.ts'
import './replica-restart.ts'
