// A simulation without steps. With seed 0, the worker process is killed. With seed 1, it exits.

export default ({ seed }: { readonly seed: number }) => {
  if (seed === 1) process.exit(3)
  if (seed === 0) process.kill(process.pid, 'SIGKILL')
  return { steps: 0, events: {} }
}
