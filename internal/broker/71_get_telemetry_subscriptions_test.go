package broker

import (
	"testing"

	"gregor/internal/broker/telemetry"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestTelemetryIsOfferedWhileMetricsAreSubscribed(t *testing.T) {
	tb := startBroker(t, nil)
	expect := func(software string, want int) {
		t.Helper()
		req := apiVersions(3)
		req.ClientSoftwareName = software
		got := 0
		for _, k := range kit.Do[*kmsg.ApiVersionsResponse](tb.dial().Conn, req).ApiKeys {
			if k.ApiKey == 71 || k.ApiKey == 72 {
				got++
			}
		}
		if got != want {
			t.Errorf("%s is offered %d APIs of telemetry, want %d", software, got, want)
		}
	}
	expect("librdkafka", 0)
	expect("apache-kafka-java", 2)
	tb.b.telemetry.Subscribe([]telemetry.Subscription{{}})
	expect("librdkafka", 2)
	tb.b.telemetry.Subscribe(nil)
	expect("librdkafka", 0)
	if tb.b.offersTelemetry("apache-kafka-java", "adminclient-1") {
		t.Error("Apache's tools are offered telemetry without a subscription")
	}
	resp := kit.Do[*kmsg.GetTelemetrySubscriptionsResponse](tb.dial().Conn, kmsg.NewPtrGetTelemetrySubscriptionsRequest())
	if resp.ErrorCode != 0 {
		t.Errorf("a client that remembers the offer gets error %d, want none", resp.ErrorCode)
	}
}
