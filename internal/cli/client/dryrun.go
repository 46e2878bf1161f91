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
	return beforeChanges(dial, func(request string) error { return &DryRunError{Request: request} })
}

// beforeChanges wraps dial so that its connections call permit before each request that could
// change the cluster. If permit fails, the request is not sent.
func beforeChanges(dial dialFunc, permit func(request string) error) dialFunc {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return guardedConn{conn, permit}, nil
	}
}

type guardedConn struct {
	net.Conn
	permit func(request string) error
}

func (c guardedConn) Write(frame []byte) (int, error) {
	if request, mayChange := changeIn(frame); mayChange {
		if err := c.permit(request); err != nil {
			return 0, err
		}
	}
	return c.Conn.Write(frame)
}

// changeIn names the request in frame, and reports whether it could change the cluster. The client
// library writes exactly one request per call, so any other framing counts as a change.
func changeIn(frame []byte) (request string, mayChange bool) {
	const unknown = "of an unknown kind"
	if len(frame) < sizeBytes || int(binary.BigEndian.Uint32(frame)) != len(frame)-sizeBytes {
		return unknown, true
	}
	header, body, err := wire.ReadRequestHeader(frame[sizeBytes:])
	if err != nil {
		return unknown, true
	}
	return kmsg.NameForKey(header.Key), !onlyReads(kmsg.Key(header.Key), header.Version, body)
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
