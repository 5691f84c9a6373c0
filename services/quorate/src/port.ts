/** Port of a node, unless `--port` names another. */
export const defaultPort = 8090
