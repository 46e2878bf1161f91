package balance

import (
	"fmt"
	"maps"
	"testing"

	"gregor/internal/protocol/request"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Mirrors and backups ask any broker, and give their copy the retention that it describes.
func TestEachBrokerDescribesTheRetentionThatIsInForce(t *testing.T) {
	t.Parallel()
	c := startCluster(t, kit.ClusterOptions{Nodes: 1, Extra: []string{"log.retention.hours=-1", "log.retention.bytes=5000000"}})
	c.createTopic(t, "history", 1, 1, 1)
	c.addBroker(t, "log.retention.hours=168", "log.retention.bytes=9000000")
	want := map[string]string{"retention.ms": "-1", "retention.bytes": "9000000", "delete.retention.ms": "86400000"}
	for broker := 1; broker <= 2; broker++ {
		kit.Eventually(t, func() error {
			req := request.NewDescribeConfigs(kmsg.ConfigResourceTypeTopic, []string{"history"})
			resp, err := req.RequestWith(kit.Context(t), c.kafka.Broker(broker))
			if err != nil {
				return err
			}
			got := map[string]string{}
			for _, setting := range resp.Resources[0].Configs {
				if want[setting.Name] != "" {
					got[setting.Name] = *setting.Value
				}
			}
			if !maps.Equal(got, want) {
				return fmt.Errorf("broker %d describes %v, want %v", broker, got, want)
			}
			return nil
		})
	}
}
