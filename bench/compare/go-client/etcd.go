// The workloads on etcd's API, through etcd's own client.

package main

import (
	"context"
	"fmt"
	"log"
	"math/rand"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"

	"go.etcd.io/etcd/clientv3"
	"go.etcd.io/etcd/clientv3/concurrency"
	pb "go.etcd.io/etcd/etcdserver/etcdserverpb"
	"go.etcd.io/etcd/mvcc/mvccpb"
)

// As in support/clients/loads.ts.
const loadedKey, rangePrefix, rangeKeys, spreadKeys = "key", "small000", 1000, 20000

var loadedValue = strings.Repeat("x", 100)

const watchers = 1000

var ctx = context.Background()

func connect(endpoint string) *clientv3.Client {
	config := clientv3.Config{Endpoints: []string{endpoint}}
	if token := os.Getenv("QUORATE_TOKEN"); token != "" {
		config.Username, config.Password = "bench", token
	}
	return must(clientv3.New(config))
}

func etcdCommands(endpoints []string) commands {
	var nodes []*clientv3.Client
	for _, endpoint := range endpoints {
		nodes = append(nodes, connect(endpoint))
	}
	// Each command looks for the leader again, because an election must not put etcd at a disadvantage.
	afterLeader := func(offset int) *clientv3.Client {
		for {
			for place, node := range nodes {
				status := must(pb.NewMaintenanceClient(node.ActiveConnection()).Status(ctx, &pb.StatusRequest{}))
				if status.Leader == status.Header.MemberId {
					return nodes[(place+offset)%len(nodes)]
				}
			}
		}
	}
	at := func(offset int, call func(*clientv3.Client)) func(load) any {
		return func(l load) any {
			client := afterLeader(offset)
			return l.measure(func(int) { call(client) })
		}
	}
	read := func(client *clientv3.Client) { readKeys(client, 1, loadedKey) }
	return commands{
		"write":          at(0, func(c *clientv3.Client) { must(c.Put(ctx, loadedKey, loadedValue)) }),
		"writeKeys":      at(0, func(c *clientv3.Client) { must(c.Put(ctx, randomKey(), loadedValue)) }),
		"read":           at(0, read),
		"readFollower":   at(1, read),
		"range":          at(0, func(c *clientv3.Client) { readKeys(c, rangeKeys, rangePrefix, clientv3.WithPrefix()) }),
		"handOvers":      func(l load) any { return cycleLocks(l, afterLeader(0), 1, false) },
		"tunedHandOvers": func(l load) any { return cycleLocks(l, afterLeader(0), 1, true) },
		"lockCycles":     func(l load) any { return cycleLocks(l, afterLeader(0), l.callers, false) },
		"watch":          func(l load) any { return fanOut(l, afterLeader(0), endpoints) },
		"counter":        at(0, func(c *clientv3.Client) { increment(etcdBank{c}) }),
		"transfer":       at(0, func(c *clientv3.Client) { transfer(etcdBank{c}) }),
		"transferApart": func(l load) any {
			endpoint, banks := afterLeader(0).Endpoints()[0], make([]etcdBank, l.callers)
			for caller := range banks {
				banks[caller] = etcdBank{connect(endpoint)}
				defer banks[caller].Close()
				banks[caller].balance(0) // Opens the connection.
			}
			return l.measure(func(caller int) { transfer(banks[caller]) })
		},
		"countWrong": func(load) any { return countWrong(etcdBank{afterLeader(0)}) },
	}
}

func randomKey() string { return fmt.Sprintf("small%06d", rand.Intn(spreadKeys)) }

func readKeys(client *clientv3.Client, count int, key string, options ...clientv3.OpOption) {
	if found := len(must(client.Get(ctx, key, options...)).Kvs); found != count {
		log.Panicf("A read of %s returned %d keys instead of %d", key, found, count)
	}
}

