package schemas

import (
	"strings"
	"testing"

	registry "gregor/internal/registry/client"
)

// The tests that run the commands against a registry are in test/features/registry.

func TestReferenceMayHaveColonsInItsNameAndSubject(t *testing.T) {
	for text, want := range map[string]registry.Reference{
		"urn:m=:.shop:m:2": {Name: "urn:m", Subject: ":.shop:m", Version: 2},
		"M=:.shop:m":       {Name: "M", Subject: ":.shop:m", Version: registry.Latest},
		"M=7":              {Name: "M", Subject: "7", Version: registry.Latest},
	} {
		if got, err := parseReference(text); got != want {
			t.Errorf("%s gives %+v, %v; want %+v", text, got, err, want)
		}
	}
}

func TestLoginOfTheBrokersGoesOnlyToTheirHosts(t *testing.T) {
	for _, test := range []struct {
		bootstrap, urls string
		want            bool
	}{
		{"a:9092,b:9092", "https://b:8081", true},
		{"a:9092", "https://other", false},
		{"a:9092", "https://a,https://other", false},
		{"", "https://other", true},
	} {
		var warnings strings.Builder
		props, err := inheritSecurity(map[string]string{
			"bootstrap.servers": test.bootstrap, "schema.registry.url": test.urls,
			"security.protocol": "SASL_SSL", "sasl.mechanism": "PLAIN",
		}, &warnings)
		isSent := props["basic.auth.credentials.source"] != ""
		if err != nil || isSent != test.want || isSent != (warnings.Len() == 0) {
			t.Errorf("%+v: got %v, %v and the warnings %q", test, props, err, &warnings)
		}
	}
}
