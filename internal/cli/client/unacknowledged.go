package client

import (
	"net"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kgo"
)

// leaderFinder makes a producer with acks=0 follow a partition to its new leader.
//
// Such a producer gets no errors. Instead, a broker that refuses its records closes the connection,
// and Kafka's producer then reads the metadata again. By itself, our client library would reconnect
// to the same broker, and lose all records until metadata.max.age.ms has passed.
type leaderFinder struct {
	client atomic.Pointer[kgo.Client]
}

// OnNewClient implements kgo.HookNewClient.
func (f *leaderFinder) OnNewClient(cl *kgo.Client) { f.client.Store(cl) }

// OnBrokerDisconnect implements kgo.HookBrokerDisconnect.
func (f *leaderFinder) OnBrokerDisconnect(kgo.BrokerMetadata, net.Conn) {
	if cl := f.client.Load(); cl != nil {
		cl.ForceMetadataRefresh()
	}
}
