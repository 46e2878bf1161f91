package monitoring

import (
	"fmt"
	"net/http"
	"regexp"
	"testing"

	"gregor/test/kit"
)

func TestUnknownValuesAreLeftOut(t *testing.T) {
	t.Parallel()
	c := kit.StartCluster(t, kit.ClusterOptions{Extra: []string{anyPort}})
	nodes := []node{{c.Node(1), t}, {c.Node(2), t}, {c.Node(3), t}}
	await("/metrics", nodes, `offlinepartitionscount 0$`, `globaltopiccount 0$`)
	nodes[1].Kill()
	nodes[2].Kill()
	nodes[0].shows(`activecontrollercount 0$`)
	unknown := regexp.MustCompile(`(?m)^(kafka_controller_kafkacontroller_(offline|global|preferred|fenced|activebroker)|kafka_brokers ` +
		`|kafka_log_logcleaner_|.*(totaltimems|commit_latency_avg).* 0$|.* NaN$).*`)
	kit.Eventually(t, func() error {
		if lines := unknown.FindAllString(get(http.DefaultClient, nodes[0].url()+"/metrics"), -1); lines != nil {
			return fmt.Errorf("a node without a controller, which has compacted nothing, shows %q", lines)
		}
		return nil
	})
}
