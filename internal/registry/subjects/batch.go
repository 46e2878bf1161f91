package subjects

import (
	"fmt"

	"github.com/go-json-experiment/json/jsontext"
)

// fullBatchBytes is where a long change is cut, well below the usual max.message.bytes.
const fullBatchBytes = 256 << 10

// Decision is what a request appends to the topic, as one batch.
type Decision struct {
	Records []Record
	// OnlyNewID says that the records change no answer about an id or a guid that existed before.
	OnlyNewID bool
	// Partial says that the request is not done. It must be decided again when the records are applied.
	Partial bool
}

// Batch collects the records for changes of one State. It keeps the invariants of the topic; which changes are allowed is up to the caller.
type Batch struct {
	state     *State
	records   []Record
	sizeBytes int
	// changesOld is the opposite of Decision.OnlyNewID.
	changesOld bool
	// released counts the versions of each id that the batch drops, less those that it adds.
	released map[contextID]int
}

// NewBatch returns an empty batch.
func (s *State) NewBatch() *Batch { return &Batch{state: s, released: map[contextID]int{}} }

// Full reports whether a long change should stop here, with PartialDecision.
func (b *Batch) Full() bool { return b.sizeBytes >= fullBatchBytes }

// Decision returns the records, unless the topic needs repairs. Then it returns those, as a partial decision.
//
// The repairs must come first. For example, a record was skipped because it gave id 7 to a second schema. If the first schema were now
// soft-deleted, its record would move behind the skipped one, and after compaction id 7 would mean the second schema.
func (b *Batch) Decision() Decision {
	if len(b.records) == 0 {
		return Decision{}
	}
	if repairs := b.state.Repairs(); len(repairs) > 0 {
		return Decision{Records: repairs, Partial: true}
	}
	return Decision{Records: b.records, OnlyNewID: !b.changesOld}
}

// PartialDecision is Decision for a change that is not complete.
func (b *Batch) PartialDecision() Decision {
	d := b.Decision()
	d.Partial = true
	return d
}

// Repairs returns records that make the log say what the state says, however it is compacted. Ids are retired before the tombstones
// that would make the log forget them.
func (s *State) Repairs() []Record {
	b := s.NewBatch()
	for id := range s.unrecorded.ascend(contextID{}) {
		b.retire(id, *s.retired.get(id))
		if b.Full() {
			return b.records
		}
	}
	// All tombstones come first. A reader for whom compaction has left only a wrong record must drop that, or it would skip the right one.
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

// write sets an entry under its standard key, or deletes it if value is nil. All its other keys get tombstones, and get them first,
// because a tombstone under any key deletes the entry.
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

// Put adds or replaces a version. It must come before Remove of a version with the same id.
func (b *Batch) Put(v *Version) {
	id := v.contextID()
	if id.context != DefaultContext && b.state.own(kindContext, id.context) == nil {
		b.write(entry{kind: kindContext, scope: id.context}, encode(contextValue{tenant, ContextName(id.context)}))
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

// Remove deletes a version for good.
func (b *Batch) Remove(v *Version) {
	b.release(v)
	b.write(v.entry(), nil)
}

// release retires the id of v if the batch leaves it without a version.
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

// retire writes under a key of its own for each id, so that compaction keeps them all.
func (b *Batch) retire(id contextID, guid GUID) {
	retired := &retiredValue{ContextName(id.context), id.id, guid.String()}
	subject := fmt.Sprintf("%s__retired_id/%s/%d", GlobalContext, retired.Context, retired.ID)
	b.write(entry{kind: kindDeleteSubject, scope: subject}, encode(deleteSubjectValue{subject, new(int32(1)), retired}))
}

// SoftDeleteSubject marks all versions of a subject as deleted. The record also covers those that are deleted already, because
// compaction will drop the record that deleted them.
func (b *Batch) SoftDeleteSubject(subject string) {
	highest := b.state.Highest(subject, All)
	key := entry{kind: kindDeleteSubject, scope: subject}.appendKey(nil)
	b.add(key, encode(deleteSubjectValue{Subject: subject, Version: &highest.Number}))
	b.changesOld = true
}

// ForgetSubject deletes what is left of a subject after Remove of all its versions.
func (b *Batch) ForgetSubject(subject string) {
	b.write(entry{kind: kindDeleteSubject, scope: subject}, nil)
	if !IsContext(subject) {
		b.DeleteConfig(subject)
		b.DeleteMode(subject)
	}
}

// SetConfig replaces the config of a scope.
func (b *Batch) SetConfig(scope string, c Config) {
	e := entry{kind: kindConfig, scope: scope}
	b.write(e, encode(configValue{scope, c, b.unknownFields(e)}))
}

// SetMode replaces the mode of a scope.
func (b *Batch) SetMode(scope string, m Mode) {
	e := entry{kind: kindMode, scope: scope}
	b.write(e, encode(modeValue{scope, m, b.unknownFields(e)}))
}

func (b *Batch) unknownFields(e entry) jsontext.Value {
	if old := b.state.settings.get(e); old != nil {
		return old.others
	}
	return nil
}

// DeleteConfig deletes the config of a scope, if it has one.
func (b *Batch) DeleteConfig(scope string) { b.deleteSetting(kindConfig, scope) }

// DeleteMode deletes the mode of a scope, if it has one.
func (b *Batch) DeleteMode(scope string) { b.deleteSetting(kindMode, scope) }

// DeleteContext takes an empty context from the list. Its ids stay retired.
func (b *Batch) DeleteContext(context string) { b.deleteSetting(kindContext, context) }

func (b *Batch) deleteSetting(kind, scope string) {
	if b.state.own(kind, scope) != nil {
		b.write(entry{kind: kind, scope: scope}, nil)
	}
}
