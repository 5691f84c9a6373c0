// The files that `install` writes on a host. The units follow those in debian/, which explain their settings.

import { quote } from '../../command-line/index.ts'
import { defaultSocket } from '../../command-line/nodes.ts'
import { formatMark } from '../../host/services.ts'
import { locateSettings } from '../../host/settings.ts'

export interface InstalledService {
  /** Name of the CLI, the units and the user. */
  readonly name: string
  /** Also names the data directory and the folder of the operator's socket. */
  readonly group: string
  readonly directPort: number
}

type FileName =
  | 'home'
  | 'build'
  | 'previous'
  | 'replaced'
  | 'spareNode'
  | 'cli'
  | 'unit'
  | 'stopUnit'
  | 'access'
  | 'settings'
  | 'data'

export const locateFiles = ({ name, group }: InstalledService): Readonly<Record<FileName, string>> => ({
  home: `/usr/local/lib/${name}`,
  build: `/usr/local/lib/${name}/${name}.mjs`,
  /**
   * The build to which a failed installation returns. Once the node is ready, the unit renames it to
   * `previous`.
   */
  replaced: `/usr/local/lib/${name}/${name}.replaced.mjs`,
  /** The build to which `rollback` returns, unless `replaced` exists. */
  previous: `/usr/local/lib/${name}/${name}.previous.mjs`,
  /** debian/quorate.prerm leaves a copy of the package's Node.js here. */
  spareNode: `/usr/local/lib/${name}/node`,
  cli: `/usr/local/bin/${name}`,
  unit: `/etc/systemd/system/${name}.service`,
  stopUnit: `/etc/systemd/system/${name}-stop.service`,
  access: `/etc/corosync/uidgid.d/${name}`,
  settings: locateSettings(name),
  data: `/var/lib/${group}`,
})

/** Contents by path. */
export type Files = Readonly<Record<string, string>>

/** @param node path of Node.js */
export function formatFiles(service: InstalledService, node: string): Files {
  const { name, group, directPort } = service
  const paths = locateFiles(service)
  const mark = formatMark(name)
  return {
    [paths.cli]: `#!/bin/sh
${mark}
node=${quote([node])}
[ -e "$node" ] || [ ! -e ${paths.spareNode} ] || node=${paths.spareNode}
build=${paths.build}
# The previous build installs itself, because the current one may crash.
[ "$1" != rollback ] || [ ! -e ${paths.previous} ] || build=${paths.previous}
[ "$1" != rollback ] || [ ! -e ${paths.replaced} ] || build=${paths.replaced}
exec "$node" --max-semi-space-size=16 --no-memory-reducer "$build" "$@"
`,
    [paths.access]: `${mark}
uidgid {
  uid: ${name}
  gid: ${name}
}
`,
    [paths.unit]: `${mark}
# Put settings into ${paths.settings}, and other changes into "systemctl edit ${name}".
[Unit]
Description=The replicated service ${name}
Wants=${name}-stop.service
After=corosync.service time-sync.target
ConditionPathExists=/etc/corosync/authkey
StartLimitIntervalSec=0
JobRunningTimeoutSec=90s

[Service]
Type=notify
User=${name}
Environment=NODE_ENV=production QUORATE_STORAGE=${paths.data} QUORATE_OPERATOR=${defaultSocket(group)}
Environment=QUORATE_DIRECT_PORT=${directPort}
EnvironmentFile=-${paths.settings}
ExecStart=${paths.cli}
ExecStartPost=+/bin/sh -c '[ ! -e ${paths.replaced} ] || mv ${paths.replaced} ${paths.previous}'
ExecReload=/bin/kill -HUP $MAINPID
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
LogRateLimitIntervalSec=0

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
`,
    [paths.stopUnit]: `${mark}
[Unit]
Description=Stop of ${name} before Corosync stops
PartOf=corosync.service
After=corosync.service

[Service]
Type=oneshot
RemainAfterExit=yes
ExecStop=/bin/sh -c 'if systemctl list-jobs --no-legend corosync.service | grep -qw stop; then systemctl stop --no-block ${name}.service; fi'
`,
  }
}
