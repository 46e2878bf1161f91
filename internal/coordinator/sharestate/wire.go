package sharestate

import (
	"cmp"
	"encoding/binary"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// These tagged fields carry Event.KeepPosition and Event.CoordinatorEpoch in the partitions of
// InitializeShareGroupState and DeleteShareGroupState. Apache Kafka ignores unknown tags. The
// numbers are far above the tags that Kafka assigns.
const (
	keepPositionTag     = 10_000 // the value is empty
	coordinatorEpochTag = 10_001 // the value is an int32
)

func (e *Event) tags() (tags kmsg.Tags) {
	if e.KeepPosition {
		tags.Set(keepPositionTag, nil)
	}
	if e.CoordinatorEpoch != nil {
		tags.Set(coordinatorEpochTag, binary.BigEndian.AppendUint32(nil, uint32(*e.CoordinatorEpoch)))
	}
	return tags
}

func (e *Event) readTag(tag uint32, value []byte) {
	switch {
	case tag == keepPositionTag:
		e.KeepPosition = true
	case tag == coordinatorEpochTag && len(value) == 4:
		e.CoordinatorEpoch = new(int32(binary.BigEndian.Uint32(value)))
	}
}

// Request converts the event to a Kafka request, for a share coordinator on another broker.
func (e *Event) Request() kmsg.Request {
	switch e.Op {
	case Initialize:
		p := []kmsg.InitializeShareGroupStateRequestTopicPartition{{
			Partition: e.Partition, StateEpoch: e.StateEpoch, StartOffset: e.StartOffset, UnknownTags: e.tags(),
		}}
		return &kmsg.InitializeShareGroupStateRequest{
			GroupID: e.Group,
			Topics:  []kmsg.InitializeShareGroupStateRequestTopic{{TopicID: e.TopicID, Partitions: p}},
		}
	case Read:
		p := []kmsg.ReadShareGroupStateRequestTopicPartition{{
			Partition: e.Partition, LeaderEpoch: e.LeaderEpoch,
		}}
		return &kmsg.ReadShareGroupStateRequest{
			GroupID: e.Group,
			Topics:  []kmsg.ReadShareGroupStateRequestTopic{{TopicID: e.TopicID, Partitions: p}},
		}
	case Write:
		p := []kmsg.WriteShareGroupStateRequestTopicPartition{{
			Partition: e.Partition, StateEpoch: e.StateEpoch, LeaderEpoch: e.LeaderEpoch, StartOffset: e.StartOffset,
			DeliveryCompleteCount: e.Completed, StateBatches: toWire[writtenBatch](e.Batches),
		}}
		return &kmsg.WriteShareGroupStateRequest{
			GroupID: e.Group,
			Topics:  []kmsg.WriteShareGroupStateRequestTopic{{TopicID: e.TopicID, Partitions: p}},
		}
	case Delete:
		p := []kmsg.DeleteShareGroupStateRequestTopicPartition{{
			Partition: e.Partition, UnknownTags: e.tags(),
		}}
		return &kmsg.DeleteShareGroupStateRequest{
			GroupID: e.Group,
			Topics:  []kmsg.DeleteShareGroupStateRequestTopic{{TopicID: e.TopicID, Partitions: p}},
		}
	case Summarize:
		p := []kmsg.ReadShareGroupStateSummaryRequestTopicPartition{{
			Partition: e.Partition, LeaderEpoch: e.LeaderEpoch,
		}}
		return &kmsg.ReadShareGroupStateSummaryRequest{
			GroupID: e.Group,
			Topics:  []kmsg.ReadShareGroupStateSummaryRequestTopic{{TopicID: e.TopicID, Partitions: p}},
		}
	}
	panic("sharestate: no request for this event")
}

// ResultOf converts the response to an [Event.Request] into a Result.
func ResultOf(response kmsg.Response) Result {
	switch resp := response.(type) {
	case *kmsg.InitializeShareGroupStateResponse:
		if len(resp.Topics) == 1 && len(resp.Topics[0].Partitions) == 1 {
			p := resp.Topics[0].Partitions[0]
			return result(p.ErrorCode, p.ErrorMessage, State{})
		}
	case *kmsg.ReadShareGroupStateResponse:
		if len(resp.Topics) == 1 && len(resp.Topics[0].Partitions) == 1 {
			p := resp.Topics[0].Partitions[0]
			return result(p.ErrorCode, p.ErrorMessage, State{
				StateEpoch: p.StateEpoch, StartOffset: p.StartOffset, Batches: fromWire(p.StateBatches),
			})
		}
	case *kmsg.WriteShareGroupStateResponse:
		if len(resp.Topics) == 1 && len(resp.Topics[0].Partitions) == 1 {
			p := resp.Topics[0].Partitions[0]
			return result(p.ErrorCode, p.ErrorMessage, State{})
		}
	case *kmsg.DeleteShareGroupStateResponse:
		if len(resp.Topics) == 1 && len(resp.Topics[0].Partitions) == 1 {
			p := resp.Topics[0].Partitions[0]
			return result(p.ErrorCode, p.ErrorMessage, State{})
		}
	case *kmsg.ReadShareGroupStateSummaryResponse:
		if len(resp.Topics) == 1 && len(resp.Topics[0].Partitions) == 1 {
			p := resp.Topics[0].Partitions[0]
			return result(p.ErrorCode, p.ErrorMessage, State{
				StateEpoch:  p.StateEpoch,
				LeaderEpoch: p.LeaderEpoch,
				StartOffset: p.StartOffset,
				Completed:   p.DeliveryCompleteCount,
			})
		}
	}
	return Result{Err: kerr.UnknownServerError, Text: "The share coordinator did not answer for the partition."}
}

// Answer handles a share group state request. It calls do() with an Event for each partition, and
// collects the results into the response.
func Answer(request kmsg.Request, do func(Event) Result) kmsg.Response {
	switch req := request.(type) {
	case *kmsg.InitializeShareGroupStateRequest:
		return answerInitialize(req, do)
	case *kmsg.ReadShareGroupStateRequest:
		return answerRead(req, do)
	case *kmsg.WriteShareGroupStateRequest:
		return answerWrite(req, do)
	case *kmsg.DeleteShareGroupStateRequest:
		return answerDelete(req, do)
	case *kmsg.ReadShareGroupStateSummaryRequest:
		return answerSummarize(req, do)
	}
	panic("sharestate: unexpected request")
}

func answerInitialize(req *kmsg.InitializeShareGroupStateRequest, do func(Event) Result) kmsg.Response {
	resp := kmsg.NewPtrInitializeShareGroupStateResponse()
	for _, t := range req.Topics {
		rt := kmsg.InitializeShareGroupStateResponseTopic{TopicID: t.TopicID}
		for _, p := range t.Partitions {
			e := Event{
				Op:    Initialize,
				Key:   Key{req.GroupID, t.TopicID, p.Partition},
				State: State{StateEpoch: p.StateEpoch, StartOffset: p.StartOffset},
			}
			p.UnknownTags.Each(e.readTag)
			r := do(e)
			rp := kmsg.InitializeShareGroupStateResponseTopicPartition{Partition: p.Partition}
			rp.ErrorCode, rp.ErrorMessage = r.Fields()
			rt.Partitions = append(rt.Partitions, rp)
		}
		resp.Topics = append(resp.Topics, rt)
	}
	return resp
}

func answerRead(req *kmsg.ReadShareGroupStateRequest, do func(Event) Result) kmsg.Response {
	resp := kmsg.NewPtrReadShareGroupStateResponse()
	for _, t := range req.Topics {
		rt := kmsg.ReadShareGroupStateResponseTopic{TopicID: t.TopicID}
		for _, p := range t.Partitions {
			r := do(Event{Op: Read, Key: Key{req.GroupID, t.TopicID, p.Partition}, State: State{LeaderEpoch: p.LeaderEpoch}})
			rp := kmsg.ReadShareGroupStateResponseTopicPartition{
				Partition:    p.Partition,
				StateEpoch:   r.StateEpoch,
				StartOffset:  r.StartOffset,
				StateBatches: toWire[readBatch](r.Batches),
			}
			rp.ErrorCode, rp.ErrorMessage = r.Fields()
			rt.Partitions = append(rt.Partitions, rp)
		}
		resp.Topics = append(resp.Topics, rt)
	}
	return resp
}

func answerWrite(req *kmsg.WriteShareGroupStateRequest, do func(Event) Result) kmsg.Response {
	resp := kmsg.NewPtrWriteShareGroupStateResponse()
	for _, t := range req.Topics {
		rt := kmsg.WriteShareGroupStateResponseTopic{TopicID: t.TopicID}
		for _, p := range t.Partitions {
			r := do(Event{
				Op:  Write,
				Key: Key{req.GroupID, t.TopicID, p.Partition},
				State: State{
					StateEpoch:  p.StateEpoch,
					LeaderEpoch: p.LeaderEpoch,
					StartOffset: p.StartOffset,
					Completed:   p.DeliveryCompleteCount,
					Batches:     fromWire(p.StateBatches),
				},
			})
			rp := kmsg.WriteShareGroupStateResponseTopicPartition{Partition: p.Partition}
			rp.ErrorCode, rp.ErrorMessage = r.Fields()
			rt.Partitions = append(rt.Partitions, rp)
		}
		resp.Topics = append(resp.Topics, rt)
	}
	return resp
}

func answerDelete(req *kmsg.DeleteShareGroupStateRequest, do func(Event) Result) kmsg.Response {
	resp := kmsg.NewPtrDeleteShareGroupStateResponse()
	for _, t := range req.Topics {
		rt := kmsg.DeleteShareGroupStateResponseTopic{TopicID: t.TopicID}
		for _, p := range t.Partitions {
			e := Event{Op: Delete, Key: Key{req.GroupID, t.TopicID, p.Partition}}
			p.UnknownTags.Each(e.readTag)
			r := do(e)
			rp := kmsg.DeleteShareGroupStateResponseTopicPartition{Partition: p.Partition}
			rp.ErrorCode, rp.ErrorMessage = r.Fields()
			rt.Partitions = append(rt.Partitions, rp)
		}
		resp.Topics = append(resp.Topics, rt)
	}
	return resp
}

func answerSummarize(req *kmsg.ReadShareGroupStateSummaryRequest, do func(Event) Result) kmsg.Response {
	resp := kmsg.NewPtrReadShareGroupStateSummaryResponse()
	for _, t := range req.Topics {
		rt := kmsg.ReadShareGroupStateSummaryResponseTopic{TopicID: t.TopicID}
		for _, p := range t.Partitions {
			r := do(Event{Op: Summarize, Key: Key{req.GroupID, t.TopicID, p.Partition}, State: State{LeaderEpoch: p.LeaderEpoch}})
			rp := kmsg.ReadShareGroupStateSummaryResponseTopicPartition{
				Partition:             p.Partition,
				StateEpoch:            r.StateEpoch,
				LeaderEpoch:           r.LeaderEpoch,
				StartOffset:           r.StartOffset,
				DeliveryCompleteCount: r.Completed,
			}
			rp.ErrorCode, rp.ErrorMessage = r.Fields()
			rt.Partitions = append(rt.Partitions, rp)
		}
		resp.Topics = append(resp.Topics, rt)
	}
	return resp
}

// Fields returns the error code and message for a response.
func (r Result) Fields() (int16, *string) {
	if r.Err == nil {
		return 0, nil
	}
	return r.Err.Code, &r.Text
}

func result(code int16, text *string, s State) Result {
	return Result{Err: kerr.TypedErrorForCode(code), Text: *cmp.Or(text, new("")), State: s}
}

type (
	readBatch    = kmsg.ReadShareGroupStateResponseTopicPartitionStateBatch
	writtenBatch = kmsg.WriteShareGroupStateRequestTopicPartitionStateBatch
)

func toWire[T readBatch | writtenBatch](batches []Batch) (out []T) {
	for _, b := range batches {
		out = append(out, T(readBatch{FirstOffset: b.First, LastOffset: b.Last, DeliveryState: b.State, DeliveryCount: b.Deliveries}))
	}
	return out
}

func fromWire[T readBatch | writtenBatch](batches []T) (out []Batch) {
	for i := range batches {
		b := readBatch(batches[i])
		out = append(out, Batch{First: b.FirstOffset, Last: b.LastOffset, State: b.DeliveryState, Deliveries: b.DeliveryCount})
	}
	return out
}
