// `npm test` runs two files on real Corosync daemons, side by side: this one and serve.test.ts. Both should
// take about equally long, because all other tests wait for them. The suites share one cluster, because
// starting one takes seconds. You can also run a single suite: node --import tsx --conditions=@quorate/source
// test/smoke/worker-end.ts

import './user-namespace.ts'
import './worker-end.ts'
import './transport-contract.ts'
import './replica-faults.ts'
