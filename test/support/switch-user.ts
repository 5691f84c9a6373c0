// Lets a test that runs as root continue as another user, who may not be able to load the sources.
//
// The Node.js of Debian 13 disables `process.setuid` and its relatives, because io_uring would keep root's
// rights. No test depends on that, so these functions call the C library.

import { Library } from '@quorate/corosync-ffi'

/** The id of the user `nobody`, and of the group `nogroup`. */
export const nobodyId = 65_534

const libc = new Library({
  soname: 'libc.so.6',
  debianPackage: 'libc6',
  prototypes: [
    'int setuid (uint32_t uid)',
    'int seteuid (uint32_t euid)',
    'int setgid (uint32_t gid)',
    'int setgroups (size_t size, const uint32_t *list)',
  ],
})

function call(name: string, ...args: (number | Uint32Array)[]): void {
  if (libc.native(name)(...args) !== 0) throw new Error(`${name}(${args}) has failed. It needs root.`)
}

/** `setEffectiveUser(0)` undoes it. */
export const setEffectiveUser = (uid: number): void => call('seteuid', uid)

export const setGroups = (gids: readonly number[]): void =>
  call('setgroups', gids.length, Uint32Array.from(gids))

/** This cannot be undone. */
export function becomeNobody(): void {
  setGroups([])
  call('setgid', nobodyId)
  call('setuid', nobodyId)
}
