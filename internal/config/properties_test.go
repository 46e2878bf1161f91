package config

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"gregor/internal/base/properties"
)

func TestPropertiesFilesAreReadAsInJava(t *testing.T) {
	path := filepath.Join(t.TempDir(), "server.properties")
	text := "# a comment\n! another\nlog.dirs=/a,\\\n   /b  \nnode.id : 3\nbroker.rack=${HOME}\nempty=\nnode.id=4\n\u00fc=\u00e4\nwin=C:\\\\data\n"
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	got, err := ReadProperties(path)
	want := map[string]string{
		"log.dirs": "/a,/b  ", "node.id": "4", "broker.rack": "${HOME}", "empty": "", "\u00fc": "\u00e4", "win": "C:\\data",
	}
	if err != nil || !maps.Equal(got, want) {
		t.Errorf("%v, %v", got, err)
	}
	if _, err := ReadProperties(path + "x"); !os.IsNotExist(err) {
		t.Error(err)
	}
}

// Whitespace around the value of a known setting is trimmed. The value of an unknown key, such as a
// plug-in's, is kept as it is.
func TestTypedValuesAreTrimmed(t *testing.T) {
	v := parse(t, map[string]string{
		"log.dirs": " /a , /b\t", "broker.rack": "r1 ", "num.partitions": "3 \f", "compression.type": "zstd  ", "plugin.separator": ", ",
	})
	if !slices.Equal(v.LogDirs(), []string{"/a", "/b"}) || v.String("broker.rack") != "r1" ||
		v.Int("num.partitions") != 3 || v.String("compression.type") != "zstd" {
		t.Errorf("%q %q %d %q", v.LogDirs(), v.String("broker.rack"), v.Int("num.partitions"), v.String("compression.type"))
	}
	if text, _ := v.Text("plugin.separator"); text != ", " {
		t.Errorf("%q", text)
	}
}

func TestClientPropertiesAreTrimmed(t *testing.T) {
	path := filepath.Join(t.TempDir(), "client.properties")
	if err := os.WriteFile(path,
		[]byte("security.protocol=SSL \r\nsasl.jaas.config=Login required \\\r\n  password=\"p\xe4\";\r\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	got, err := ReadClientProperties(path, nil)
	if want := map[string]string{"security.protocol": "SSL", "sasl.jaas.config": "Login required password=\"p\u00e4\";"}; err != nil ||
		!maps.Equal(got, want) {
		t.Errorf("%q, %v", got, err)
	}
}

func TestCommandLinePairsOverrideProperties(t *testing.T) {
	props := map[string]string{"a": "1"}
	if err := Override(props, []string{"a=2", "b=x=y", "c="}); err != nil {
		t.Fatal(err)
	}
	if want := map[string]string{"a": "2", "b": "x=y", "c": ""}; !maps.Equal(props, want) {
		t.Errorf("%v", props)
	}
	if err := Override(props, []string{"novalue"}); err == nil || !strings.Contains(err.Error(), "novalue") {
		t.Error(err)
	}
}

// FuzzBroker checks that ParseBroker never panics, and that it accepts the settings that it has
// returned.
func FuzzBroker(f *testing.F) {
	f.Add([]byte("node.id=1\nlisteners=PLAINTEXT://:9092,CONTROLLER://:9093\ncontroller.listener.names=CONTROLLER\n"))
	f.Add([]byte("broker.id=0\nlog.dirs=/a,/b\nlog.retention.hours=-1\nmax.connections.per.ip.overrides=a:1,[::1]:2"))
	f.Add([]byte("a=\\u00e4\\\n b"))
	f.Add([]byte("controller.quorum.voters=1@a:1\nprocess.roles=broker,controller"))
	f.Fuzz(func(t *testing.T, data []byte) {
		props, err := properties.Parse(data)
		if err != nil {
			return
		}
		v, _, err := ParseBroker(props)
		if err != nil {
			return
		}
		if _, _, err := ParseBroker(v.Static()); err != nil {
			t.Errorf("%v: %v", v.Static(), err)
		}
		NewLive(v).DescribeBroker()
	})
}
