// Lets a test that runs as root continue as another user, who may not be able to load the sources.
//
// A distribution's Node.js may disable `process.setuid` and its relatives, because io_uring would keep root's
// privileges. No test depends on that, so these functions call the C library.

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

function callLibc(name: string, ...args: (number | Uint32Array)[]): void {
  const result = libc.native(name)(...args)
  if (result !== 0) throw new Error(`${name}(${args}) failed. It needs root.`)
}

/** Switches the user temporarily. `setEffectiveUser(0)` switches back to root. */
export const setEffectiveUser = (uid: number): void => callLibc('seteuid', uid)

export const setGroups = (gids: readonly number[]): void =>
  callLibc('setgroups', gids.length, Uint32Array.from(gids))

/** Permanently drops root's privileges. */
export function becomeNobody(): void {
  setGroups([])
  callLibc('setgid', nobodyId)
  callLibc('setuid', nobodyId)
}
