package broker

import (
	"strings"
	"testing"

	"gregor/internal/config"
	"gregor/internal/metadata"
	"gregor/internal/protocol/wire"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// DescribeConfigs hides a value that exceeds the protocol's string length limit. A value exactly at
// the limit is shown.
func TestLongConfigValueIsWithheld(t *testing.T) {
	for _, n := range []int{wire.MaxStringBytes, wire.MaxStringBytes + 1} {
		value := new(strings.Repeat("x", n))
		e := config.Entry{Name: "super.users", Value: value, Synonyms: []config.Synonym{{Name: "super.users", Value: value}}}
		got := configEntry(e, &kmsg.DescribeConfigsRequest{IncludeSynonyms: true})
		noValue, noSynonym := got.Value == nil, got.ConfigSynonyms[0].Value == nil
		if want := n > wire.MaxStringBytes; noValue != want || noSynonym != want || got.IsSensitive != want {
			t.Errorf("%d bytes: got null value %v, null synonym %v and sensitive %v, want %v for all",
				n, noValue, noSynonym, got.IsSensitive, want)
		}
	}
}

// DescribeDelegationToken must work even if a stored token's principal names exceed the protocol's
// string length limit.
func TestTokenWithLongNamesIsDescribed(t *testing.T) {
	long := "User:" + strings.Repeat("x", wire.MaxStringBytes+1)
	resp := &kmsg.DescribeDelegationTokenResponse{Version: 3}
	resp.TokenDetails = append(resp.TokenDetails,
		tokenDetail(&metadata.DelegationTokenRecord{Owner: long, Requester: long, TokenID: "id"}, "secret"))
	if wire.AppendResponse(nil, 1, resp) == nil {
		t.Errorf("got %v, want a response", wire.TooLong(resp))
	}
}
