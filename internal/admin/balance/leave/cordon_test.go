package leave

import (
	"maps"
	"slices"
	"testing"

	"gregor/internal/config"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// describe fakes the DescribeConfigs result of a broker with three log directories. inFile is the
// list of cordoned directories in the broker's properties file.
func describe(inFile string, dynamic map[string]string) settings {
	synonyms := []kmsg.DescribeConfigsResponseResourceConfigConfigSynonym{{Value: &inFile, Source: kmsg.ConfigSourceStaticBrokerConfig}}
	s := settings{"log.dirs": {Value: new("/a, /b,/c")}, config.CordonKey: {Value: &inFile, ConfigSynonyms: synonyms}}
	for name, value := range dynamic {
		s[name] = kmsg.DescribeConfigsResponseResourceConfig{Value: &value, ConfigSynonyms: synonyms}
	}
	return s
}

func apply(dynamic map[string]string, changes []request.ConfigEdit) {
	for _, c := range changes {
		if c.Op == kmsg.IncrementalAlterConfigOpDelete {
			delete(dynamic, c.Name)
		} else {
			dynamic[c.Name] = *c.Value
		}
	}
}

func TestCordonIsTakenBackToWhatTheOperatorHad(t *testing.T) {
	all := []string{"/a", "/b", "/c"}
	for name, c := range map[string]struct {
		inFile, operators string
		dirs              []string
		want              string
	}{
		"a broker":                        {"", "", all, "*"},
		"a directory":                     {"", "", []string{"/b"}, "/b"},
		"beside the operator's":           {"", "/c", []string{"/b"}, "/b,/c"},
		"over the operator's":             {"", "/c", all, "/a,/b,/c"},
		"the operator has cordoned all":   {"", "*", all, "*"},
		"beside one in the file":          {"/a", "", []string{"/b"}, "/a,/b"},
		"the operator overrides the file": {"/a", "/c", all, "/a,/b,/c"},
	} {
		t.Run(name, func(t *testing.T) {
			before := map[string]string{}
			if c.operators != "" {
				before[config.CordonKey] = c.operators
			}
			dynamic := maps.Clone(before)
			apply(dynamic, describe(c.inFile, dynamic).cordoning(c.dirs))
			s := describe(c.inFile, dynamic)
			if dynamic[config.CordonKey] != c.want {
				t.Errorf("the cordon is %q, want %q", dynamic[config.CordonKey], c.want)
			}
			if again := s.cordoning(c.dirs); len(again) > 0 {
				t.Errorf("a second run changes %v, want nothing", again)
			}
			apply(dynamic, s.uncordoning(s.marked(c.dirs)))
			if !maps.Equal(dynamic, before) {
				t.Errorf("the settings are %v in the end, want %v", dynamic, before)
			}
		})
	}
}

// A broker's list of cordoned log directories names a directory that it no longer has. Apache Kafka
// then shows the list only as a config synonym, and ignores the broker's other dynamic settings.
// The stale entry must still be found and removed.
func TestCordonThatIsNotInForceIsRemoved(t *testing.T) {
	dynamic := map[string]string{config.CordonKey: "/b,/gone", markOf("/gone"): "true"}
	stored := kmsg.DescribeConfigsResponseResourceConfigConfigSynonym{Value: new("/b,/gone"), Source: kmsg.ConfigSourceDynamicBrokerConfig}
	s := describe("", nil)
	s[config.CordonKey] = kmsg.DescribeConfigsResponseResourceConfig{
		Value:          new(""),
		ConfigSynonyms: []kmsg.DescribeConfigsResponseResourceConfigConfigSynonym{stored},
	}
	apply(dynamic, s.forgetting("/gone/"))
	if want := map[string]string{config.CordonKey: "/b"}; !maps.Equal(dynamic, want) {
		t.Errorf("the settings are %v, want %v", dynamic, want)
	}
}

func TestDirectoryIsFoundHoweverItIsWritten(t *testing.T) {
	entries := []string{"/disk1/kafka/", "/disk10/kafka", "./data", "disk2/data", `C:\logs`}
	for dir, want := range map[string][]string{
		"/disk1/kafka":     {"/disk1/kafka/"},
		"/disk10//kafka/":  {"/disk10/kafka"},
		"/opt/kafka/data":  {"./data"},
		"/opt/disk2/data":  {"disk2/data"},
		"data":             {"./data"},
		`C:\logs\`:         {`C:\logs`},
		"/disk1":           nil,
		"/opt/metadata":    nil,
		"/mnt/disk1/kafka": nil,
	} {
		if got := entriesFor(entries, dir); !slices.Equal(got, want) {
			t.Errorf("%s is %q, want %q", dir, got, want)
		}
	}
}

func TestADirectoryWithACommaIsFoundAndCordoned(t *testing.T) {
	s := settings{"log.dirs": {Value: new("/a,file:///Acme%2CInc")}}
	dynamic := map[string]string{}
	apply(dynamic, s.cordoning(entriesFor(s.logDirs(), "/Acme,Inc")))
	if got := dynamic[config.CordonKey]; got != "file:///Acme%2CInc" {
		t.Errorf("the cordon is %q, want the entry of log.dirs", got)
	}
}
