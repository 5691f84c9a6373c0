"""Uses keys, watches, leases and locks through one of Debian's clients. See python.all.test.ts."""

import sys
import time

library, port, ca, token = sys.argv[1:]


def wait_until(holds):
    while not holds():
        time.sleep(0.05)


def try_etcd3():
    import etcd3

    client = etcd3.client("127.0.0.1", port, ca_cert=ca, user="app", password=token)
    events, cancel = client.watch_prefix("app/")
    client.put("app/a", "1")
    assert client.replace("app/a", "1", "2") and not client.replace("app/a", "1", "3")
    assert [value for value, _ in client.get_prefix("app/")] == [b"2"]
    assert client.delete("app/a") and client.get("app/a") == (None, None)
    assert [next(events).value for _ in range(3)] == [b"1", b"2", b""]
    cancel()

    lease = client.lease(600)
    client.put("app/leased", "x", lease=lease)
    assert lease.refresh()[0].TTL == 600 and list(lease.keys) == [b"app/leased"]
    lease.revoke()
    assert client.get("app/leased") == (None, None)
    client.put("app/expiring", "x", lease=client.lease(2))
    wait_until(lambda: client.get("app/expiring") == (None, None))

    first, second = client.lock("a", ttl=600), client.lock("a", ttl=600)
    assert first.acquire() and first.is_acquired() and not second.acquire(timeout=0)
    assert first.release() and second.acquire() and not first.is_acquired()


def try_etcd3gw():
    import etcd3gw

    client = etcd3gw.client("127.0.0.1", port, ca_cert=ca, protocol="https")
    # Otherwise, REQUESTS_CA_BUNDLE would replace the CA.
    client.session.trust_env = False
    client.session.headers["Authorization"] = token
    client.put("app/a", "1")
    revision = client.get("app/a", metadata=True)[0][1]["mod_revision"]
    events, cancel = client.watch_prefix("app/", start_revision=revision)
    assert client.replace("app/a", "1", "2") and not client.create("app/a", "3")
    assert [value for value, _ in client.get_prefix("app/")] == [b"2"]
    assert client.delete("app/a") and client.get("app/a") == []
    assert [next(events)["kv"].get("value") for _ in range(3)] == [b"1", b"2", None]
    cancel()

    lease = client.lease(600)
    client.put("app/leased", "x", lease=lease)
    assert lease.refresh() == 600 and lease.keys() == [b"app/leased"]
    lease.revoke()
    assert client.get("app/leased") == []
    client.put("app/expiring", "x", lease=client.lease(2))
    wait_until(lambda: client.get("app/expiring") == [])

    first, second = client.lock("b", ttl=600), client.lock("b", ttl=600)
    assert first.acquire() and first.is_acquired() and not second.acquire()
    assert first.release() and second.acquire() and not first.is_acquired()


{"etcd3": try_etcd3, "etcd3gw": try_etcd3gw}[library]()
print("done")
