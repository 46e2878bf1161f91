package subjects

import (
	"encoding/json/jsontext"
	"fmt"
)

// fullBatchBytes is the size at which a large change is split into several batches. It is well
// below the usual max.message.bytes.
const fullBatchBytes = 256 << 10

// Decision contains the records that a request appends to the schemas topic, as one atomic batch.
type Decision struct {
	Records []Record
	// OnlyNewID is true if the records only introduce a new id, and do not affect lookups of any
	// existing id or guid.
	OnlyNewID bool
	// Partial is true if Records covers only part of the request. The caller must apply the
	// records, and then evaluate the request again to get the rest.
	Partial bool
}

// Batch collects the records that change a State, to be appended to the schemas topic. It adds any
// records needed to keep the topic consistent, but does not check whether a change is allowed.
type Batch struct {
	state     *State
	records   []Record
	sizeBytes int
	// changesOld is true if the batch may affect lookups of an existing schema id or guid. It is
	// false if the batch only introduces a new id.
	changesOld bool
	// released counts, for each id, the versions that the batch removes minus the versions that it
	// adds.
	released map[contextID]int
}

// NewBatch returns an empty batch.
func (s *State) NewBatch() *Batch { return &Batch{state: s, released: map[contextID]int{}} }

// Full reports whether the batch has reached its size limit. The caller should then stop, and
// return a PartialDecision.
func (b *Batch) Full() bool { return b.sizeBytes >= fullBatchBytes }

// Decision returns the collected records. If the schemas topic first needs corrective records (see
// Repairs), it returns those instead, and marks the result as partial.
//
// The corrections must come first. Suppose that schema A has id 7, and a later record that gives id
// 7 to schema B was skipped as a conflict. Soft-deleting A writes A's record again, now after B's.
// After compaction, a new reader would see B first, and resolve id 7 to B.
func (b *Batch) Decision() Decision {
	if len(b.records) == 0 {
		return Decision{}
	}
	if repairs := b.state.Repairs(); len(repairs) > 0 {
		return Decision{Records: repairs, Partial: true}
	}
	return Decision{Records: b.records, OnlyNewID: !b.changesOld}
}

// PartialDecision is like Decision, but marks the change as incomplete.
func (b *Batch) PartialDecision() Decision {
	d := b.Decision()
	d.Partial = true
	return d
}

// Repairs returns corrective records for the schemas topic. Once they are appended, replaying the
// topic yields the state s, no matter what compaction removes. One call returns at most about one
// batch, so further calls may be needed.
//
// The result starts with the records that mark schema ids as taken, and the tombstones follow. In
// the other order, a tombstone could delete the only evidence that an id has been used.
func (s *State) Repairs() []Record {
	b := s.NewBatch()
	for id := range s.unrecorded.ascend(contextID{}) {
		b.retire(id, *s.retired.get(id))
		if b.Full() {
			return b.records
		}
	}
	// Write the tombstones before the corrected records. After compaction, the topic may map an id
	// to the wrong schema. Unless a tombstone deletes that mapping first, a registry that replays
	// the topic skips the corrected record as a conflict.
	values := s.NewBatch()
	for e := range s.unsettled.ascend(entry{}) {
		value := s.valueOf(e)
		if b.sizeBytes > 0 && b.sizeBytes+values.sizeBytes+len(value) > fullBatchBytes {
			break
		}
		b.write(e, nil)
		if value != nil {
			values.add(e.appendKey(nil), value)
		}
	}
	return append(b.records, values.records...)
}

func (s *State) valueOf(e entry) []byte {
	switch {
	case !s.has(e):
		return nil
	case e.kind == kindSchema:
		return encodeVersion(s.Version(e.scope, e.version, All))
	}
	return []byte(s.settings.get(e).raw)
}

// write adds a record that sets an entry, such as a schema version or a config. A nil value deletes
// the entry. The record's key is encoded as in Confluent's registry.
//
// Other registries may have encoded the same key differently, so write adds a tombstone for each
// other encoding. The tombstones must precede the new record, because a tombstone in any encoding
// deletes the entry when the topic is replayed.
func (b *Batch) write(e entry, value []byte) {
	standard := e.appendKey(nil)
	for _, key := range b.state.keys.get(e) {
		if key != string(standard) {
			b.add([]byte(key), nil)
		}
	}
	b.add(standard, value)
	if value == nil || e.kind != kindSchema && e.kind != kindContext {
		b.changesOld = true
	}
}

func (b *Batch) add(key, value []byte) {
	b.records = append(b.records, Record{Key: key, Value: value})
	b.sizeBytes += len(key) + len(value)
}

