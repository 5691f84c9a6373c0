// A module to preload, which kills its process with SIGKILL just before a chosen change to a directory.
// $KILL_IN names the directory, and $KILL_AT_STEP the number of the change, starting at 1.

import fs from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'

const directory = `${process.env['KILL_IN']}`
let stepsLeft = Number(process.env['KILL_AT_STEP'])
let hasEnteredDirectory = false

const changing = /^(mkdir|open|rename|rm|unlink|link|write|append|f?truncate|f?(data)?sync)/

/** Calls on a descriptor or a handle name no path, so they count once the directory has been used. */
function countStep(target: unknown): void {
  const isInDirectory = typeof target === 'string' && target.startsWith(directory)
  hasEnteredDirectory ||= isInDirectory

  const isStep = isInDirectory || (hasEnteredDirectory && typeof target === 'number')
  if (isStep && --stepsLeft === 0) process.kill(process.pid, 'SIGKILL')
}

function wrapFunctions(owner: object, getTarget: (self: { fd?: number }, args: unknown[]) => unknown): void {
  for (const name of Object.getOwnPropertyNames(owner).filter((key) => changing.test(key))) {
    const wrapped = new Proxy(Reflect.get(owner, name), {
      apply(original, self, args) {
        const isReadOnly = name.startsWith('open') && (name.startsWith('opendir') || (args[1] ?? 'r') === 'r')
        if (!isReadOnly) countStep(getTarget(self, args))
        return Reflect.apply(original, self, args)
      },
    })
    Reflect.set(owner, name, wrapped)
  }
}

const handle = await fs.promises.open(process.execPath)
await handle.close()

wrapFunctions(Object.getPrototypeOf(handle), (self) => self.fd)
for (const owner of [fs, fs.promises]) wrapFunctions(owner, (_, args) => args[0])
syncBuiltinESMExports()
