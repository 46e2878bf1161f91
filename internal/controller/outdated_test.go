package controller

import (
	"testing"

	"gregor/internal/metadata"
	"gregor/internal/protocol/ident"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestOnlyGregorNodesThatAnnounceNoTrashAreRefused(t *testing.T) {
	for name, node := range map[string]struct {
		from    Caller
		feature string
		want    int16
	}{
		"Apache Kafka": {Caller{}, "other", 0},
		"0.3.0":        {Caller{Gregor: true}, "other", kerr.UnsupportedVersion.Code},
		"0.4.0":        {Caller{Gregor: true}, metadata.TrashFeature, 0},
	} {
		c := newBenchCluster(t, 0)
		broker := &kmsg.BrokerRegistrationRequest{
			Version: 4, BrokerID: 9, ClusterID: "C", IncarnationID: ident.NewUUID(), LogDirs: [][16]byte{ident.NewUUID()},
			Features: []kmsg.BrokerRegistrationRequestFeature{{Name: node.feature, MaxSupportedVersion: 1}},
		}
		for name, r := range SupportedFeatures() {
			broker.Features = append(broker.Features,
				kmsg.BrokerRegistrationRequestFeature{Name: name, MinSupportedVersion: r.Min, MaxSupportedVersion: r.Max})
		}
		registration := c.m.request(c.e, node.from, broker).reply.(*kmsg.BrokerRegistrationResponse)

		c.ask(broker) // An earlier controller has accepted the broker.
		beat := &kmsg.BrokerHeartbeatRequest{Version: 1, BrokerID: 9, BrokerEpoch: c.m.hard.image.Broker(9).Epoch}
		heartbeat := c.m.request(c.e, node.from, beat).reply.(*kmsg.BrokerHeartbeatResponse)

		controller := c.m.request(c.e, node.from, &kmsg.ControllerRegistrationRequest{
			ControllerID: 8, Features: []kmsg.ControllerRegistrationRequestFeature{{Name: node.feature, MaxSupportedVersion: 1}},
		}).reply.(*kmsg.ControllerRegistrationResponse)

		got := [3]int16{registration.ErrorCode, heartbeat.ErrorCode, controller.ErrorCode}
		if want := [3]int16{node.want, node.want, node.want}; got != want {
			t.Errorf("%s: its registration, heartbeat and registration as a controller get the codes %v, want %v", name, got, want)
		}
	}
}
