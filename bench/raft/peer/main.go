// Command peer is the counterpart of compare/embedded.ts on hashicorp/raft. On one node it runs as the driver, which
// leads the cluster and generates the load. On the other nodes it only replicates. ../peer.ts builds it together with
// compare/go-client/load.go.
//
// Usage: peer -address HOST:PORT -voters HOST:PORT,... DATA_DIRECTORY [driver]
package main

import (
	"flag"
	"os"
	"path/filepath"
	"runtime/debug"
	"strings"
	"time"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb"
	bolt "go.etcd.io/bbolt"
)

const (
	// batchEntriesMax is the highest MaxAppendEntries that the library allows. With the default of 64, more calls in
	// flight only make the queue longer.
	batchEntriesMax = 1024

	// recentEntries is well above the number of calls in flight. This many entries are cached in memory, and stay in
	// the log after a snapshot, so that a follower that lags does not need the snapshot.
	recentEntries = 65536

	// electionTimeout is long enough for the driver to remain the leader on a busy host.
	electionTimeout = 5 * time.Second

	retainedSnapshots = 1
)

func main() {
	debug.SetGCPercent(gcPercent)

	address := flag.String("address", "", "this node's address, which is also its ID")
	voters := flag.String("voters", "", "the addresses of all nodes, separated by commas")
	flag.Parse()
	folder, role := flag.Arg(0), flag.Arg(1)

	node := openNode(*address, folder)
	if role != "driver" {
		select {}
	}

	lead(node, strings.Split(*voters, ","))

	// Like replica.submit, this returns when the command is committed and this node has applied it.
	putHotKey := func(int) { check(node.Apply(encodePut(hotKey, smallValue), 0).Error()) }
	serveCommands(commands{"write": func(l load) any { return l.measure(putHotKey) }})
}

func openNode(address, folder string) *raft.Raft {
	config := raft.DefaultConfig()
	config.LocalID = raft.ServerID(address)
	config.LogLevel = "WARN"
	config.MaxAppendEntries = batchEntriesMax
	config.BatchApplyCh = true
	config.HeartbeatTimeout = electionTimeout
	config.ElectionTimeout = electionTimeout
	config.LeaderLeaseTimeout = electionTimeout
	config.TrailingLogs = recentEntries

	// Every commit is synced. Only the list of free pages is not, because bbolt can rebuild it. That list is long
	// after the log was cut, and writing it would slow down every commit.
	check(os.MkdirAll(folder, 0o700))
	store := must(raftboltdb.New(raftboltdb.Options{
		Path:        filepath.Join(folder, "raft.db"),
		BoltOptions: &bolt.Options{NoFreelistSync: true, FreelistType: bolt.FreelistMapType},
	}))
	cachedLog := must(raft.NewLogCache(recentEntries, store))
	snapshots := must(raft.NewFileSnapshotStore(folder, retainedSnapshots, os.Stderr))

	return must(raft.NewRaft(config, &machine{values: map[string]string{}}, cachedLog, store, snapshots, listen(address)))
}

// lead creates the cluster, and waits until this node is its leader. No other node can win the first election,
// because they only learn from this node that they are voters.
func lead(node *raft.Raft, voters []string) {
	var servers []raft.Server
	for _, voter := range voters {
		servers = append(servers, raft.Server{ID: raft.ServerID(voter), Address: raft.ServerAddress(voter)})
	}
	check(node.BootstrapCluster(raft.Configuration{Servers: servers}).Error())

	select {
	case <-node.LeaderCh():
	case <-time.After(12 * electionTimeout):
		panic("The driver was not elected. Check the logs of the other nodes.")
	}
}
