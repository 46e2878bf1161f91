package peer

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// ChecksIdentityTag is an empty tagged field of an ApiVersions response. It says that the node
// checks the ids in the ApiVersions requests of other nodes, also on a controller's listener.
const ChecksIdentityTag = 26561

// ErrWrongNode means that an address leads to a node with another id, or of another cluster.
var ErrWrongNode = errors.New("another node answers")

// DialNode is like DialMember, but also checks who the peer is, as far as the peer can tell. A
// stale DNS record may lead to another node, and that connection would never break by itself.
func DialNode(ctx context.Context, clusterID string, nodeID int32, o Options) (*Conn, error) {
	conn, err := DialMember(ctx, o)
	if err != nil {
		return nil, err
	}
	isWrong, err := conn.isAnotherNode(ctx, clusterID, nodeID)
	if !isWrong && err == nil && !conn.checksIdentity {
		isWrong, err = conn.controlsAnotherCluster(ctx, clusterID)
	}
	if isWrong {
		err = fmt.Errorf("%w at %s, the address of node %d; if this lasts, check DNS and the configured addresses",
			ErrWrongNode, o.Addr, nodeID)
	}
	if err != nil {
		conn.Close()
		return nil, err
	}
	return conn, nil
}

// isAnotherNode lets the peer compare the expected ids with its own (KIP-1242).
func (c *Conn) isAnotherNode(ctx context.Context, clusterID string, nodeID int32) (bool, error) {
	req := &kmsg.ApiVersionsRequest{
		ClientSoftwareName: SoftwareName, ClientSoftwareVersion: softwareVersion, ClusterID: &clusterID, NodeID: nodeID,
	}
	if version, _ := c.Version(req); version < 5 {
		return false, nil
	}
	resp, err := c.Do(ctx, req)
	if err != nil {
		return false, err
	}
	return resp.(*kmsg.ApiVersionsResponse).ErrorCode == kerr.RebootstrapRequired.Code, nil
}

// controlsAnotherCluster sends a Fetch without topics to a controller of Apache Kafka. A controller
// compares the cluster id before it refuses that. DescribeCluster would need the permission Alter,
// which brokers need not have, and Kafka 4.4 logs a stack trace when it refuses a FetchSnapshot.
func (c *Conn) controlsAnotherCluster(ctx context.Context, clusterID string) (bool, error) {
	if _, isController := c.Version(&kmsg.FetchSnapshotRequest{}); !isController {
		return false, nil
	}
	req := kmsg.NewPtrFetchRequest()
	req.ClusterID = &clusterID
	resp, err := c.Do(ctx, req)
	if err != nil {
		return false, err
	}
	return resp.(*kmsg.FetchResponse).ErrorCode == kerr.InconsistentClusterID.Code, nil
}
