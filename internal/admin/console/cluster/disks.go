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

// Sizes has the bytes of partitions on the disks, with all their replicas.
type Sizes map[*Partition]int64

// Of is the sum for some partitions, or -1 if none of them is known.
func (sizes Sizes) Of(partitions ...*Partition) int64 {
	sum := int64(-1)
	for _, p := range partitions {
		if size, ok := sizes[p]; ok {
			sum = max(sum, 0) + size
		}
	}
	return sum
}

// SizesOn returns what some disks have.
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

// Sizes asks once for each state. It does not ask in vain, which would fill the audit log with denials.
func (c *Client) Sizes(ctx context.Context, s *State) (Sizes, error) {
	if !s.May(kmsg.ACLOperationDescribe) {
		return nil, nil
	}
	return s.sizes.get(func() (Sizes, error) {
		disks, err := c.Disks(ctx, s)
		return s.SizesOn(disks), err
	})
}
