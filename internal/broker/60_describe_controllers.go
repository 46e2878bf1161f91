package broker

import (
	"context"
	"strconv"

	"gregor/internal/network/server"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Endpoint types of KIP-919.
const (
	endpointBroker     = 1
	endpointController = 2
)

// DescribeCluster on controller listeners: versions 0-2 (KIP-919). It returns the voters, for
// clients that use bootstrap.controllers.
func (l *ControllerListener) describeControllers(_ context.Context, r *server.Request) {
	req := r.Body.(*kmsg.DescribeClusterRequest)
	if l.describeNodes(r) {
		return
	}
	resp := kmsg.NewPtrDescribeClusterResponse()
	resp.EndpointType = endpointController
	if req.EndpointType != endpointController {
		resp.ErrorCode = kerr.UnsupportedEndpointType.Code
		message := "Unsupported endpoint type " + strconv.Itoa(int(req.EndpointType))
		if req.EndpointType == endpointBroker {
			resp.ErrorCode = kerr.MismatchedEndpointType.Code
			message = "The request was sent to an endpoint of type CONTROLLER, but we wanted an endpoint of type BROKER"
		}
		resp.ErrorMessage = &message
		r.Reply(resp)
		return
	}
	resp.ClusterID, resp.ControllerID = l.clusterID, l.quorum.Status().Leader
	for _, v := range l.quorum.Voters() {
		e, ok := v.Endpoint(r.Conn.Listener())
		if !ok {
			continue
		}
		m := kmsg.NewDescribeClusterResponseBroker()
		m.NodeID, m.Host, m.Port = v.ID, e.Host, int32(e.Port)
		resp.Brokers = append(resp.Brokers, m)
	}
	if req.IncludeClusterAuthorizedOperations {
		resp.ClusterAuthorizedOperations = l.caller(r).ClusterOperations()
	}
	r.Reply(resp)
}
