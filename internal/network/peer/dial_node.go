package peer

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// ErrWrongNode means that an address leads to a node with another id, or of another cluster.
var ErrWrongNode = errors.New("another node answers")

// DialNode is like Dial, but also checks who the peer is (KIP-1242), if the peer can tell. A stale
// DNS record may lead to another node, and that connection would never break by itself.
func DialNode(ctx context.Context, clusterID string, nodeID int32, o Options) (*Conn, error) {
	conn, err := Dial(ctx, o)
	if err != nil {
		return nil, err
	}
	req := &kmsg.ApiVersionsRequest{
		ClientSoftwareName: SoftwareName, ClientSoftwareVersion: softwareVersion, ClusterID: &clusterID, NodeID: nodeID,
	}
	if version, _ := conn.Version(req); version < 5 {
		return conn, nil
	}
	resp, err := conn.Do(ctx, req)
	if err == nil && resp.(*kmsg.ApiVersionsResponse).ErrorCode == kerr.RebootstrapRequired.Code {
		err = fmt.Errorf("%w at %s, the address of node %d; if this lasts, check DNS and the configured addresses",
			ErrWrongNode, o.Addr, nodeID)
	}
	if err != nil {
		conn.Close()
		return nil, err
	}
	return conn, nil
}
