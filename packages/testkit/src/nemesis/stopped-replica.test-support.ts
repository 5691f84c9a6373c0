// Responds to each request from a `ReplicaProcess` as if the replica in this process had stopped.

process.on('message', ({ number }: { readonly number: number }) =>
  process.send?.({ number, response: { primary: false, ended: 'Its disk is full.' } }),
)
