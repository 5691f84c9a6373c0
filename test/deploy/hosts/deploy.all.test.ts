// Runs the commands of docs/operations/deploy.md and docs/operations/cluster.md, exactly as written, on hosts with Debian 12, its systemd, and
// the Debian package. Then it causes the problems that the pages describe. The suites share their hosts, so their order
// matters. Those from maintenance.ts on can also run alone:
//
//   node --import tsx --conditions=@quorate/source test/deploy/hosts/maintenance.ts

import { equal } from 'uvu/assert'
import './install.ts'
import './security.ts'
import './jobs.ts'
import './backups.ts'
import './failures.ts'
import './membership.ts'
import './package.ts'
import './maintenance.ts'
import './diagnosis.ts'
import './private-ca.ts'
import './recovery.ts'
import './links.ts'
import './pcs.ts'
import './two-hosts.ts'
import './one-of-two.ts'
import './policy.ts'
import './guest.ts'
import './own-service.ts'
import './application.ts'
import './last-voters.ts'
import './qdevice.ts'
import './quorums.ts'
import './bursts.ts'
import { casesNotRun, hostSuite } from './set-up.ts'

const test = hostSuite('pages')

test('every case of the pages was run', () => {
  equal(casesNotRun(), [])
})

test.run()
