package broker

import (
	"reflect"
	"regexp"
	"slices"
	"testing"
	"time"

	"gregor/internal/auth/audit"
	"gregor/internal/auth/audit/change"
	"gregor/internal/network/server"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Every API with a name such as Create*, Delete* or Alter* must be recorded in the audit log. APIs
// that are only used between nodes are exempt.
func TestChangesAreNotMarkedAsNone(t *testing.T) {
	changing := regexp.MustCompile(`^(Create|Delete|Alter|Incremental|Update|Remove|Unregister|Elect|Expire|Renew)|Delete$`)
	betweenNodes := []kmsg.Key{kmsg.AlterPartition, kmsg.UpdateRaftVoter, kmsg.DeleteShareGroupState}
	for _, s := range servedVersions() {
		if s.changes == change.None && changing.MatchString(s.Key.Name()) && !slices.Contains(betweenNodes, s.Key) {
			t.Errorf("%v is not recorded", s)
		}
	}
}

// The test covers every version of every API that changes something. In the audit record, each
// resource that the request names must have the result that the response reports for it.
func TestEachChangeFindsItsResults(t *testing.T) {
	tb := startGuardedBroker(t)
	context := change.Context{Image: tb.b.image(), TokenID: func([]byte) string { return "id" }}
	for _, s := range servedVersions() {
		// LeaveGroup before v3 is not audited, because an admin cannot use it to remove members.
		if s.changes == change.None || s.Key == kmsg.LeaveGroup && s.version < 3 {
			continue
		}
		req := filledRequest(t, s.Key, s.version)
		for code, want := range map[int16]audit.Result{
			0: audit.Success, kerr.RequestTimedOut.Code: audit.Unknown, kerr.PolicyViolation.Code: audit.Failed,
		} {
			filled, resp := req.ResponseKind(), req.ResponseKind()
			fillFields(reflect.ValueOf(filled).Elem())
			setErrorCodes(reflect.ValueOf(filled).Elem(), code)
			filled.SetVersion(s.version)
			if err := resp.ReadFrom(filled.AppendTo(nil)); err != nil {
				t.Fatalf("%v: %v", s, err)
			}
			record := s.changes.Begin(context, req)
			if record == nil {
				t.Fatalf("%v is not recorded", s)
			}
			resources, _ := record.End(resp)
			if i := slices.IndexFunc(resources, func(r audit.Resource) bool { return r.Result != want || r.Type == "" }); i >= 0 {
				t.Errorf("%v with the error code %d has %+v, want %s", s, code, resources[i], want)
			}
		}
		if field := reflect.ValueOf(req).Elem().FieldByName("ValidateOnly"); field.IsValid() {
			field.SetBool(true)
			if s.changes.Begin(context, req) != nil {
				t.Errorf("%v is recorded although it only validates", s)
			}
		}
	}
}

func setErrorCodes(v reflect.Value, code int16) {
	switch v.Kind() {
	case reflect.Slice:
		for i := range v.Len() {
			setErrorCodes(v.Index(i), code)
		}
	case reflect.Struct:
		for field, value := range v.Fields() {
			if field.Name == "ErrorCode" {
				value.SetInt(int64(code))
			} else if field.IsExported() {
				setErrorCodes(value, code)
			}
		}
	}
}

func TestCommitsBecomeRoutine(t *testing.T) {
	var s commitSeries
	now := time.Now()
	for i := range 2 * recordedCommits {
		if got := s.isRoutine("g", now.Add(time.Duration(i)*time.Minute)); got != (i >= recordedCommits) {
			t.Errorf("commit %d is routine: %v", i+1, got)
		}
	}
	if other := s; other.isRoutine("other", s.last) || s.isRoutine("g", now.Add(time.Hour)) {
		t.Error("a commit for another group, or after a pause, is routine")
	}
}

func TestAuditLogCostsTheDataPathNoAllocation(t *testing.T) {
	b := new(Broker)
	b.audit = audit.New(audit.Settings{Topic: "audit"}, nil)
	b.tableOf(b.apis())
	before := b.beforeHandler()
	for _, key := range []kmsg.Key{kmsg.Produce, kmsg.Fetch} {
		r := &server.Request{Key: int16(key)}
		if n := testing.AllocsPerRun(10, func() { before(r) }); n > 0 || r.Observe != nil {
			t.Errorf("%s takes %v allocations, and is observed: %v", key.Name(), n, r.Observe != nil)
		}
	}
}
