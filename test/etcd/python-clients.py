"""Exercises keys, watches, leases and locks through one of Debian's etcd clients.

Usage: python-clients.py {etcd3,etcd3gw} PORT CA_FILE TOKEN

python.all.test.ts runs this script, which prints "done" if all checks pass.
"""

import sys
import time

POLL_INTERVAL_SECONDS = 0.05
LONG_TTL_SECONDS = 600
SHORT_TTL_SECONDS = 2


def wait_until(condition):
    while not condition():
        time.sleep(POLL_INTERVAL_SECONDS)


def check_etcd3(port, ca_file, token):
    """Checks the client that uses gRPC."""
    import etcd3

    client = etcd3.client("127.0.0.1", port, ca_cert=ca_file, user="app", password=token)

    events, cancel = client.watch_prefix("app/")
    client.put("app/a", "1")
    assert client.replace("app/a", "1", "2")
    assert not client.replace("app/a", "1", "3")
    assert [value for value, _ in client.get_prefix("app/")] == [b"2"]
    assert client.delete("app/a")
    assert client.get("app/a") == (None, None)
    assert [next(events).value for _ in range(3)] == [b"1", b"2", b""]
    cancel()

    lease = client.lease(LONG_TTL_SECONDS)
    client.put("app/leased", "x", lease=lease)
    assert lease.refresh()[0].TTL == LONG_TTL_SECONDS
    assert list(lease.keys) == [b"app/leased"]
    lease.revoke()
    assert client.get("app/leased") == (None, None)

    client.put("app/expiring", "x", lease=client.lease(SHORT_TTL_SECONDS))
    wait_until(lambda: client.get("app/expiring") == (None, None))

    first = client.lock("a", ttl=LONG_TTL_SECONDS)
    second = client.lock("a", ttl=LONG_TTL_SECONDS)
    assert first.acquire()
    assert first.is_acquired()
    assert not second.acquire(timeout=0)

    assert first.release()
    assert second.acquire()
    assert not first.is_acquired()


def check_etcd3gw(port, ca_file, token):
    """Checks the client that uses the JSON gateway."""
    import etcd3gw

    client = etcd3gw.client("127.0.0.1", port, ca_cert=ca_file, protocol="https")
    # Otherwise, REQUESTS_CA_BUNDLE would replace the CA.
    client.session.trust_env = False
    client.session.headers["Authorization"] = token

    client.put("app/a", "1")
    revision = client.get("app/a", metadata=True)[0][1]["mod_revision"]
    events, cancel = client.watch_prefix("app/", start_revision=revision)
    assert client.replace("app/a", "1", "2")
    assert not client.create("app/a", "3")
    assert [value for value, _ in client.get_prefix("app/")] == [b"2"]
    assert client.delete("app/a")
    assert client.get("app/a") == []
    assert [next(events)["kv"].get("value") for _ in range(3)] == [b"1", b"2", None]
    cancel()

    lease = client.lease(LONG_TTL_SECONDS)
    client.put("app/leased", "x", lease=lease)
    assert lease.refresh() == LONG_TTL_SECONDS
    assert lease.keys() == [b"app/leased"]
    lease.revoke()
    assert client.get("app/leased") == []

    client.put("app/expiring", "x", lease=client.lease(SHORT_TTL_SECONDS))
    wait_until(lambda: client.get("app/expiring") == [])

    first = client.lock("b", ttl=LONG_TTL_SECONDS)
    second = client.lock("b", ttl=LONG_TTL_SECONDS)
    assert first.acquire()
    assert first.is_acquired()
    assert not second.acquire()

    assert first.release()
    assert second.acquire()
    assert not first.is_acquired()


def main():
    library, port, ca_file, token = sys.argv[1:]
    checks = {"etcd3": check_etcd3, "etcd3gw": check_etcd3gw}

    checks[library](port, ca_file, token)
    print("done")


if __name__ == "__main__":
    main()
