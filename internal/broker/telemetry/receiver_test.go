package telemetry

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"testing"

	"gregor/internal/protocol/ident"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func subscribed(t *testing.T, r *Receiver, all ...map[string]string) *Receiver {
	var list []Subscription
	for _, props := range all {
		s, err := ParseSubscription(props)
		if err != nil {
			t.Fatal(err)
		}
		list = append(list, s)
	}
	r.Subscribe(list)
	return r
}

func gzipped(size int) []byte {
	var b bytes.Buffer
	w := gzip.NewWriter(&b)
	_, _ = w.Write(make([]byte, size))
	_ = w.Close()
	return b.Bytes()
}

func TestClientSubscribesAndPushes(t *testing.T) {
	r := subscribed(t, &Receiver{},
		map[string]string{"metrics": "b,a", "interval.ms": "1000", "match": "client_id=app.*"},
		map[string]string{"metrics": "a,c"},
		map[string]string{"metrics": "*", "interval.ms": "100", "match": "client_id=app"})
	c := Client{Instance: ident.NewUUID(), ID: "app-1"}
	got := r.Subscriptions(c, 100, 0)
	if fmt.Sprint(got.RequestedMetrics, got.PushIntervalMillis) != "[a b c] 1000" ||
		r.Subscriptions(c, 100, 1).ErrorCode != kerr.ThrottlingQuotaExceeded.Code {
		t.Fatalf("%+v", got)
	}
	push := func(nowMs int64, codec int8, metrics []byte, last bool, want *kerr.Error) {
		t.Helper()
		req := &kmsg.PushTelemetryRequest{SubscriptionID: got.SubscriptionID, CompressionType: codec, Metrics: metrics, Terminating: last}
		if err := r.Receive(c, req, 100, nowMs); err != want {
			t.Errorf("%v, want %v", err, want)
		}
	}
	push(10, 1, gzipped(100), false, nil)
	push(1009, 0, nil, false, kerr.ThrottlingQuotaExceeded)
	push(2000, 1, gzipped(101), false, kerr.TelemetryTooLarge)
	push(3000, 1, []byte("not gzip"), false, kerr.InvalidRecord)
	push(4000, 9, nil, false, kerr.UnsupportedCompressionType)
	if kept := r.Latest(4000); len(kept) != 1 || len(kept[0].Metrics) != 100 || r.Latest(65_000) != nil {
		t.Errorf("kept: %+v", kept)
	}
	subscribed(t, r)
	push(4001, 0, nil, false, kerr.UnknownSubscriptionID)
	got = r.Subscriptions(c, 100, 4002)
	push(4003, 0, nil, true, nil)
	push(4004, 0, nil, true, kerr.InvalidRequest)
}

func TestMemoryIsBounded(t *testing.T) {
	const size = 1 << 20
	r, metrics := subscribed(t, &Receiver{}, map[string]string{"metrics": "*"}), make([]byte, size)
	for range 100 {
		c := Client{Instance: ident.NewUUID()}
		if err := r.Receive(c, &kmsg.PushTelemetryRequest{SubscriptionID: r.Subscriptions(c, size, 0).SubscriptionID, Metrics: metrics},
			size, 0); err != nil {
			t.Fatal(err)
		}
	}
	if n := len(r.Latest(0)); n != maxKeptBytes/size {
		t.Errorf("%d pushes are kept", n)
	}
}
