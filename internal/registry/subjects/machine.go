package subjects

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"slices"
)

// Record is a record of the schemas topic. A nil Value is a tombstone. A record that is yet to be
// appended has only Key and Value set.
type Record struct {
	Key, Value          []byte
	Offset, TimestampMs int64
}

var errIDInUse = errors.New("its id belongs to another schema")

// Machine builds a State by applying the records of the topic. It is not safe for concurrent use.
type Machine struct {
	state    *State
	snapshot *State // the cached result of State; nil if state has changed since

	// The following buffers are reused for each record, to avoid allocations.
	key         keyFields
	decoder     schemaDecoder
	standardKey []byte
}

// NewMachine returns a Machine with an empty state.
func NewMachine() *Machine { return &Machine{state: newState()} }

// State returns an immutable snapshot, in constant time.
func (m *Machine) State() *State {
	if m.snapshot == nil {
		m.snapshot = m.state.clone()
	}
	return m.snapshot
}

// ReserveIDsOf reserves the schema ids of an earlier state, so that they are not assigned to other
// schemas even if m no longer has them. Call it after reloading a log that may have lost records.
func (m *Machine) ReserveIDsOf(old *State) {
	m.snapshot = nil
	for _, v := range old.byID.ascend(idKey{}) {
		m.state.reserve(v.contextID(), v.GUID)
	}
	for id, guid := range old.retired.ascend(contextID{}) {
		m.state.reserve(id, *guid)
	}
}

// Apply applies the next record, and keeps no reference to its bytes. If it skips the record as
// invalid, it returns the reason; the machine remains usable.
func (m *Machine) Apply(r Record) error {
	m.snapshot = nil
	err := m.apply(r)
	if err == nil {
		return nil
	}
	m.state.counts.Skipped++
	m.reserveID(r)
	return err
}

// reserveID is called for a record of the schemas topic that was skipped as invalid. It reserves
// the record's schema id, so that the id is not assigned to another schema. It ignores records that
// do not look like a schema. An application may write to this topic by mistake, and an "id" field
// in its records must not use up schema ids.
func (m *Machine) reserveID(r Record) {
	isSchema := m.key.Kind == kindSchema ||
		m.key.Kind == "" && bytes.Contains(r.Value, []byte(`"subject"`)) && bytes.Contains(r.Value, []byte(`"schema"`))
	if id, ok := salvageID(r.Value); ok && isSchema {
		m.state.reserve(contextID{ContextOf(Canonical(m.key.Subject)), id}, GUID{})
	}
}

func (m *Machine) apply(r Record) error {
	e, err := m.decodeKey(r.Key)
	if err != nil {
		return fmt.Errorf("invalid key: %w", err)
	}
	if e.kind == kindNoop {
		return nil
	}
	hasOtherKeys := m.rememberKey(e, r)
	if r.Value == nil {
		m.applyTombstone(e, hasOtherKeys)
		return nil
	}
	// Redpanda's registry puts into each key the offset at which it expects the record to land. The
	// record is valid only if it did land there. Tombstones were handled above without this check,
	// because their keys carry the offset of the record that they delete.
	switch seq := m.key.Seq; {
	case seq != nil && *seq > r.Offset:
		return fmt.Errorf("it had offset %d in Redpanda; copy the topic with its offsets, or register the schemas in mode IMPORT", *seq)
	// The record landed at a later offset than its Redpanda writer expected, so it is void. The
	// writer lost a race with another writer, and has retried in a later record.
	case seq != nil && *seq < r.Offset:
		m.reserveID(r)
		return nil
	}
	if err := m.applyValue(e, r); err != nil {
		m.unsettle(e, err)
		return fmt.Errorf("invalid %s record of %.200q: %w", e.kind, e.scope, err)
	}
	if !hasOtherKeys {
		m.state.unsettled.delete(e)
	}
	return nil
}

// unsettle is called after an invalid record with key e was skipped in the schemas topic. If
// compaction could let that record change the registry's state, unsettle notes that the correct
// value for e must be written again. The main cases are:
//   - An earlier, valid record has the same key, and compaction would drop it.
//   - The record's schema id was taken. The record would become valid if compaction dropped the
//     earlier records with that id.
func (m *Machine) unsettle(e entry, why error) {
	if m.state.has(e) || errors.Is(why, errIDInUse) {
		m.state.unsettled.set(e, true)
	}
	if e.kind == kindDeleteSubject {
		m.unsettleAbove(e.scope, 0)
	}
}

