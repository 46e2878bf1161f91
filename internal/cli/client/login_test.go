package client

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gregor/internal/auth/clientconfig"
	"gregor/internal/auth/sasl"
	"gregor/internal/config"
)

// A tool takes its credentials from sasl.jaas.config, or else from the KafkaClient section of a
// JAAS file. The path of that file comes from a property or from KAFKA_OPTS.
func TestCredentialsComeFromAPropertyOrAJAASFile(t *testing.T) {
	dir := t.TempDir()
	write := func(name, text string) string {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	alice := write("alice.conf",
		`KafkaClient { org.apache.kafka.common.security.scram.ScramLoginModule required username="alice" password="secret"; };`)
	bob := write("bob.conf",
		`KafkaClient { org.apache.kafka.common.security.plain.PlainLoginModule required username="bob" password="secret"; };`)
	server := write("server.conf",
		`KafkaServer { org.apache.kafka.common.security.plain.PlainLoginModule required username="admin" password="opensesame"; };`)
	inline := `org.apache.kafka.common.security.plain.PlainLoginModule required username="carol" password="secret";`
	for _, test := range []struct {
		opts  string
		props map[string]string
		want  string // the user name, or part of the error message
	}{
		{"", map[string]string{"sasl.jaas.config": inline}, "carol"},
		{"-Djava.security.auth.login.config=" + alice, map[string]string{"sasl.jaas.config": inline}, "carol"},
		{"-Xmx1g -Djava.security.auth.login.config=" + alice, nil, "alice"},
		{"-Djava.security.auth.login.config=" + alice, map[string]string{sasl.LoginConfigKey: bob}, "bob"},
		{"", nil, "sasl.jaas.config is not set"},
		{"", map[string]string{"sasl.jaas.config": `PlainLoginModule required username="alice";`},
			"sasl.jaas.config: the login configuration has no username and password"},
		{"", map[string]string{"sasl.jaas.config": `PlainLoginModule required password=opensesame"x`},
			"sasl.jaas.config: line 1, column 46"},
		{"", map[string]string{sasl.LoginConfigKey: server}, "section KafkaClient"},
		{"", map[string]string{sasl.LoginConfigKey: alice + ".missing"}, "java.security.auth.login.config"},
	} {
		t.Setenv("KAFKA_OPTS", test.opts)
		props, err := WithJava(test.props, config.UsesSASL)
		if err != nil {
			t.Fatal(err)
		}
		c, err := clientconfig.Credentials(props)
		if err != nil {
			if !strings.Contains(err.Error(), test.want) || strings.Contains(err.Error(), "opensesame") {
				t.Errorf("%v: %v, want %s", test.props, err, test.want)
			}
		} else if c.User != test.want || c.Password != "secret" {
			t.Errorf("%v: %v, want %s", test.props, c, test.want)
		}
	}
}
