package controller

import (
	"gregor/internal/metadata"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// registerController handles ControllerRegistration (KIP-919): a controller reports its listeners
// and features. It has no session and no epoch; the last registration wins.
func (m *machine) registerController(req *kmsg.ControllerRegistrationRequest) decision {
	r := metadata.NewRegisterControllerRecord()
	r.ControllerID, r.IncarnationID, r.ZKMigrationReady = req.ControllerID, req.IncarnationID, req.ZkMigrationReady
	for _, l := range req.Listeners {
		r.EndPoints = append(r.EndPoints, metadata.RecordEndpoint{
			Name: l.Name, Host: l.Host, Port: l.Port, SecurityProtocol: l.SecurityProtocol,
		})
	}
	for _, f := range req.Features {
		r.Features = append(r.Features, metadata.RecordFeature{
			Name:                f.Name,
			MinSupportedVersion: f.MinSupportedVersion,
			MaxSupportedVersion: f.MaxSupportedVersion,
		})
	}
	return decision{records: []metadata.Record{r}, reply: req.ResponseKind()}
}

// unregisterController handles UnregisterController (KIP-1312). A controller that has left the
// cluster must be unregistered, because features cannot be upgraded beyond what a registered
// controller supports.
func (m *machine) unregisterController(e env, req *kmsg.UnregisterControllerRequest) decision {
	var err *apiError
	switch image := m.hard.image; {
	case int(req.ControllerID) == e.config.Int("node.id"):
		err = refuse(kerr.InvalidRequest, "Controller cannot unregister itself while it is active.")
	case !image.HasControllerUnregistration():
		err = refuse(kerr.UnsupportedVersion, "The current MetadataVersion is too old to support controller unregistration.")
	case image.Controller(req.ControllerID) == nil:
		err = refuse(kerr.ControllerIDNotRegistered, "Controller ID %d is not currently registered.", req.ControllerID)
	default:
		return decision{
			records: []metadata.Record{&metadata.UnregisterControllerRecord{ControllerID: req.ControllerID}},
			reply:   req.ResponseKind(),
		}
	}
	return decision{reply: failAll(req, err)}
}
