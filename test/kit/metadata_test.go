package kit

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestMain(m *testing.M) { Main(m) }

func TestEveryBrokerHasAChangeWhenTheClientReturns(t *testing.T) {
	t.Parallel()
	cluster := StartCluster(t, ClusterOptions{})
	var conns []*Conn
	for _, addr := range cluster.Addrs() {
		conns = append(conns, Dial(t, addr))
	}
	for i := range 30 {
		topic := fmt.Sprint("topic-", i)
		CreateTopic(t, cluster.Nodes[i%3].Addr, topic, 1)
		for id, conn := range conns {
			resp := conn.Ask(4, &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: &topic}}}).(*kmsg.MetadataResponse)
			if code := resp.Topics[0].ErrorCode; code != 0 {
				t.Fatalf("broker %d answers %v for %s, want the topic", id+1, kerr.ErrorForCode(code), topic)
			}
		}
	}
}

func TestEveryBrokerKnowsTheOthersAfterAStart(t *testing.T) {
	t.Parallel()
	cluster := StartCluster(t, ClusterOptions{})
	for _, restarted := range append(cluster.Nodes, nil) {
		for id, addr := range cluster.Addrs() {
			resp := Dial(t, addr).Ask(4, &kmsg.MetadataRequest{}).(*kmsg.MetadataResponse)
			if len(resp.Brokers) != 3 {
				t.Fatalf("broker %d lists %d brokers, want 3", id+1, len(resp.Brokers))
			}
		}
		if restarted != nil {
			Must(t, restarted.Stop())
			restarted.Restart(t)
		}
	}
}
