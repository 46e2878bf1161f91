package security

import (
	"fmt"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"

	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Two users send each request. The user "nobody" has no permissions. The user "member" may use the
// group and the transactional id, but not the topic. The errors must match Kafka's, which are
// listed in testdata/denials.txt.
func TestEveryRequestIsDeniedAsInKafka(t *testing.T) {
	t.Parallel()
	s, audit := withAuditFile(t, withUsers("nobody", "member").with("delegation.token.secret.key=key"))
	b := s.start(t)
	topicID := b.createTopic("secret")
	b.allow("member", kmsg.ACLOperationAll, kmsg.ACLResourceTypeGroup, "g")
	b.allow("member", kmsg.ACLOperationAll, kmsg.ACLResourceTypeTransactionalId, "tx")
	keys := map[string]kmsg.Key{}
	for key := range kmsg.Key(kmsg.MaxKey + 1) {
		keys[key.Name()] = key
	}
	table, err := os.ReadFile("testdata/denials.txt")
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(table)) {
		if strings.HasPrefix(line, "#") {
			continue
		}
		var listener, user, name, denied string
		var first, last int16
		if _, err := fmt.Sscan(line, &listener, &user, &name, &first, &last, &denied); err != nil {
			t.Fatalf("%q: %v", line, err)
		}
		c := b.as(listener, user)
		for version := first; version <= last; version++ {
			req := keys[name].Request()
			sample{topicID}.fill(reflect.ValueOf(req).Elem(), "")
			kit.Eventually(t, func() error { // the permissions and the coordinators may not be ready yet
				got := errorsIn(reflect.ValueOf(c.Ask(version, req)))
				if !slices.Contains(got, denied+"_AUTHORIZATION_FAILED") {
					return fmt.Errorf("%s at %s gets %v for %s version %d, want that the %s is denied",
						user, listener, got, name, version, denied)
				}
				return nil
			})
		}
		c.Net.Close()
	}

	// The audit log rate-limits only the events for refused changes. So a denied request must never
	// be logged with another result, or a user without permissions could flood the log.
	b.createTopic("last")
	audit.await(t, "'name':'last'")
	for _, result := range []string{"success", "unknown"} {
		for _, event := range audit.events("'type':'change'", "'principal':'User:nobody'", "'result':'"+result+"'") {
			// Ignore the automatic creation of internal topics such as __consumer_offsets.
			if !strings.Contains(event, `"automatic":true`) {
				t.Errorf("a user without permissions has made a change: %s", event)
			}
		}
	}
}

// sample builds sample requests, with one element in each list. The requests refer to the topic
// "secret", the group "g" and the transactional id "tx".
type sample struct{ topicID [16]byte }

// sampleNumbers maps field names to values, for the numeric request fields that must not be zero.
var sampleNumbers = map[string]int64{
	"Acks": 1, "EndpointType": 2, "MaxRecords": 10, "RebalanceTimeoutMillis": 1000, "ReplicaID": -1, "TimeoutMillis": 1000,
	"ResourceType": int64(kmsg.ACLResourceTypeTopic), "ResourcePatternType": int64(kmsg.ACLResourcePatternTypeLiteral),
	"Operation": int64(kmsg.ACLOperationRead), "PermissionType": int64(kmsg.ACLPermissionTypeAllow),
}

// leftEmpty reports whether a field of a sample request must stay empty. A value there would make
// the request invalid, or filter out all its results.
func leftEmpty(field string) bool {
	return slices.Contains([]string{"UnknownTags", "InstanceID", "SubscribedTopicRegex", "ServerAssignor", "ClusterID"}, field) ||
		strings.Contains(field, "Filter") && field != "Filters" ||
		strings.HasPrefix(field, "Forgotten") ||
		strings.HasPrefix(field, "Acknowledgement")
}

func (s sample) fill(v reflect.Value, field string) {
	switch {
	case leftEmpty(field):
	case v.Kind() == reflect.Struct:
		if withDefaults, ok := v.Addr().Interface().(interface{ Default() }); ok {
			withDefaults.Default()
		}
		for f, value := range v.Fields() {
			if f.IsExported() {
				s.fill(value, f.Name)
			}
		}
	case v.Kind() == reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		s.fill(v.Elem(), field)
	case v.Kind() == reflect.Slice && v.Type().Elem().Kind() != reflect.Uint8:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		s.fill(v.Index(0), field)
	case field == "TopicID":
		v.Set(reflect.ValueOf(s.topicID))
	case v.Kind() == reflect.String:
		v.SetString(sampleText(field))
	case v.CanInt() && sampleNumbers[field] != 0:
		v.SetInt(sampleNumbers[field])
	}
}

func sampleText(field string) string {
	switch {
	case strings.Contains(field, "Topic"), field == "ResourceName":
		return "secret"
	case strings.HasPrefix(field, "Transaction"):
		return "tx"
	case field == "MemberID":
		return "U2FtcGxlTWVtYmVySUQwMQ"
	}
	return "g"
}

// errorsIn returns the names of all errors in a response.
func errorsIn(v reflect.Value) (names []string) {
	v = reflect.Indirect(v)
	switch v.Kind() {
	case reflect.Slice:
		for _, element := range v.Seq2() {
			names = append(names, errorsIn(element)...)
		}
	case reflect.Struct:
		for f, value := range v.Fields() {
			if strings.HasSuffix(f.Name, "ErrorCode") && value.Int() != 0 {
				names = append(names, kerr.TypedErrorForCode(int16(value.Int())).Message)
			} else if f.IsExported() {
				names = append(names, errorsIn(value)...)
			}
		}
	}
	return names
}
