// Admits the service's user to this host's Corosync. `quorate cluster attach` does this on an existing
// cluster, and `init`, `join` and the package's installation take the same path.
//
// The package does not contain the file that admits the user, because an admitted user can become root
// unless Corosync runs in a sandbox. The service does not start until that file exists.

import { existsSync, mkdirSync } from 'node:fs'
import { dirname } from 'node:path'
import { CliError } from '@quorate/server/internal/command-line'
import {
  type AccessOptions,
  checkMayAdmit,
  execute,
  hasServiceUnit,
  isCorosyncRunning,
  locateAccessFile,
  replaceFile,
  setCorosyncAccess,
} from '@quorate/server/internal/commands'
import { exitCodes } from '../errors.ts'
import { readTextOrEmpty } from '../text.ts'

/** The user as which the Debian package runs the service. */
export const serviceUser = 'quorate'

/** Version 0.1.0 has the same bytes as a conffile, so dpkg asks no question in a downgrade. */
const accessFileContent = `# Corosync admits the user of quorate.service.
uidgid {
  uid: quorate
  gid: quorate
}
`

const admissionPattern = /^\s*[ug]id:\s*quorate\s*$/m

export interface AttachOptions extends AccessOptions {
  /** Whether to start the service, if Corosync is running. */
  readonly start: boolean
}

/**
 * Admits the service's user, and starts the service without waiting for it. It never restarts, reloads or
 * confines Corosync.
 *
 * @returns the warning of `admitServiceUser`
 * @throws {CliError} unless the process runs as root on a host with the Debian package and systemd
 */
export async function attachHost(options: AttachOptions): Promise<string | null> {
  if (process.getuid?.() !== 0) throw new CliError(exitCodes.failure, 'Run this command as root')
  if (!existsSync('/run/systemd/system') || !hasServiceUnit('quorate')) {
    throw new CliError(exitCodes.failure, 'This command needs the Debian package of Quorate, and systemd')
  }

  const warning = await admitServiceUser(options)
  if (options.start && isCorosyncRunning()) await execute('systemctl', 'start', '--no-block', 'quorate')
  return warning
}

/**
 * Admits the service's user, now and at every start of Corosync.
 *
 * @returns a warning about the privileges that the user gained, or `null` if it was already admitted
 * @throws {CliError} if the user could become root and the operator has not allowed that
 */
export async function admitServiceUser(
  options: AccessOptions,
  path: string = locateAccessFile(serviceUser),
): Promise<string | null> {
  let warning: string | null = null
  if (!admissionPattern.test(readTextOrEmpty(path))) {
    warning = checkMayAdmit(serviceUser, 'quorate cluster attach', options)
    mkdirSync(dirname(path), { recursive: true })
    replaceFile(path, accessFileContent, 0o644)
  }

  // While Corosync is stopped, its tools must not run, because any user could be listening on its socket.
  if (isCorosyncRunning()) {
    await setCorosyncAccess(Number(await execute('id', '--user', serviceUser)), 'allow')
  }
  return warning
}
