package client

import (
	"context"
	"encoding/binary"
	"fmt"
	"net"

	"gregor/internal/protocol/wire"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// DryRunError means that a tool has tried to change something in a dry run. The request was not
// sent.
type DryRunError struct{ Request string }

func (e *DryRunError) Error() string {
	return fmt.Sprintf("This action has no dry run: its request %s would change the cluster. Nothing was changed.", e.Request)
}

// Complete is a marker method. It tells tool.Explain to add no advice to the error's message.
func (e *DryRunError) Complete() {}

type dialFunc = func(ctx context.Context, network, address string) (net.Conn, error)

// readOnly wraps dial so that its connections reject every request that could change the cluster.
// Every request passes through a connection, so the check also covers code that is unaware of dry
// runs.
func readOnly(dial dialFunc) dialFunc {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return readOnlyConn{conn}, nil
	}
}

type readOnlyConn struct{ net.Conn }

// Write sends frame if it is a read-only request. The client library writes exactly one request per
// call, and Write rejects any other framing.
func (c readOnlyConn) Write(frame []byte) (int, error) {
	if len(frame) < sizeBytes || int(binary.BigEndian.Uint32(frame)) != len(frame)-sizeBytes {
		return 0, &DryRunError{Request: "of an unknown kind"}
	}
	header, body, err := wire.ReadRequestHeader(frame[sizeBytes:])
	if err != nil {
		return 0, &DryRunError{Request: "of an unknown kind"}
	}
	if !onlyReads(kmsg.Key(header.Key), header.Version, body) {
		return 0, &DryRunError{Request: kmsg.NameForKey(header.Key)}
	}
	return c.Conn.Write(frame)
}

// onlyReads reports whether a request leaves the cluster unchanged. It uses an allow-list, so a new
// request type is refused until it is added here.
func onlyReads(key kmsg.Key, version int16, body []byte) bool {
	switch key {
	case kmsg.ApiVersions, kmsg.SASLHandshake, kmsg.SASLAuthenticate, kmsg.FindCoordinator,
		kmsg.Fetch, kmsg.ListOffsets, kmsg.OffsetForLeaderEpoch, kmsg.DescribeTopicPartitions, kmsg.DescribeProducers,
		kmsg.ListGroups, kmsg.DescribeGroups, kmsg.ConsumerGroupDescribe, kmsg.ShareGroupDescribe, kmsg.StreamsGroupDescribe,
		kmsg.OffsetFetch, kmsg.DescribeShareGroupOffsets, kmsg.ListTransactions, kmsg.DescribeTransactions,
		kmsg.DescribeCluster, kmsg.DescribeQuorum, kmsg.DescribeLogDirs, kmsg.ListPartitionReassignments,
		kmsg.DescribeConfigs, kmsg.ListConfigResources, kmsg.DescribeClientQuotas,
		kmsg.DescribeACLs, kmsg.DescribeUserSCRAMCredentials, kmsg.DescribeDelegationToken:
		return true
	case kmsg.Metadata:
		// Before version 4 a broker may create each topic that the request names.
		req := kmsg.MetadataRequest{Version: version}
		return decodes(&req, body) && (len(req.Topics) == 0 || version >= 4 && !req.AllowAutoTopicCreation)
	case kmsg.UpdateFeatures:
		// Allow only ValidateOnly requests. Version 0 has no such field, so it is always refused.
		req := kmsg.UpdateFeaturesRequest{Version: version}
		return decodes(&req, body) && req.ValidateOnly
	}
	return false
}

// message is a request or a response.
type message interface {
	IsFlexible() bool
	ReadFrom([]byte) error
}

// decodes decodes body into m, and reports whether it succeeded. body starts after the client id of
// a request, or after the correlation id of a response.
func decodes(m message, body []byte) bool {
	if m.IsFlexible() {
		var err error
		if body, err = wire.SkipTags(body); err != nil {
			return false
		}
	}
	return m.ReadFrom(body) == nil
}
