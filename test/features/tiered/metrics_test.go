package tiered

import (
	"fmt"
	"io"
	"net/http"
	"testing"

	"gregor/test/kit"
)

// awaitMetrics waits until a broker exports the expected metrics for the topic. The map gives a
// regular expression for each metric's value.
func (p *topic) awaitMetrics(broker int32, values map[string]string) {
	p.t.Helper()
	url := kit.AwaitMatch(p.t, p.c.broker(broker).Log, `(?s).*serving HTTP url=(\S+)`)[1]
	scrape := func() string {
		resp, err := http.Get(url + "/metrics")
		kit.Must(p.t, err)
		defer resp.Body.Close()
		body, err := io.ReadAll(resp.Body)
		kit.Must(p.t, err)
		return string(body)
	}
	for name, value := range values {
		kit.AwaitMatch(p.t, scrape, fmt.Sprintf(`(?m)^kafka_server_brokertopicmetrics_%s\{topic=%q\} %s$`, name, p.name, value))
	}
}

// metrics checks that uploads, remote reads, the rebuilding of a new follower's state, and remote
// deletions are each counted on the broker that performs them.
func metrics(t *testing.T, c *cluster) {
	const positive = `[1-9]\d*`
	p := c.newTopic(t, "counted", onlyFirst)
	p.offload()
	p.wantRecordsFrom(0)
	p.awaitMetrics(1, map[string]string{
		"remotecopyrequests_total": "4",
		"remotecopybytes_total":    positive,
		"remotecopylagsegments":    "0",
		"remotelogsizebytes":       positive,
		"remotelogmetadatacount":   "4",
		"remotefetchbytes_total":   positive,
	})
	p.reassign(firstTwo...)
	p.awaitMetrics(2, map[string]string{"buildremotelogauxstaterequests_total": positive})
	kit.Must(t, p.alter(fmt.Sprint("retention.bytes=", 2*segmentBytes)))
	p.awaitMetrics(1, map[string]string{"remotedeleterequests_total": "2", "remotelogmetadatacount": "2"})
}
