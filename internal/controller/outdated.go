package controller

import (
	"fmt"
	"slices"

	"gregor/internal/metadata"
	"gregor/internal/network/peer"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// outdatedSender returns the id of the node that has sent a registration or a heartbeat, and
// whether it runs gregor 0.1.0 to 0.3.0. Like Apache Kafka, those releases do not announce the
// trash. Unlike Kafka, they name gregor as their software when they connect.
//
// Heartbeats count too, because the broker may have registered with an earlier controller.
func (m *machine) outdatedSender(from Caller, req kmsg.Request) (id int32, isOutdated bool) {
	switch r := req.(type) {
	case *kmsg.BrokerRegistrationRequest:
		isTrash := func(f kmsg.BrokerRegistrationRequestFeature) bool { return f.Name == metadata.TrashFeature }
		return r.BrokerID, from.Gregor && !slices.ContainsFunc(r.Features, isTrash)
	case *kmsg.ControllerRegistrationRequest:
		isTrash := func(f kmsg.ControllerRegistrationRequestFeature) bool { return f.Name == metadata.TrashFeature }
		return r.ControllerID, from.Gregor && !slices.ContainsFunc(r.Features, isTrash)
	case *kmsg.BrokerHeartbeatRequest:
		b := m.hard.image.Broker(r.BrokerID)
		return r.BrokerID, from.Gregor && b != nil && b.Epoch == r.BrokerEpoch && !metadata.HasTrash(b.Features)
	}
	return 0, false
}

// refuseOutdated refuses a request of an outdated node. A broker's registration and heartbeat have
// no field for an error message, so the advice goes into the controller's log.
func (m *machine) refuseOutdated(e env, id int32, req kmsg.Request) decision {
	text := fmt.Sprintf("node %d %v", id, peer.ErrOutdated)
	d := decision{reply: failAll(req, refuse(kerr.UnsupportedVersion, "%s", text))}
	// Only a refused broker registration ends the node. The other requests are repeated for ever.
	if _, ends := req.(*kmsg.BrokerRegistrationRequest); ends || e.nowMs >= m.soft.nextOutdatedWarningMs {
		m.soft.nextOutdatedWarningMs = e.nowMs + outdatedWarningIntervalMs
		d.warnings = []warning{{"refusing an outdated node", []any{"node", id, "error", text}}}
	}
	return d
}

const outdatedWarningIntervalMs = 30_000
