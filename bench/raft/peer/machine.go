// The state machine, a map of strings. It does the same work as the reducer `put` in compare/bank-machine.ts.

package main

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"io"

	"github.com/hashicorp/raft"
)

// Keep the key and the value in sync with support/clients/loads.ts.
const hotKey = "key"

const smallValue = "RrndKwuojRMjOz/rdD7rJD/NUupiuBuCtQwnZG7Vdi/XXcTd2MDyAMsFAZ1ntZL2/IIcSUeatIZAKS6ss7fEvhQelmFvsTlXaSzH"

// A command consists of the key's length, the key and the value. The library leaves this encoding to the application,
// and JSON would add a cost that is not the library's.
const keyLengthBytes = 4

func encodePut(key, value string) []byte {
	command := make([]byte, 0, keyLengthBytes+len(key)+len(value))
	command = binary.BigEndian.AppendUint32(command, uint32(len(key)))
	command = append(command, key...)
	return append(command, value...)
}

func decodePut(command []byte) (key, value string) {
	keyEnd := keyLengthBytes + binary.BigEndian.Uint32(command)
	return string(command[keyLengthBytes:keyEnd]), string(command[keyEnd:])
}

// A machine needs no lock, because the library never calls its methods concurrently.
type machine struct{ values map[string]string }

func (m *machine) Apply(entry *raft.Log) any {
	key, value := decodePut(entry.Data)
	m.values[key] = value
	return nil
}

func (m *machine) Snapshot() (raft.FSMSnapshot, error) {
	encoded, err := json.Marshal(m.values)
	return snapshot(encoded), err
}

func (m *machine) Restore(source io.ReadCloser) error {
	// Decoding into the old map would keep keys that the snapshot does not have.
	m.values = map[string]string{}
	return json.NewDecoder(source).Decode(&m.values)
}

type snapshot []byte

func (s snapshot) Persist(sink raft.SnapshotSink) error {
	if _, err := sink.Write(s); err != nil {
		return errors.Join(err, sink.Cancel())
	}
	return sink.Close()
}

func (snapshot) Release() {}