// Put adds or replaces a schema version. If the batch also removes a version with the same schema
// id, call Put first. Otherwise Remove would mark the id as no longer in use.
func (b *Batch) Put(v *Version) {
	id := v.contextID()
	if id.context != DefaultContext && b.state.own(kindContext, id.context) == nil {
		b.write(entry{kind: kindContext, scope: id.context}, EncodeJSON(contextValue{tenant, ContextName(id.context)}))
	}
	b.released[id]--
	old := b.state.Version(v.Subject, v.Number, All)
	if old != nil {
		b.release(old)
	}
	b.write(v.entry(), encodeVersion(v))
	sameGUID := b.state.byGUID.ceiling(v.GUID.key(DefaultContext, 0))
	if old != nil || b.state.FirstUse(id.context, id.id) != nil || sameGUID != nil && sameGUID.GUID == v.GUID {
		b.changesOld = true
	}
}

// Remove deletes a version permanently.
func (b *Batch) Remove(v *Version) {
	// If no other version uses the schema id, write a record that marks the id as taken, in the
	// same batch as the tombstone. Otherwise compaction could erase every trace of the highest id,
	// and a restarted broker would assign it to another schema.
	b.release(v)
	b.write(v.entry(), nil)
}

// release notes that the schema version v is removed or replaced. If no other version uses its
// schema id, it adds a record that keeps the id from being assigned again.
func (b *Batch) release(v *Version) {
	id := v.contextID()
	b.released[id]++
	uses := 0
	for range b.state.Uses(id.context, id.id) {
		uses++
		if uses > b.released[id] {
			return
		}
	}
	b.retire(id, v.GUID)
}

// retire adds a record that keeps a schema id from being assigned again. Each id has its own key,
// so compaction keeps all these records.
func (b *Batch) retire(id contextID, guid GUID) {
	retired := &retiredValue{ContextName(id.context), id.id, guid.String()}
	subject := fmt.Sprintf("%s__retired_id/%s/%d", GlobalContext, retired.Context, retired.ID)
	b.write(entry{kind: kindDeleteSubject, scope: subject}, EncodeJSON(deleteSubjectValue{subject, new(int32(1)), retired}))
}

// SoftDeleteSubject marks all versions of a subject as deleted. Compaction keeps only a subject's
// last DELETE_SUBJECT record. So the new record must cover all versions, including those that are
// already deleted.
func (b *Batch) SoftDeleteSubject(subject string) {
	highest := b.state.Highest(subject, All)
	key := entry{kind: kindDeleteSubject, scope: subject}.appendKey(nil)
	b.add(key, EncodeJSON(deleteSubjectValue{Subject: subject, Version: &highest.Number}))
	b.changesOld = true
}

// ForgetSubject deletes the config, the mode and the DELETE_SUBJECT record of a subject whose
// versions have all been removed.
func (b *Batch) ForgetSubject(subject string) {
	b.write(entry{kind: kindDeleteSubject, scope: subject}, nil)
	if !IsContext(subject) {
		b.DeleteConfig(subject)
		b.DeleteMode(subject)
	}
}

// SetConfig replaces the config of a subject or context.
func (b *Batch) SetConfig(scope string, c Config) {
	e := entry{kind: kindConfig, scope: scope}
	b.write(e, EncodeJSON(configValue{scope, c, b.unknownFields(e)}))
}

// SetMode replaces the mode of a subject or context.
func (b *Batch) SetMode(scope string, m Mode) {
	e := entry{kind: kindMode, scope: scope}
	b.write(e, EncodeJSON(modeValue{scope, m, b.unknownFields(e)}))
}

func (b *Batch) unknownFields(e entry) jsontext.Value {
	if old := b.state.settings.get(e); old != nil {
		return old.others
	}
	return nil
}

// DeleteConfig deletes the config of a subject or context, if one is set.
func (b *Batch) DeleteConfig(scope string) { b.deleteSetting(kindConfig, scope) }

// DeleteMode deletes the mode of a subject or context, if one is set.
func (b *Batch) DeleteMode(scope string) { b.deleteSetting(kindMode, scope) }

// DeleteContext removes an empty context from the list of contexts. Its schema ids are still never
// assigned again.
func (b *Batch) DeleteContext(context string) { b.deleteSetting(kindContext, context) }

func (b *Batch) deleteSetting(kind, scope string) {
	if b.state.own(kind, scope) != nil {
		b.write(entry{kind: kind, scope: scope}, nil)
	}
}
