package controller

import (
	"strings"
	"testing"

	"gregor/internal/metadata"
	"gregor/internal/protocol/ident"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Names that differ only in case are refused once a broker has said that its file system ignores
// case.
func TestTopicsThatDifferInCase(t *testing.T) {
	w := &logsWorld{scenario: newScenario(t, nil), t: t, running: map[int32]bool{}}
	w.scenario.start(t, metadata.NewImage("C"))
	w.scenario.decide(t, decision{records: recordsOf(BootstrapRecords())})
	w.create(1)
	// expect creates the named topics in one request, and checks the result for the last one. If
	// other == "", it must succeed. Otherwise the error must report a collision with that topic.
	expect := func(other string, names ...string) {
		t.Helper()
		req := createRequest(names[0])
		for _, name := range names[1:] {
			req.Topics = append(req.Topics, createRequest(name).Topics...)
		}
		got := w.ask(req).(*kmsg.CreateTopicsResponse).Topics[len(names)-1]
		collides := got.ErrorCode == kerr.InvalidTopicException.Code && strings.Contains(*got.ErrorMessage, ": "+other+". The names differ")
		if other == "" && got.ErrorCode != 0 || other != "" && !collides {
			t.Errorf("%v: got error %d, want a collision with %q", names, got.ErrorCode, other)
		}
	}
	expect("", "Orders", "ORDERS")

	req := kmsg.NewPtrBrokerRegistrationRequest()
	req.Version, req.BrokerID, req.ClusterID, req.LogDirs = 4, 2, "C", [][16]byte{dirID(2)}
	for name, r := range SupportedFeatures() {
		req.Features = append(req.Features, kmsg.BrokerRegistrationRequestFeature{
			Name: name, MinSupportedVersion: r.Min, MaxSupportedVersion: r.Max,
		})
	}
	AnnounceCase(req, true)
	w.ask(req)

	expect("t", "T")
	expect("new", "new", "New")
	expect(ident.MetadataTopic, "__CLUSTER_METADATA")
	expect("", "__consumer_offsets")
	for _, name := range []string{"ORDERS", "Orders"} {
		expect(name, "orders")
		w.ask(&kmsg.DeleteTopicsRequest{Version: 6, Topics: []kmsg.DeleteTopicsRequestTopic{{Topic: &name}}})
	}
	expect("", "orders")
}
