import { test } from 'uvu'
import { equal } from 'uvu/assert'
import { listLinkUrls } from './urls.ts'

test('a URL on one link expands to all links, and other URLs are left as they are', () => {
  const addresses = { 0: '10.0.0.1', 1: 'FD00:0::1', 2: 'Backup', 3: 'fe80::1%eth0' }
  const [first, second, third] = ['https://10.0.0.1:8090', 'https://[fd00::1]:8090', 'https://backup:8090']

  equal(listLinkUrls(first, addresses), [first, second, third])
  equal(listLinkUrls(second, addresses), [second, first, third])
  equal(listLinkUrls('https://proxy.example', addresses), ['https://proxy.example'])
  equal(listLinkUrls(first), [first])
  equal(listLinkUrls(null, addresses), [])
})

test.run()
