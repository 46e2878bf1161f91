package peer_test

import (
	"errors"
	"testing"

	"gregor/internal/network/peer"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestOnlyReleasesBefore040AreRefusedAsMembers(t *testing.T) {
	type apis = map[kmsg.Key]int16
	broker := apis{kmsg.DescribeCluster: 2, kmsg.ConsumerGroupHeartbeat: 1}
	for name, c := range map[string]struct {
		apis apis
		tags []uint32
		want error
	}{
		"0.1.0":                   {apis{kmsg.DescribeCluster: 2}, nil, peer.ErrOutdated},
		"0.2.0":                   {broker, []uint32{peer.GregorTag}, peer.ErrOutdated},
		"0.3.0":                   {broker, []uint32{peer.GregorTag, peer.TieringTag}, peer.ErrOutdated},
		"0.4.0":                   {broker, []uint32{peer.GregorTag, peer.TieringTag, peer.ChecksIdentityTag}, nil},
		"a node that is starting": {apis{kmsg.ApiVersions: 4}, nil, nil},
		"Apache Kafka 3.5":        {apis{kmsg.DescribeCluster: 0}, nil, nil},
		"a controller of Kafka 4": {apis{kmsg.DescribeCluster: 2, kmsg.Vote: 2}, nil, nil},
		"a broker of Kafka 4":     {broker, nil, nil},
	} {
		offered := &kmsg.ApiVersionsResponse{Version: 3}
		for key, highest := range c.apis {
			offered.ApiKeys = append(offered.ApiKeys, kmsg.ApiVersionsResponseApiKey{ApiKey: int16(key), MaxVersion: highest})
		}
		for _, tag := range c.tags {
			offered.UnknownTags.Set(tag, nil)
		}
		conn, err := peer.DialMember(t.Context(), scriptedPeer(t, offered))
		if err == nil {
			conn.Close()
		}
		if !errors.Is(err, c.want) {
			t.Errorf("%s: got %v, want %v", name, err, c.want)
		}
	}
}
