// Runs the commands of docs/operate/deploy.md, exactly as written, on hosts with Debian 12, its systemd,
// and the Debian package. Each suite continues with the previous one's cluster, so their order matters.

import './install.ts'
import './security.ts'
import './jobs.ts'
import './backups.ts'
import './failures.ts'
import './membership.ts'
import './package.ts'
