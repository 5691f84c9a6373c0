// The paths and contents of the files that `install` writes. The systemd units mirror those in debian/, where
// comments explain the individual settings.

import { quote } from '../../command-line/index.ts'
import { defaultSocket } from '../../command-line/nodes.ts'
import { locateAccessFile } from '../../host/corosync-conf.ts'
import { formatMark } from '../../host/services.ts'
import { locateSettings } from '../../host/settings.ts'

export interface InstalledService {
  /** Name of the CLI, the units and the user. */
  readonly name: string

  /** Name of the replica group, its data directory and the operator socket's directory. */
  readonly group: string

  /** The port on which the nodes connect directly to each other. */
  readonly directPort: number
}

export interface ServicePaths {
  /** The directory that holds the builds. */
  readonly home: string

  /** The build that the service runs. */
  readonly build: string

  /**
   * The build that a failed installation falls back to. The unit renames it to `previous` once the node is
   * ready.
   */
  readonly replaced: string

  /** The build that `rollback` returns to, unless `replaced` exists. */
  readonly previous: string

  /** Where debian/quorate.prerm leaves a copy of the package's Node.js. */
  readonly spareNode: string

  /** The wrapper script that runs the build. */
  readonly cli: string

  readonly unit: string

  /** A helper unit that stops the service when Corosync is stopped. */
  readonly stopUnit: string

  /** The file that admits the service's user to Corosync. */
  readonly access: string

  readonly settings: string
  readonly data: string
}

/** File contents, keyed by path. */
export type Files = Readonly<Record<string, string>>

/** The permissions of the builds and the wrapper script. */
export const executableMode = 0o755

export function locateFiles({ name, group }: InstalledService): ServicePaths {
  const home = `/usr/local/lib/${name}`

  return {
    home,
    build: `${home}/${name}.mjs`,
    replaced: `${home}/${name}.replaced.mjs`,
    previous: `${home}/${name}.previous.mjs`,
    spareNode: `${home}/node`,
    cli: `/usr/local/bin/${name}`,
    unit: `/etc/systemd/system/${name}.service`,
    stopUnit: `/etc/systemd/system/${name}-stop.service`,
    access: locateAccessFile(name),
    settings: locateSettings(name),
    data: `/var/lib/${group}`,
  }
}

/** Generates the files that run a service with the Node.js binary at `nodePath`. */
export function formatFiles(service: InstalledService, nodePath: string): Files {
  const paths = locateFiles(service)

  return {
    [paths.cli]: formatWrapperScript(service, paths, nodePath),
    [paths.access]: formatAccessFile(service),
    [paths.unit]: formatUnit(service, paths),
    [paths.stopUnit]: formatStopUnit(service),
  }
}

function formatWrapperScript({ name }: InstalledService, paths: ServicePaths, nodePath: string): string {
  return `#!/bin/sh
${formatMark(name)}
node=${quote([nodePath])}
[ -e "$node" ] || [ ! -e ${paths.spareNode} ] || node=${paths.spareNode}
build=${paths.build}
# The previous build installs itself, because the current one may crash.
[ "$1" != rollback ] || [ ! -e ${paths.previous} ] || build=${paths.previous}
[ "$1" != rollback ] || [ ! -e ${paths.replaced} ] || build=${paths.replaced}
exec "$node" --max-semi-space-size=16 --no-memory-reducer "$build" "$@"
`
}

function formatAccessFile({ name }: InstalledService): string {
  return `${formatMark(name)}
uidgid {
  uid: ${name}
  gid: ${name}
}
`
}

function formatUnit({ name, group, directPort }: InstalledService, paths: ServicePaths): string {
  return `${formatMark(name)}
# Put settings into ${paths.settings}, and other changes into "systemctl edit ${name}".
[Unit]
Description=The replicated service ${name}
Wants=${name}-stop.service
After=corosync.service time-sync.target
ConditionPathExists=/etc/corosync/authkey
ConditionPathExists=${paths.access}
StartLimitIntervalSec=0
JobRunningTimeoutSec=90s

[Service]
Type=notify
User=${name}
Environment=NODE_ENV=production QUORATE_STORAGE=${paths.data} QUORATE_OPERATOR=${defaultSocket(group)}
Environment=QUORATE_DIRECT_PORT=${directPort}
EnvironmentFile=-${paths.settings}
LoadCredential=environment-file:${paths.settings}
SetCredential=environment-file:#
ExecStart=${paths.cli}
ExecStartPost=+/bin/sh -c '[ ! -e ${paths.replaced} ] || mv ${paths.replaced} ${paths.previous}'
ExecReload=/bin/sh -c 'kill -HUP $MAINPID'
SyslogIdentifier=${name}
StateDirectory=${group}
StateDirectoryMode=0700
RuntimeDirectory=${group}
RuntimeDirectoryMode=0700
RuntimeDirectoryPreserve=restart
Restart=on-failure
RestartSec=1s
KillMode=mixed
TimeoutStopSec=80s
WatchdogSec=10s
LogRateLimitIntervalSec=1s
LogRateLimitBurst=1000000

CapabilityBoundingSet=
LockPersonality=yes
NoNewPrivileges=yes
PrivateDevices=yes
ProtectClock=yes
ProtectControlGroups=yes
ProtectHome=yes
ProtectKernelLogs=yes
ProtectKernelModules=yes
ProtectKernelTunables=yes
ProtectSystem=full
RestrictAddressFamilies=AF_UNIX AF_INET AF_INET6 AF_NETLINK
RestrictNamespaces=yes
RestrictSUIDSGID=yes
SystemCallArchitectures=native
SystemCallFilter=@system-service
UMask=0077

[Install]
WantedBy=corosync.service
`
}

function formatStopUnit({ name }: InstalledService): string {
  return `${formatMark(name)}
[Unit]
Description=Stop of ${name} before Corosync stops
PartOf=corosync.service
After=corosync.service

[Service]
Type=oneshot
RemainAfterExit=yes
ExecStop=/bin/sh -c 'if systemctl list-jobs --no-legend corosync.service | grep -qw stop; then systemctl stop --no-block ${name}.service; fi'
`
}
