// Checks that other users and their jobs cannot read the secrets of Corosync and of the services.

import { join } from 'node:path'
import { quote } from '@quorate/server/internal/command-line'
import { isExposed, listSecretFiles, listServices } from '@quorate/server/internal/commands'
import { hostPaths } from '../cluster/conf.ts'
import { ok, skipped, type Verdict, warning } from './findings.ts'

/** @param storage the data directory of `quorate` */
export function checkSecrets(storage: string): Verdict {
  const services = listServices()
  const directories = [storage, ...services.map(({ group }) => `/var/lib/${group}`)]
  const paths = new Set([
    hostPaths.key,
    ...services.flatMap(({ name }) => listSecretFiles(name)),
    ...directories.map((each) => join(each, 'storage')),
  ])
  const exposed = [...paths].filter(isExposed)
  if (exposed.length > 0) {
    return warning(
      `Every user and job of this host has access to ${exposed.join(', ')}`,
      `Run "${quote(['chmod', 'o=', ...exposed])}", and replace the secrets in there. A service that reads a key needs access through the file's group`,
    )
  }
  if (process.getuid?.() !== 0) {
    return skipped('Only root can find the keys that the settings name', 'Run this command as root')
  }
  return ok('Settings, keys and data are closed to other users')
}
