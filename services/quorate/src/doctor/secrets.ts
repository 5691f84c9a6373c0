// Checks that other users and their jobs cannot read Corosync's key, or the services' secrets and data.

import { join } from 'node:path'
import { quote } from '@quorate/server/internal/command-line'
import { isExposed, listSecretFiles, listServices } from '@quorate/server/internal/commands'
import { hostPaths } from '../cluster/conf.ts'
import { ok, runAsRootHint, skipped, type Verdict, warning } from './findings.ts'
import { isRoot } from './tools.ts'

/** @param dataDirectory the data directory of `quorate` itself */
export function checkSecrets(dataDirectory: string): Verdict {
  const exposedPaths = listSensitivePaths(dataDirectory).filter(isExposed)
  if (exposedPaths.length > 0) {
    const chmodCommand = quote(['chmod', 'o=', ...exposedPaths])
    return warning(
      `Every user and job of this host has access to ${exposedPaths.join(', ')}`,
      `Run "${chmodCommand}", and replace the secrets in there. ` +
        "A service that reads a key needs access through the file's group",
    )
  }

  // Without root, the list of paths may be incomplete, so finding nothing proves nothing.
  if (!isRoot()) return skipped('Only root can find the keys that the settings name', runAsRootHint)

  return ok('Settings, keys and data are closed to other users')
}

function listSensitivePaths(dataDirectory: string): string[] {
  const services = listServices()
  const secretFiles = services.flatMap(({ name }) => listSecretFiles(name))

  const dataDirectories = [dataDirectory, ...services.map(({ group }) => `/var/lib/${group}`)]
  const storagePaths = dataDirectories.map((directory) => join(directory, 'storage'))

  return [...new Set([hostPaths.key, ...secretFiles, ...storagePaths])]
}
