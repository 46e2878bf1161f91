package broker

import (
	"gregor/internal/metadata"
	"gregor/internal/metadata/trash"
	"gregor/internal/network/server"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// listTrash adds the deleted topics that can still be restored to a response. It requires Describe
// on the cluster, like DescribeLogDirs, which also reveals all topic names.
func (b *Broker) listTrash(r *server.Request, resp *kmsg.DescribeClusterResponse) {
	if !b.caller(r).MayCluster(toDescribe) {
		resp.ErrorCode = kerr.ClusterAuthorizationFailed.Code
		resp.ErrorMessage = new("Listing the trash needs Describe on the cluster.")
		return
	}
	trash.PutList(resp, b.image())
}

// whyNoTrash returns an error message if deleted topics should be kept in the trash, but the active
// controller lacks that feature and would delete them permanently. Otherwise it returns "".
func (n *node) whyNoTrash() string {
	if n.activeController == nil || n.config.Load().Int64(metadata.TrashRetentionKey) == 0 {
		return ""
	}
	id, image := n.activeController(), n.image()
	c, b := image.Controller(id), image.Broker(id)
	if id == n.nodeID || c == nil && b == nil || c != nil && metadata.HasTrash(c.Features) || b != nil && metadata.HasTrash(b.Features) {
		return ""
	}
	return metadata.TrashRefusal("controller", id)
}
