/** The port on which a node serves clients, unless `--port` overrides it. */
export const defaultPort = 8090

/** Corosync's default UDP port. */
export const corosyncPort = 5405
