// Decides whether a token may be sent to a URL. A node with TLS rejects plain HTTP too, but only after the
// token has crossed the network, so the client has to decide before it connects.

/** The URL parser has already normalized other spellings, such as `127.1` and `[0:0:0:0:0:0:0:1]`. */
const loopbackHost = /^(localhost|127(\.\d{1,3}){3}|\[::1\])$/

/** The transports speak plain HTTP for any other protocol. */
const privateProtocols = ['https:', 'unix:']

/** Returns whether requests to a URL may cross the network in clear text. */
export function isExposedUrl({ protocol, hostname }: URL): boolean {
  return !privateProtocols.includes(protocol) && !loopbackHost.test(hostname)
}
