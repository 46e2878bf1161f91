package ident

import (
	"errors"
	"fmt"
	"slices"
	"testing"
)

func TestNewUUIDsAreDistinctAndCanBeParsed(t *testing.T) {
	seen := map[UUID]bool{}
	for range 1000 {
		u := NewUUID()
		text := u.String()
		if len(text) != 22 || text[0] == '-' || u.IsReserved() || seen[u] {
			t.Fatalf("got %s, want a new, unreserved id of 22 characters that does not start with a dash", text)
		}
		seen[u] = true
		if back, err := ParseUUID(text); err != nil || back != u {
			t.Fatalf("ParseUUID(%s) = %s, %v", text, back, err)
		}
	}
}

func TestParseUUIDAcceptsOnlySixteenBytesOfBase64URL(t *testing.T) {
	for _, bad := range []string{
		"", "AAAAAAAAAAAAAAAAAAAAA", "AAAAAAAAAAAAAAAAAAAAAQA", "AAAAAAAAAAAAAAAAAAAA+Q", "AAAAAAAAAAAAAAAAAAAAAQ====",
	} {
		if u, err := ParseUUID(bad); !errors.Is(err, ErrBadUUID) {
			t.Errorf("ParseUUID(%q) = %s, %v; want %v", bad, u, err, ErrBadUUID)
		}
	}
	if u, err := ParseUUID("AAAAAAAAAAAAAAAAAAAAAQ=="); err != nil || u != (UUID{15: 1}) {
		t.Errorf("with padding: got %s, %v; want the id 1", u, err)
	}
}

func TestTheFirstHundredUUIDsAreReserved(t *testing.T) {
	for u, want := range map[UUID]bool{{}: true, {15: 99}: true, {15: 100}: false, {14: 1}: false, {0: 1}: false} {
		if got := u.IsReserved(); got != want {
			t.Errorf("%s: got %t, want %t", u, got, want)
		}
	}
}

func TestPartitionsAreOrderedByTopicAndThenByNumber(t *testing.T) {
	named := SortedPartitions(map[TopicPartition]bool{{"b", 0}: true, {"a", 10}: true, {"a", 2}: true})
	if got, want := fmt.Sprint(named), "[a-2 a-10 b-0]"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	want := []TopicIDPartition{{UUID{1}, 2}, {UUID{1}, 10}, {UUID{0xff}, 0}}
	got := []TopicIDPartition{want[2], want[1], want[0]}
	slices.SortFunc(got, TopicIDPartition.Compare)
	if !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestByTopicVisitsEachTopicOnceInTheOrderOfAppearance(t *testing.T) {
	var got string
	ByTopic([]TopicPartition{{"b", 3}, {"a", 0}, {"b", 1}}, func(topic string, numbers []int32) {
		got += fmt.Sprint(topic, numbers)
	})
	if want := "b[3 1]a[0]"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestOnlyTheTopicsOfCoordinatorsAreInternal(t *testing.T) {
	for topic, want := range map[string]bool{
		"__consumer_offsets": true, "__transaction_state": true, "__share_group_state": true,
		RemoteLogTopic: false, MetadataTopic: false, "__other": false,
	} {
		if got := IsInternal(topic); got != want {
			t.Errorf("IsInternal(%s) = %t, want %t", topic, got, want)
		}
	}
}
