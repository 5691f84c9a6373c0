// Serves the page. To keep the demo self-contained, this server also stands in for the login service and the
// payment provider: it signs a JWT for any name, and accepts every payment.
//
//   SEATS_SECRET=… npx vite examples/seats/page

import { SignJWT } from 'jose'
import { defaultClientConditions, defineConfig, type Plugin } from 'vite'

const devUrls = [8096, 8097, 8098].map((port) => `http://127.0.0.1:${port}`).join(',')

const { SEATS_SECRET: secret, SEATS_URLS: urls = devUrls } = process.env
if (!secret) throw new Error('Set SEATS_SECRET to the same secret as for the service')

const standIns: Plugin = {
  name: 'stand-ins',
  configureServer({ middlewares }) {
    middlewares.use('/charges', (_, response) => response.end())

    middlewares.use('/login', ({ url = '/' }, response, fail) => {
      const user = decodeURIComponent(url.slice(1))
      new SignJWT({ sub: user, aud: 'seats' })
        .setProtectedHeader({ alg: 'HS256' })
        .setExpirationTime('10m')
        .sign(Buffer.from(secret))
        .then((token) => response.end(token), fail)
    })
  },
}

export default defineConfig({
  plugins: [standIns],
  define: { 'import.meta.env.SEATS_URLS': JSON.stringify(urls) },
  server: { host: '127.0.0.1', port: 9000, strictPort: true },
  // Imports the client from its sources, without a build. You do not need this outside this repository.
  resolve: { conditions: ['@quorate/source', ...defaultClientConditions] },
})