// Each caller has a session, and acquires and releases one of the locks.
func cycleLocks(l load, leader *clientv3.Client, locks int, tuned bool) measured {
	client := connect(leader.Endpoints()[0])
	defer client.Close()
	if tuned {
		client.Watcher = promptWatcher{client.Watcher, client.KV}
	}
	sessions := make([]*concurrency.Session, l.callers)
	inParallel(l.callers, func(caller int) { sessions[caller] = must(concurrency.NewSession(client)) })
	defer inParallel(l.callers, func(caller int) { check(sessions[caller].Close()) })
	return l.measure(func(caller int) {
		mutex := concurrency.NewMutex(sessions[caller], fmt.Sprint("lock", caller%locks))
		check(mutex.Lock(ctx))
		check(mutex.Unlock(ctx))
	})
}

// Mutex watches its predecessor from a past revision, and etcd serves such watches only every 100 ms. This watcher
// starts at the current revision instead, and then checks that the key still exists.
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
	deleted := make(chan clientv3.WatchResponse, 1)
	deleted <- clientv3.WatchResponse{Events: []*clientv3.Event{{Type: mvccpb.DELETE}}}
	return deleted
}

// Measures the time from the start of a put until the last watcher has its event. Each node serves one stream.
func fanOut(l load, writer *clientv3.Client, endpoints []string) measured {
	var streams []*clientv3.Client
	for _, endpoint := range endpoints {
		client := connect(endpoint)
		defer client.Close()
		streams = append(streams, client)
	}
	var waiting sync.WaitGroup
	inParallel(watchers, func(place int) {
		responses := streams[place%len(streams)].Watch(ctx, "watched", clientv3.WithCreatedNotify())
		created := <-responses
		check(created.Err())
		go func() {
			for response := range responses {
				waiting.Add(-len(response.Events))
			}
		}()
	})
	return l.measure(func(int) {
		waiting.Add(watchers)
		must(writer.Put(ctx, "watched", loadedValue))
		waiting.Wait()
	})
}

type etcdBank struct{ *clientv3.Client }

// Long pauses favor etcd's rate, because fewer attempts conflict.
const backoffFirst, backoffMax = 32 * time.Millisecond, 512 * time.Millisecond

func (b etcdBank) increment()            { b.add(map[int]int64{counter: 1}) }
func (b etcdBank) transfer(from, to int) { b.add(map[int]int64{from: -1, to: 1}) }

func (b etcdBank) balance(account int) int64 {
	balance, _ := parseAccount(must(b.Get(ctx, keyOf(account))).Kvs)
	return balance
}

// Changes accounts by compare-and-swap, with a randomized exponential backoff. This is cheaper than concurrency.STM:
// one request reads all accounts, and it needs no quorum, because the comparison detects a stale value.
func (b etcdBank) add(amounts map[int]int64) {
	var order []int
	var reads []clientv3.Op
	for account := range amounts {
		order, reads = append(order, account), append(reads, clientv3.OpGet(keyOf(account), clientv3.WithSerializable()))
	}
	for backoff := backoffFirst; ; {
		var unchanged []clientv3.Cmp
		var writes []clientv3.Op
		for place, response := range must(b.Txn(ctx).Then(reads...).Commit()).Responses {
			key := keyOf(order[place])
			balance, revision := parseAccount(response.GetResponseRange().Kvs)
			unchanged = append(unchanged, clientv3.Compare(clientv3.ModRevision(key), "=", revision))
			writes = append(writes, clientv3.OpPut(key, fmt.Sprint(balance+amounts[order[place]])))
		}
		if must(b.Txn(ctx).If(unchanged...).Then(writes...).Commit()).Succeeded {
			return
		}
		backOff(time.Duration(rand.Int63n(int64(backoff))))
		if backoff < backoffMax {
			backoff *= 2
		}
	}
}

func keyOf(account int) string { return fmt.Sprint("account", account) }

func parseAccount(found []*mvccpb.KeyValue) (balance, revision int64) {
	if len(found) == 0 {
		return 0, 0
	}
	return must(strconv.ParseInt(string(found[0].Value), 10, 64)), found[0].ModRevision
}
