package client

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gregor/internal/cli/tool"
)

// An unsupported or invalid security setting causes an error that names the setting. It is never
// ignored.
func TestSecurityIsUnderstoodOrRefused(t *testing.T) {
	jaas := `sasl.jaas.config=X required username="u" password="p";`
	dir := t.TempDir()
	jks := filepath.Join(dir, "store.jks")
	if err := os.WriteFile(jks, []byte{0xfe, 0xed}, 0o600); err != nil {
		t.Fatal(err)
	}
	for _, test := range []struct {
		lines []string
		want  string // the setting that the error must name; "" means no error
	}{
		{[]string{"security.protocol=PLAINTEXT"}, ""},
		{[]string{"security.protocol=plaintext"}, ""},
		{[]string{"security.protocol=SSL"}, ""},
		{[]string{"security.protocol=SASL_PLAINTEXT", "sasl.mechanism=PLAIN", jaas}, ""},
		{[]string{"security.protocol=SASL_SSL", "sasl.mechanism=SCRAM-SHA-512", jaas}, ""},
		{[]string{"security.protocol=TLS"}, "security.protocol"},
		{[]string{"security.protocol=SASL_PLAINTEXT", jaas}, "sasl.mechanism"},
		{[]string{"security.protocol=SASL_PLAINTEXT", "sasl.mechanism=SCRAM-SHA-1", jaas}, "sasl.mechanism"},
		{[]string{"security.protocol=SASL_PLAINTEXT", "sasl.mechanism=PLAIN"}, "sasl.jaas.config"},
		{[]string{"security.protocol=SSL", "ssl.truststore.location=" + jks}, "ssl.truststore.location"},
		{[]string{"security.protocol=SSL", "ssl.keystore.type=PKCS12", "ssl.keystore.location=" + jks}, "ssl.keystore.location"},
		{[]string{"security.protocol=SSL", "ssl.truststore.type=PEM", "ssl.truststore.location=" + jks + ".missing"},
			"ssl.truststore.location"},
		{[]string{"request.timeout.ms=soon"}, "request.timeout.ms"},
		{[]string{"default.api.timeout.ms=-1"}, "default.api.timeout.ms"},
	} {
		client, err := New(tool.IO{}, "localhost:9092", tool.KeyValues(test.lines))
		if client != nil {
			client.Close()
		}
		switch {
		case test.want == "" && err != nil:
			t.Errorf("%v: %v", test.lines, err)
		case test.want != "" && (err == nil || !strings.Contains(err.Error(), test.want)):
			t.Errorf("%v: error %v does not name %s", test.lines, err, test.want)
		}
	}
}

func TestBootstrapAddressesNeedAHostAndAPort(t *testing.T) {
	for list, want := range map[string]string{
		"localhost:9092":             "localhost:9092",
		"a:1, b:2,":                  "a:1 b:2",
		"PLAINTEXT://a:1":            "a:1",
		"[::1]:9092":                 "[::1]:9092",
		"":                           "error",
		"localhost":                  "error",
		"localhost:0":                "error",
		"localhost:65536":            "error",
		":9092":                      "error",
		"localhost:kafka,other:9092": "error",
	} {
		seeds, err := ParseBootstrap(list)
		got := strings.Join(seeds, " ")
		if err != nil {
			got = "error"
		}
		if got != want {
			t.Errorf("%q: %s (%v), want %s", list, got, err, want)
		}
	}
}
