package broker

import (
	"strings"

	"gregor/internal/broker/response"
	"gregor/internal/network/peer"
	"gregor/internal/network/server"
	"gregor/internal/protocol/wire"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// recognizeNodes returns the function for [server.Options.IsFromNode]. The header of a request
// proves nothing. So the sender must also use a listener for nodes, and have the permission
// ClusterAction, with which it could act as a broker anyway.
func (n *node) recognizeNodes() func(*server.Conn, wire.RequestHeader) bool {
	listeners, err := n.config.Load().Listeners()
	if err != nil { // invalid listeners are refused when the settings are parsed
		return nil
	}
	return func(c *server.Conn, h wire.RequestHeader) bool {
		isForNodes := !n.isBroker || c.Listener() == listeners.InterBroker || c.Listener() == listeners.ControlPlane
		return isForNodes && n.looksLikeNode(h) && n.callerAt(c.Principal(), c.ClientHost(), h.Key).SeesCluster(toAct)
	}
}

// looksLikeNode reports whether a node sends such a request for its own work, or on its way there.
func (n *node) looksLikeNode(h wire.RequestHeader) bool {
	switch kmsg.Key(h.Key) {
	case kmsg.ApiVersions, kmsg.SASLHandshake, kmsg.SASLAuthenticate:
		return true
	case kmsg.Fetch, kmsg.ListOffsets, kmsg.OffsetForLeaderEpoch:
		return !n.isBroker || strings.HasPrefix(h.ClientID, peer.BrokerClientPrefix)
	case kmsg.AddPartitionsToTxn:
		return h.Version > response.LastProducerVersion
	case kmsg.Envelope: // it carries a client's request
		return false
	}
	api := n.table.Find(h.Key)
	return api != nil && api.Internode
}
