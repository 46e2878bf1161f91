package store

import (
	"bytes"
	"context"
	"fmt"
	"slices"

	"gregor/internal/metadata"
	"gregor/internal/metadata/schemausage"
	"gregor/internal/protocol/record"
	"gregor/internal/protocol/request"
	"gregor/internal/registry"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// aloneHeader is the key of a record header in the schemas topic. A broker sets it on its first
// record after it has checked that no other schema registry is active in any consumer group.
// Brokers that read the header need not repeat the check.
const aloneHeader = "gregor.alone"

func hasAloneHeader(r record.Record) bool {
	return len(r.Headers) == 1 && r.Headers[0].Key == aloneHeader
}

// isOfOtherWriter reports whether a record seems to be written by a program other than gregor's
// registry. Confluent's registry writes a NOOP record before its first change, and Karapace adds a
// header to every record.
func isOfOtherWriter(b record.Batch, r record.Record) bool {
	return b.HasProducerID() || len(r.Headers) > 0 || bytes.Contains(r.Key, []byte(`"keytype":"NOOP"`))
}

// checkOtherGroups is called before a write to the schemas topic. It returns an error if another
// schema registry is active in any consumer group, not only in the configured one.
//
// A group does not reveal which topic its registry uses, so even an unrelated registry fails the
// check. To limit these false alarms, the check runs only if another program has written to the
// schemas topic since the last successful check. That is enough, because a registry writes a record
// to its topic when it starts, before it accepts any change.
func (s *Store) checkOtherGroups(ctx context.Context, basis view) error {
	if !basis.hasOtherWriter {
		return nil
	}
	leaders, err := s.o.Cluster.Coordinators(ctx)
	if err != nil {
		return err
	}
	for _, broker := range distinctBrokers(leaders) {
		resp, err := s.o.Cluster.Broker(broker).ListGroups(ctx, kmsg.NewPtrListGroupsRequest())
		if err == nil {
			err = request.Answer(resp.ErrorCode, nil)
		}
		if err != nil {
			return request.Transient(fmt.Errorf("cannot tell whether another registry is active in a group of broker %d: %w", broker, err))
		}
		if i := slices.IndexFunc(resp.Groups, s.isOtherRegistry); i >= 0 {
			return fmt.Errorf("%w: group %.200q is that of a registry, so this one only reads. Send changes to the other one, or stop it. "+
				"If it does not use topic %s, name its group in schema.registry.unrelated.groups",
				registry.ErrOtherRegistry, resp.Groups[i].Group, s.o.Topic)
		}
	}
	return nil
}

func (s *Store) isOtherRegistry(g kmsg.ListGroupsResponseGroup) bool {
	hasMembers := g.GroupState != "Empty" && g.GroupState != "Dead"
	return g.ProtocolType == schemausage.GroupProtocol && hasMembers && !slices.Contains(s.o.UnrelatedGroups, g.Group)
}

func distinctBrokers(leaders []int32) (brokers []int32) {
	for _, leader := range leaders {
		if leader != metadata.NoLeader && !slices.Contains(brokers, leader) {
			brokers = append(brokers, leader)
		}
	}
	return brokers
}