// unsettleAbove is called when compaction may drop a DELETE_SUBJECT record, which would bring the
// soft-deleted versions back. It marks the versions above number to be written again, as deleted.
func (m *Machine) unsettleAbove(subject string, number int32) {
	for v := range m.state.NewestFirst(subject, Deleted) {
		if v.Number <= number {
			return
		}
		if v.deletedWithSubject {
			m.state.unsettled.set(v.entry(), true)
		}
	}
}

func (m *Machine) decodeKey(key []byte) (entry, error) {
	m.key = keyFields{}
	if err := decode(key, &m.key); err != nil {
		return entry{}, err
	}
	return m.key.entry()
}

// rememberKey tracks the record keys under which the schemas topic stores e. There can be several,
// because the same JSON key can be spelled in different ways. It adds r's key, or removes that key
// if r is a tombstone. It reports whether the topic has a value for e under another spelling.
func (m *Machine) rememberKey(e entry, r Record) (hasOtherKeys bool) {
	m.standardKey = e.appendKey(m.standardKey[:0])
	keys := m.state.keys.get(e)
	if keys == nil && bytes.Equal(r.Key, m.standardKey) {
		return false
	}
	if keys == nil && (m.state.has(e) || m.state.unsettled.get(e)) {
		keys = []string{string(m.standardKey)}
	}
	if i := slices.Index(keys, string(r.Key)); i >= 0 {
		keys = slices.Concat(keys[:i], keys[i+1:])
	}
	hasOtherKeys = len(keys) > 0
	if r.Value != nil {
		// Appending is safe although snapshots may share the array, because they never read beyond
		// their own length.
		keys = append(keys, string(r.Key))
	}
	if len(keys) == 0 {
		m.state.keys.delete(e)
	} else {
		m.state.keys.set(e, keys)
	}
	return hasOtherKeys
}

func (m *Machine) applyTombstone(e entry, hasOtherKeys bool) {
	switch e.kind {
	case kindClearSubject:
		return
	case kindDeleteSubject:
		m.unsettleAbove(e.scope, 0)
		return
	case kindSchema:
		m.state.remove(m.state.Version(e.scope, e.version, All))
	default:
		m.state.settings.delete(e)
	}
	if hasOtherKeys {
		m.state.unsettled.set(e, true)
	} else {
		m.state.unsettled.delete(e)
	}
}

func (m *Machine) applyValue(e entry, r Record) error {
	switch e.kind {
	case kindSchema:
		v, err := m.decoder.decodeVersion(e, r)
		if err != nil {
			return err
		}
		return m.state.put(v)
	case kindDeleteSubject:
		return m.deleteSubject(e.scope, r.Value)
	case kindClearSubject:
		return m.clearScope(e.scope, r.Value)
	}
	s, err := decodeSetting(e, r.Value)
	if err == nil {
		m.state.settings.set(e, s)
	}
	return err
}

func (m *Machine) deleteSubject(subject string, b []byte) error {
	var value deleteSubjectValue
	if err := decode(b, &value); err != nil {
		return err
	}
	var upTo int32
	switch {
	case value.Retired != nil:
		return m.retire(value.Retired)
	case m.key.Seq != nil:
		// Redpanda's record deletes all versions, and may omit the version number.
		upTo = math.MaxInt32
	case value.Version == nil:
		return errors.New("it lacks the version")
	default:
		upTo = *value.Version
	}
	for v := range m.state.Versions(subject, Live) {
		if v.Number > upTo {
			break
		}
		deleted := v.SoftDeleted()
		deleted.deletedWithSubject = true
		m.state.unlink(v)
		m.state.link(deleted)
	}
	m.unsettleAbove(subject, upTo)
	return nil
}

func (m *Machine) retire(value *retiredValue) error {
	context, isContext := ContextNamed(value.Context)
	guid, isGUID := ParseGUID(value.GUID)
	if !isContext || !isGUID || value.ID < 0 {
		return errors.New("the context, the id or the guid that it retires is invalid")
	}
	id := contextID{context, value.ID}
	m.state.retired.set(id, &guid)
	m.state.unrecorded.delete(id)
	return nil
}

// clearScope applies a CLEAR_SUBJECT record, which removes the soft-deleted versions of a subject
// or context.
//
// It notes that each removed version still needs a tombstone in the topic, because older registries
// wrote none. Without a tombstone, the version would reappear once compaction drops the
// DELETE_SUBJECT or CLEAR_SUBJECT record.
func (m *Machine) clearScope(scope string, b []byte) error {
	if err := decode(b, &struct{}{}); err != nil {
		return err
	}
	for v := range m.state.VersionsInScope(scope, Deleted) {
		m.state.remove(v)
		m.state.unsettled.set(v.entry(), true)
	}
	return nil
}
