package doctor

import (
	"testing"

	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// A broker describes Kafka's default for its socket buffers, but applies only a size that is set.
func TestOnlySocketBuffersThatAreSetCount(t *testing.T) {
	got := readSettings([]request.Config{
		{Name: "socket.send.buffer.bytes", Value: new("102400"), Source: kmsg.ConfigSourceDefaultConfig},
		{Name: "socket.receive.buffer.bytes", Value: new("102400"), Source: kmsg.ConfigSourceStaticBrokerConfig},
	})
	if len(got) != 1 || got["socket.receive.buffer.bytes"] != "102400" {
		t.Errorf("got %v, want only the receive buffer", got)
	}
}
