// Connects the nodes with mutual TLS 1.3, because Quorate's traffic is encrypted and authenticated too.

package main

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"math/big"
	"net"
	"os"
	"time"

	"github.com/hashicorp/raft"
)

const (
	serverName        = "peer"
	pooledConnections = 3
	ioTimeout         = 10 * time.Second
)

func listen(address string) raft.Transport {
	config := createTLSConfig()
	streams := tlsStreams{must(tls.Listen("tcp", address, config)), config}
	return raft.NewNetworkTransport(streams, pooledConnections, ioTimeout, os.Stderr)
}

// tlsStreams implements raft.StreamLayer.
type tlsStreams struct {
	net.Listener
	config *tls.Config
}

func (s tlsStreams) Dial(address raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	dialer := tls.Dialer{NetDialer: &net.Dialer{Timeout: timeout}, Config: s.config}
	return dialer.Dial("tcp", string(address))
}

// createTLSConfig derives the same self-signed certificate on every node, so that no files have to be distributed.
// Its key is no secret, because only the cost of encryption matters here.
func createTLSConfig() *tls.Config {
	key := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1),
		DNSNames:     []string{serverName},
		NotBefore:    time.Unix(0, 0),
		NotAfter:     time.Date(9999, time.January, 1, 0, 0, 0, 0, time.UTC),
	}
	certificate := must(x509.CreateCertificate(rand.Reader, template, template, key.Public(), key))

	trusted := x509.NewCertPool()
	trusted.AddCert(must(x509.ParseCertificate(certificate)))

	return &tls.Config{
		MinVersion:   tls.VersionTLS13,
		Certificates: []tls.Certificate{{Certificate: [][]byte{certificate}, PrivateKey: key}},
		ServerName:   serverName,
		RootCAs:      trusted,
		ClientCAs:    trusted,
		ClientAuth:   tls.RequireAndVerifyClientCert,
	}
}
