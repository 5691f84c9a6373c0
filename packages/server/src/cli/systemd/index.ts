export {
  notifyReplay,
  notifySystemd,
  type SystemdNotifier,
  type WatchedReplica,
} from './notify-systemd.ts'
