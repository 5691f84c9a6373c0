import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { type FileHandle, open } from 'node:fs/promises'

/** Waits for an exclusive file lock (flock(1)). It lasts until the handle is closed or the process exits. */
export async function lockFile(path: string): Promise<FileHandle> {
  const file = await open(path, 'a', 0o600)

  // flock locks its stdin. The lock belongs to the open file, which we share, so it outlives the child.
  const flock = spawn('flock', ['0'], { stdio: [file.fd, 'inherit', 'inherit'] })
  const [code] = await once(flock, 'exit')
  if (code !== 0) throw new Error(`flock exited with ${code}`)

  return file
}
