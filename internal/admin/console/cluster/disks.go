package cluster

import (
	"cmp"
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Disk is a log directory of a broker.
type Disk struct {
	kmsg.DescribeLogDirsResponseDir
	Broker int32
}

// Disks describes the log directories of the brokers that are up.
func (c *Client) Disks(ctx context.Context, s *State) (all []Disk, err error) {
	responses, err := AskAll[*kmsg.DescribeLogDirsResponse](ctx, c, s.Up(), func(int32) kmsg.Request {
		return new(kmsg.DescribeLogDirsRequest)
	})
	for id, resp := range responses {
		err = cmp.Or(err, Refusal(resp.ErrorCode, nil))
		for _, dir := range resp.Dirs {
			all = append(all, Disk{dir, id})
		}
	}
	slices.SortFunc(all, func(a, b Disk) int { return cmp.Or(cmp.Compare(a.Broker, b.Broker), cmp.Compare(a.Dir, b.Dir)) })
	return all, err
}

// Sizes maps partitions to their size on disk, summed over their replicas.
type Sizes map[*Partition]int64

// Of returns the total size of the partitions, or -1 if none of their sizes is known.
func (sizes Sizes) Of(partitions ...*Partition) int64 {
	sum := int64(-1)
	for _, p := range partitions {
		if size, ok := sizes[p]; ok {
			sum = max(sum, 0) + size
		}
	}
	return sum
}

// SizesOn returns the sizes of the partitions on the given disks.
func (s *State) SizesOn(disks []Disk) Sizes {
	sizes := Sizes{}
	for _, d := range disks {
		for _, t := range d.Topics {
			topic := s.Topic(t.Topic)
			for _, p := range t.Partitions {
				sizes[topic.Partition(p.Partition)] += p.Size
			}
		}
	}
	return sizes
}

// Sizes returns the partition sizes, which are fetched once per State. If the user lacks permission
// it sends no request, to avoid filling the audit log with denials.
func (c *Client) Sizes(ctx context.Context, s *State) (Sizes, error) {
	if !s.May(kmsg.ACLOperationDescribe) {
		return nil, nil
	}
	return s.sizes.get(func() (Sizes, error) {
		disks, err := c.Disks(ctx, s)
		return s.SizesOn(disks), err
	})
}
