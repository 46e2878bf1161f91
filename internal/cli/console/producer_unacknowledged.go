package console

import (
	"net"
	"sync/atomic"
	"time"

	"gregor/internal/base/wake"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

// deletionWatch notices that the topic of a producer with acks=0 was deleted. Such a producer gets
// no errors. Instead, a broker that refuses its records closes the connection, so the watch then
// looks the topic up. It also looks once a second, because the client library notices the end of an
// old connection only after some more records. Each client needs a watch of its own.
type deletionWatch struct {
	disconnected chan struct{}
	deleted      atomic.Bool
}

func newDeletionWatch() *deletionWatch {
	return &deletionWatch{disconnected: make(chan struct{}, 1)}
}

// OnBrokerDisconnect implements kgo.HookBrokerDisconnect.
func (w *deletionWatch) OnBrokerDisconnect(kgo.BrokerMetadata, net.Conn) { wake.Up(w.disconnected) }

// run returns when the topic with this id is gone, or when the client is closed. It runs beside the
// producer, so that a slow or stopped broker does not hold up the input.
func (w *deletionWatch) run(cl *kgo.Client, topic string, id [16]byte) {
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	for {
		select {
		case <-cl.Context().Done():
			return
		case <-w.disconnected:
		case <-tick.C:
		}
		resp, err := request.Metadata(cl.Context(), cl, topic)
		if err != nil || len(resp.Topics) == 0 {
			continue
		}
		found := resp.Topics[0]
		if found.ErrorCode == kerr.UnknownTopicOrPartition.Code || found.ErrorCode == 0 && found.TopicID != id {
			w.deleted.Store(true)
			return
		}
	}
}
