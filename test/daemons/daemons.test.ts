// The only tests on real Corosync daemons that `npm test` runs. The suites share one cluster, because starting one
// takes seconds. You can also run a single suite: node --import tsx --conditions=@quorate/source test/daemons/serve.ts

import './worker-end.ts'
import './transport-contract.ts'
import './replica-faults.ts'
import './serve.ts'
