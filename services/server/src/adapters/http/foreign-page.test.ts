// Tests that requests from a foreign web page are recognized by the headers that browsers send.

import { hostname } from 'node:os'
import { test } from 'uvu'
import { is } from 'uvu/assert'
import { findForeignOriginDenial, findForeignPageDenial } from './foreign-page.ts'

type Headers = Readonly<Record<string, string>>

const urls = ['http://10.0.0.1:8080', 'https://node2.example:8443', 'http://127.0.0.1:8081']

const isDenied = (headers: Headers, allowedHosts: readonly string[] = [], method = 'POST'): boolean =>
  findForeignPageDenial({ method, headers, socket: {} }, { hosts: allowedHosts, urls: () => urls }) !== null

test("an unknown host name is denied, but IP addresses and this host's names are allowed", () => {
  for (const host of [
    'evil.example',
    'evil.example:8080',
    'localhost.evil.example',
    '127.0.0.1.evil.example',
  ]) {
    is(isDenied({ host }), true, host)
  }

  for (const host of ['127.0.0.1:8080', '[::1]:8080', 'localhost', 'LOCALHOST:1', hostname()]) {
    is(isDenied({ host }), false, host)
  }
  is(isDenied({ host: 'locks.example:8090' }, ['locks.example']), false)

  // Only HTTP/1.0 allows requests without a Host header, and browsers do not use HTTP/1.0.
  is(isDenied({}), false)
})

test('a cross-origin page is denied, with and without Sec-Fetch-Site', () => {
  const host = '10.0.0.1:8080'

  for (const [headers, shouldDeny] of [
    [{ 'sec-fetch-site': 'cross-site' }, true],
    // For browsers, another port on the same host is the same site, but another origin.
    [{ 'sec-fetch-site': 'same-site', origin: 'http://10.0.0.1:3000' }, true],
    [{ origin: 'http://10.0.0.1:3000' }, true],
    [{ origin: 'https://evil.example' }, true],
    [{ origin: 'null' }, true],
    [{ origin: `http://${host}` }, false],
    // A proxy can replace the Host header, but it passes on the origin of the page.
    [{ 'sec-fetch-site': 'same-origin', origin: 'https://proxy.example' }, false],
    [{ 'sec-fetch-site': 'none' }, false],
    [{}, false],
  ] as const) {
    is(isDenied({ host, ...headers }), shouldDeny, JSON.stringify(headers))
  }

  is(isDenied({ host, origin: 'http://proxy.example' }, ['proxy.example']), false)
})

test('a request may come from the page of any node, and may use the host name of any node', () => {
  const host = '10.0.0.3:8080'

  for (const [origin, shouldDeny] of [
    ['http://10.0.0.1:8080', false],
    ['https://node2.example:8443', false],
    ['http://localhost:8081', false],
    ['http://node2.example:8443', true],
    ['https://node2.example', true],
    ['http://10.0.0.1:8081', true],
  ] as const) {
    for (const site of [{}, { 'sec-fetch-site': 'cross-site' }]) {
      is(isDenied({ host, origin, ...site }), shouldDeny, origin)
    }
  }

  is(isDenied({ host: 'node2.example:8443' }), false)
})

test('a page served without TLS cannot use the client certificate of a TLS connection', () => {
  const names = { hosts: ['app.example'], urls: () => urls }

  for (const [host, origin, deniesHandshake, deniesCertificate] of [
    ['10.0.0.3:8443', 'https://10.0.0.3:8443', false, false],
    ['10.0.0.3:8443', 'http://10.0.0.3:8443', true, true],
    ['10.0.0.3', 'http://10.0.0.3', true, true],
    ['10.0.0.3:443', 'https://10.0.0.3', false, false],
    // These pages may use a token but no certificate, because anybody on the network can forge them.
    ['app.example', 'http://app.example', false, true],
    ['10.0.0.3:8443', 'http://10.0.0.1:8080', false, true],
    ['10.0.0.3:8443', 'http://localhost:8081', false, false],
  ] as const) {
    const request = { method: 'GET', headers: { host, origin }, socket: { encrypted: true } }
    is(findForeignOriginDenial(request, names) !== null, deniesHandshake, origin)
    is(findForeignPageDenial(request, names) !== null, deniesCertificate, origin)
  }
})

test('a foreign page may link to the service, but not send a form', () => {
  const headers = { host: 'localhost', 'sec-fetch-site': 'cross-site', 'sec-fetch-mode': 'navigate' }
  is(isDenied(headers, [], 'GET'), false)
  is(isDenied(headers, [], 'POST'), true)
})

test.run()
