// Runs the workloads on etcd's API, which Quorate also implements, through etcd's official client.

package main

import (
	"context"
	"fmt"
	"log"
	"math/rand"
	"os"
	"strconv"
	"sync"
	"time"

	"go.etcd.io/etcd/clientv3"
	"go.etcd.io/etcd/clientv3/concurrency"
	pb "go.etcd.io/etcd/etcdserver/etcdserverpb"
	"go.etcd.io/etcd/mvcc/mvccpb"
)

// Keep the keys and values in sync with support/clients/loads.ts.
const (
	hotKey      = "key"
	rangePrefix = "small000"
	rangeKeys   = 1000
	spreadKeys  = 20000
)

const smallValue = "RrndKwuojRMjOz/rdD7rJD/NUupiuBuCtQwnZG7Vdi/XXcTd2MDyAMsFAZ1ntZL2/IIcSUeatIZAKS6ss7fEvhQelmFvsTlXaSzH"

const (
	watchedKey = "watched"
	watchers   = 1000
)

var ctx = context.Background()

func connect(endpoint string) *clientv3.Client {
	config := clientv3.Config{Endpoints: []string{endpoint}}
	if token := os.Getenv("QUORATE_TOKEN"); token != "" {
		config.Username, config.Password = "bench", token
	}
	return must(clientv3.New(config))
}

// An etcdCluster has one client for each node. Every command looks up the leader again, so that an election does
// not put etcd at a disadvantage.
type etcdCluster []*clientv3.Client

// leaderIndex polls the nodes until one of them reports that it is the leader.
func (c etcdCluster) leaderIndex() int {
	for {
		for index, node := range c {
			maintenance := pb.NewMaintenanceClient(node.ActiveConnection())
			status := must(maintenance.Status(ctx, &pb.StatusRequest{}))
			if status.Leader == status.Header.MemberId {
				return index
			}
		}
	}
}

func (c etcdCluster) leader() *clientv3.Client {
	return c[c.leaderIndex()]
}

func (c etcdCluster) follower() *clientv3.Client {
	return c[(c.leaderIndex()+1)%len(c)]
}

func (c etcdCluster) leaderEndpoint() string {
	return c.leader().Endpoints()[0]
}

func etcdCommands(endpoints []string) commands {
	var cluster etcdCluster
	for _, endpoint := range endpoints {
		cluster = append(cluster, connect(endpoint))
	}

	return commands{
		"write":        measureAt(cluster.leader, putHotKey),
		"writeKeys":    measureAt(cluster.leader, putRandomKey),
		"read":         measureAt(cluster.leader, readHotKey),
		"readFollower": measureAt(cluster.follower, readHotKey),
		"range":        measureAt(cluster.leader, readRange),
		"watch":        func(l load) any { return measureFanOut(l, cluster.leader(), endpoints) },

		"handOvers":      func(l load) any { return measureLocks(l, connect(cluster.leaderEndpoint()), 1) },
		"tunedHandOvers": func(l load) any { return measureLocks(l, connectTuned(cluster.leaderEndpoint()), 1) },
		"lockCycles":     func(l load) any { return measureLocks(l, connect(cluster.leaderEndpoint()), l.callers) },

		"counter":       measureAt(cluster.leader, func(c *clientv3.Client) { increment(etcdBank{c}) }),
		"transfer":      measureAt(cluster.leader, func(c *clientv3.Client) { transfer(etcdBank{c}) }),
		"transferApart": func(l load) any { return measureSeparateClients(l, cluster.leaderEndpoint()) },
		"countWrong":    func(load) any { return countWrong(etcdBank{cluster.leader()}) },
	}
}

// measureAt returns a command that picks a node, and then measures call on it.
func measureAt(pickNode func() *clientv3.Client, call func(*clientv3.Client)) func(load) any {
	return func(l load) any {
		client := pickNode()
		return l.measure(func(int) { call(client) })
	}
}

func putHotKey(client *clientv3.Client) {
	must(client.Put(ctx, hotKey, smallValue))
}

func putRandomKey(client *clientv3.Client) {
	key := fmt.Sprintf("small%06d", rand.Intn(spreadKeys))
	must(client.Put(ctx, key, smallValue))
}

func readHotKey(client *clientv3.Client) {
	readKeys(client, 1, hotKey)
}

func readRange(client *clientv3.Client) {
	readKeys(client, rangeKeys, rangePrefix, clientv3.WithPrefix())
}

// readKeys panics unless the read returns exactly count keys.
func readKeys(client *clientv3.Client, count int, key string, options ...clientv3.OpOption) {
	if found := len(must(client.Get(ctx, key, options...)).Kvs); found != count {
		log.Panicf("A read of %s returned %d keys instead of %d", key, found, count)
	}
}

// measureLocks gives each caller its own session, in which it repeatedly acquires and releases one of the locks.
// It closes the client when it is done.
func measureLocks(l load, client *clientv3.Client, locks int) callStats {
	defer client.Close()

	sessions := make([]*concurrency.Session, l.callers)
	inParallel(l.callers, func(caller int) { sessions[caller] = must(concurrency.NewSession(client)) })
	defer inParallel(l.callers, func(caller int) { check(sessions[caller].Close()) })

	return l.measure(func(caller int) {
		mutex := concurrency.NewMutex(sessions[caller], fmt.Sprint("lock", caller%locks))
		check(mutex.Lock(ctx))
		check(mutex.Unlock(ctx))
	})
}

