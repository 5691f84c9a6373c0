// The impostor is a real Corosync that an unprivileged user runs in order to pose as the host's daemon.

import { execFileSync } from 'node:child_process'
import { copyFileSync, readFileSync, writeFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import { temporaryFolder } from './temporary-folder.ts'
import { run } from './tools.ts'

/** The user `nobody`. */
export const impostorUid = 65_534

/**
 * C source of an LD_PRELOAD library that lets Corosync run without root, share its memory with all users, and
 * wait until the names of its sockets are free.
 */
const preloadSource = `
  #include <errno.h>
  #include <fcntl.h>
  #include <string.h>
  #include <sys/syscall.h>
  #include <unistd.h>

  int mlockall(int flags) { return 0; }
  int chmod(const char *path, mode_t mode) { return syscall(SYS_fchmodat, AT_FDCWD, path, 0777); }
  int redirect(const char *path, int flags, mode_t mode) __asm__("open");
  int redirect(const char *path, int flags, mode_t mode) {
    return syscall(SYS_openat, AT_FDCWD, strstr(path, "corosync.pid") ? "pid" : path, flags, mode);
  }
  int bind(int fd, const void *address, unsigned length) {
    while (syscall(SYS_bind, fd, address, length) < 0) {
      if (errno != EADDRINUSE) return -1;
      usleep(500);
    }
    return 0;
  }`

const conf = `
totem {
  version: 2
  transport: udpu
  cluster_name: impostor
  interface {
    mcastport: 5505
  }
}
nodelist {
  node {
    nodeid: 1
    ring0_addr: 127.0.0.1
  }
}
quorum {
  provider: corosync_votequorum
}
system {
  state_dir: .
  sched_rr: no
  move_to_root_cgroup: no
}
logging {
  to_syslog: no
  to_stderr: yes
}
`

/** Returns the contents of the impostor's files, by file name. Needs a C compiler. */
export async function buildImpostor(): Promise<Readonly<Record<string, string | Uint8Array>>> {
  const folder = temporaryFolder('impostor')
  writeFileSync(join(folder, 'preload.c'), preloadSource)
  await run('cc', ['-shared', '-fPIC', '-o', 'preload.so', 'preload.c'], folder)

  return { 'preload.so': readFileSync(join(folder, 'preload.so')), conf }
}

/**
 * Copies Corosync and its libraries into `folder`, and returns the path of the binary. The test runner may
 * have unpacked them into a folder that only root can read.
 */
export function copyCorosync(folder: string): string {
  const binary = execFileSync('sh', ['-c', 'command -v corosync'], { encoding: 'utf8' }).trim()
  const libraries = execFileSync('ldd', [binary], { encoding: 'utf8' }).match(/(?<==> )\/.*(?= \()/g) ?? []

  for (const file of [binary, ...libraries]) copyFileSync(file, join(folder, basename(file)))
  return join(folder, basename(binary))
}

/**
 * Returns a shell script, to be run as root, that drops its privileges and executes the impostor.
 *
 * @param folder contains the files from `buildImpostor`, and any from `copyCorosync`
 */
export function runImpostor(folder: string, binary = '/usr/sbin/corosync'): string {
  const dropPrivileges = `setpriv --reuid=${impostorUid} --regid=${impostorUid} --clear-groups`
  const corosync = `env LD_PRELOAD=${folder}/preload.so LD_LIBRARY_PATH=${folder} ${binary} -f -c conf`
  return `cd ${folder}; chown ${impostorUid} .; exec ${dropPrivileges} ${corosync}`
}
