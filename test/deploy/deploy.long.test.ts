// Runs the commands of docs/operations/deploy.md and docs/operations/cluster.md, exactly as written, on hosts with Debian 12, its systemd, and
// the Debian package. Then it causes the problems that the pages describe. The suites share their hosts, so their order
// matters. Those from maintenance.ts on can also run alone:
//
//   node --import tsx --conditions=@quorate/source test/deploy/hosts/maintenance.ts

import { equal } from 'uvu/assert'
import './hosts/install.ts'
import './hosts/security.ts'
import './hosts/jobs.ts'
import './hosts/backups.ts'
import './hosts/failures.ts'
import './hosts/membership.ts'
import './hosts/package.ts'
import './hosts/maintenance.ts'
import './hosts/diagnosis.ts'
import './hosts/private-ca.ts'
import './hosts/recovery.ts'
import './hosts/links.ts'
import './hosts/pcs.ts'
import './hosts/two-hosts.ts'
import './hosts/one-of-two.ts'
import './hosts/policy.ts'
import './hosts/guest.ts'
import './hosts/own-service.ts'
import './hosts/application.ts'
import './hosts/last-voters.ts'
import './hosts/qdevice.ts'
import './hosts/quorums.ts'
import './hosts/bursts.ts'
import { casesNotRun, hostSuite } from './hosts/set-up.ts'

const test = hostSuite('pages')

test('every case of the pages was run', () => {
  equal(casesNotRun(), [])
})

test.run()