// connectTuned returns a client whose mutexes are handed over without delay.
func connectTuned(endpoint string) *clientv3.Client {
	client := connect(endpoint)
	client.Watcher = promptWatcher{client.Watcher, client.KV}
	return client
}

// A promptWatcher speeds up concurrency.Mutex, which watches its predecessor from a past revision. etcd serves such
// watches only every 100 ms, so this watcher starts at the current revision and then checks that the key still exists.
type promptWatcher struct {
	clientv3.Watcher
	kv clientv3.KV
}

func (w promptWatcher) Watch(ctx context.Context, key string, options ...clientv3.OpOption) clientv3.WatchChan {
	changes := w.Watcher.Watch(ctx, key)

	// The predecessor may have released the lock and queued again, with the same key.
	found := must(w.kv.Get(ctx, key, clientv3.WithSerializable())).Kvs
	if len(found) > 0 && found[0].CreateRevision <= clientv3.OpGet(key, options...).Rev() {
		return changes
	}

	// The predecessor is already gone, so report the deletion that the watch may have missed.
	deleted := make(chan clientv3.WatchResponse, 1)
	deleted <- clientv3.WatchResponse{Events: []*clientv3.Event{{Type: mvccpb.DELETE}}}
	return deleted
}

// measureFanOut measures the time from the start of a put until the last watcher has received its event. The
// watchers share one stream per node.
func measureFanOut(l load, writer *clientv3.Client, endpoints []string) callStats {
	var streams []*clientv3.Client
	for _, endpoint := range endpoints {
		client := connect(endpoint)
		defer client.Close()
		streams = append(streams, client)
	}

	var pendingEvents sync.WaitGroup
	inParallel(watchers, func(index int) {
		responses := streams[index%len(streams)].Watch(ctx, watchedKey, clientv3.WithCreatedNotify())
		created := <-responses
		check(created.Err())

		go func() {
			for response := range responses {
				pendingEvents.Add(-len(response.Events))
			}
		}()
	})

	return l.measure(func(int) {
		pendingEvents.Add(watchers)
		must(writer.Put(ctx, watchedKey, smallValue))
		pendingEvents.Wait()
	})
}

// measureSeparateClients measures transfers with a separate client and connection for each caller.
func measureSeparateClients(l load, endpoint string) callStats {
	banks := make([]etcdBank, l.callers)
	for caller := range banks {
		banks[caller] = etcdBank{connect(endpoint)}
		defer banks[caller].Close()

		// Open the connection before the measurement starts.
		banks[caller].balance(0)
	}

	return l.measure(func(caller int) { transfer(banks[caller]) })
}

// An etcdBank is the counterpart of the service in ../bank.ts, with one key per account.
type etcdBank struct{ *clientv3.Client }

// Long pauses favor etcd's throughput, because fewer attempts conflict.
const (
	backoffFirst = 32 * time.Millisecond
	backoffMax   = 512 * time.Millisecond
)

func (b etcdBank) increment()            { b.add(map[int]int64{counterAccount: 1}) }
func (b etcdBank) transfer(from, to int) { b.add(map[int]int64{from: -1, to: 1}) }

func (b etcdBank) balance(account int) int64 {
	balance, _ := parseAccount(must(b.Get(ctx, accountKey(account))).Kvs)
	return balance
}

// add changes balances by compare-and-swap, with randomized exponential backoff. This is cheaper than concurrency.STM:
// one request reads all accounts, and it needs no quorum, because the comparison detects a stale value.
func (b etcdBank) add(amounts map[int]int64) {
	var accounts []int
	var reads []clientv3.Op
	for account := range amounts {
		accounts = append(accounts, account)
		reads = append(reads, clientv3.OpGet(accountKey(account), clientv3.WithSerializable()))
	}

	backoff := backoffFirst
	for {
		current := must(b.Txn(ctx).Then(reads...).Commit())

		var unchanged []clientv3.Cmp
		var writes []clientv3.Op
		for index, response := range current.Responses {
			key := accountKey(accounts[index])
			balance, revision := parseAccount(response.GetResponseRange().Kvs)
			unchanged = append(unchanged, clientv3.Compare(clientv3.ModRevision(key), "=", revision))
			writes = append(writes, clientv3.OpPut(key, fmt.Sprint(balance+amounts[accounts[index]])))
		}

		swap := must(b.Txn(ctx).If(unchanged...).Then(writes...).Commit())
		if swap.Succeeded {
			return
		}

		backOffOrExit(time.Duration(rand.Int63n(int64(backoff))))
		if backoff < backoffMax {
			backoff *= 2
		}
	}
}

func accountKey(account int) string { return fmt.Sprint("account", account) }

// parseAccount returns zeros for an account that does not exist yet.
func parseAccount(found []*mvccpb.KeyValue) (balance, revision int64) {
	if len(found) == 0 {
		return 0, 0
	}
	return must(strconv.ParseInt(string(found[0].Value), 10, 64)), found[0].ModRevision
}
