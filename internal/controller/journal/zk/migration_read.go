package zk

import (
	"context"
	"path"
	"slices"
	"strings"
)

// Znode is the content of a znode.
type Znode struct {
	Data    []byte
	Version int32
}

// Znodes are znodes by their path below the chroot.
type Znodes map[string]Znode

// Read reads the znodes in which Apache Kafka keeps its state.
//
// Most of them are partition states, which only Kafka's controller changes. If Freeze has kept the
// controller fenced since a previous Read, pass that Read's result as the argument named earlier.
// Its partition states are then reused instead of being read again. Otherwise pass nil.
func (m *Migration) Read(ctx context.Context, earlier Znodes) (all Znodes, err error) {
	err = m.c.inSession(ctx, func(s *session) error {
		all = Znodes{}
		for p, n := range earlier {
			if isPartitionState(p) {
				all[p] = n
			}
		}
		level := []string{
			"/brokers", "/config", "/admin", "/kafka-acl", "/kafka-acl-extended",
			"/delegation_token/tokens", "/latest_producer_id_block", "/migration", openPath,
		}
		for len(level) > 0 {
			nodes, below := make([]znode, len(level)), make([][]string, len(level))
			if err := parallel(len(level), window, func(i int) (err error) {
				p := level[i]
				nodes[i], err = s.find(ctx, p)
				if nodes[i].stat == nil || nodes[i].stat.NumChildren == 0 || path.Dir(p) == openPath {
					return err
				}
				names, err := s.list(ctx, p)
				for _, name := range names {
					if child := p + "/" + name; child != "/config/changes" && (earlier == nil || !isPartitionState(child)) {
						below[i] = append(below[i], child)
					}
				}
				return err
			}); err != nil {
				return err
			}
			for i, n := range nodes {
				if n.stat != nil {
					all[level[i]] = Znode{n.data, n.stat.Version}
				}
			}
			level = slices.Concat(below...)
		}
		return nil
	})
	return all, err
}

// isPartitionState reports whether a path is below the znode of a topic.
func isPartitionState(p string) bool {
	rest, ok := strings.CutPrefix(p, topicsPath+"/")
	return ok && strings.Contains(rest, "/")
}
