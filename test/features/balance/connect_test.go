package balance

import (
	"net"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/admin/balance/connect"
	"gregor/internal/admin/balance/run"
	"gregor/test/kit"
)

// When the bootstrap broker dies, the client switches to another broker. This is needed when a user
// decommissions the broker that --bootstrap-server names.
func TestAnotherBrokerAnswersWhenTheFirstHasDied(t *testing.T) {
	t.Parallel()
	c := startCluster(t, kit.ClusterOptions{Nodes: 1})
	second := c.addBroker(t)
	silent, err := net.Listen("tcp", "127.0.0.1:0") // it takes connections, and never answers
	kit.Must(t, err)
	defer silent.Close()
	// Only soak runs include the unresponsive address, because it adds 3 seconds.
	seeds := kit.Size([]string{second.Addr}, []string{silent.Addr().String(), second.Addr})
	client := connect.Through(kit.Client(t, second.Addr, kgo.SeedBrokers(seeds...), kgo.RequestTimeoutOverhead(2*kit.Patience)))
	ask := func(broker int32) error {
		_, err := kmsg.NewPtrDescribeClusterRequest().RequestWith(kit.Context(t), client(broker))
		return err
	}
	kit.Must(t, ask(run.AnyBroker))
	second.Kill()
	kit.Must(t, ask(run.AnyBroker))
	kit.Must(t, ask(1))
	err = ask(2)
	if err == nil || !strings.Contains(err.Error(), "broker 2 does not answer") {
		t.Errorf("a request to the dead broker ends with %v, want an error that names it", err)
	}
}
