// Entry point for applications that run a replica in a systemd unit with `Type=notify`.

export {
  notifyReplay,
  notifySystemd,
  type SystemdNotifier,
  type WatchedReplica,
} from './notify-systemd.ts'
