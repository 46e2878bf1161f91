package sasl

import (
	"maps"
	"strings"
	"testing"
)

func TestJAASSettingYieldsItsOptions(t *testing.T) {
	for text, want := range map[string]map[string]string{
		PlainModule + ` required username="alice" password="secret";`: {"username": "alice", "password": "secret"},
		ScramModule + ` REQUIRED username='a b' password='x"y=z;';`:   {"username": "a b", "password": `x"y=z;`},
		PlainModule + ` required password=p1-$x username=u;`:          {"username": "u", "password": "p1-$x"},
		PlainModule + ` required username="q\"u" password="back\\sl\ash\101\0601";`: {
			"username": `q"u`, "password": "back\\sl\ashA01",
		},
		PlainModule + " required\n  username=\"admin\" \\ = x\n user_alice = \"s\\t\" ;": {
			"username": "admin", "user_alice": "s\t", `\`: "x",
		},
		" /* users */ " + PlainModule + ` required // all` + "\n" + `user_a="//";`: {"user_a": "//"},
		`"` + PlainModule + `" sufficient "user_b c"="ü" x="";`:                    {"user_b c": "ü", "x": ""},
	} {
		m, err := ParseJAAS(text)
		if err != nil || !maps.Equal(m.Options, want) || m.Class != PlainModule && m.Class != ScramModule {
			t.Errorf("%s: %+q, %v", text, m, err)
		}
	}
}

// A JAAS syntax error must give the line and column, but must not reveal any part of a password.
func TestJAASErrorsGiveThePositionButNoPassword(t *testing.T) {
	for text, want := range map[string]string{
		"":               "no login module",
		"// only a note": "no login module",
		"Login":          "line 1, column 6: the word required",
		"Login needed;":  "line 1, column 7: the word required",
		`Login required username="alice" password`:                       "line 1, column 41: an equals sign",
		"Login required\n username=alice\n password=\"opensesame;":       "line 3, column 11: a quote is not closed",
		"Login required password=\"open\nsesame\";":                      "line 1, column 25: a quote is not closed on its line",
		`Login required password=open//sesame;`:                          "line 1, column 25: a value with // or /* must be in quotes",
		`Login required password="open"sesame;`:                          "line 1, column 37: an equals sign",
		`Login required password=;`:                                      "line 1, column 25: an option has no value",
		`Login required password="opensesame"; Login required user=x;`:   "line 1, column 39: there is more",
		`KafkaServer { Login required password=opensesame; };`:           "line 1, column 13: the word required",
		`Login required username="alice" password="opensesame" ; sesame`: "line 1, column 57: there is more",
	} {
		_, err := ParseJAAS(text)
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "sesame") {
			t.Errorf("%s: %v, want %s", text, err, want)
		}
	}
}

func TestJAASFileYieldsItsSections(t *testing.T) {
	sections, err := ParseJAASFile(`
/* Kafka's own example, and one with two modules. */
KafkaServer {
    org.apache.kafka.common.security.plain.PlainLoginModule required
    username="admin"
    password="admin-secret"
    user_admin="admin-secret"
    user_alice="alice-secret";
};
sasl_plaintext.KafkaServer {
    org.apache.kafka.common.security.scram.ScramLoginModule required username=admin password=x;
    org.apache.kafka.common.security.plain.PlainLoginModule required user_bob="{};";
};
KafkaClient {};
`)
	if err != nil || len(sections) != 3 {
		t.Fatal(sections, err)
	}
	if m := sections["KafkaServer"]; len(m) != 1 || m[0].Options["user_alice"] != "alice-secret" || len(m[0].Options) != 4 {
		t.Errorf("%v", m)
	}
	if m := sections["sasl_plaintext.KafkaServer"]; len(m) != 2 ||
		m[0].Options["username"] != "admin" || m[1].Options["user_bob"] != "{};" {
		t.Errorf("%v", m)
	}
	for text, want := range map[string]string{
		`KafkaServer`: "line 1, column 12: a { must follow",
		`KafkaServer { Login required password=opensesame;`:     "column 50: expected the class of a login module",
		"KafkaServer {\n Login required password=opensesame };": "line 2, column 37: an option such as",
		"KafkaServer { Login required password=opensesame; }":   "column 52: a section must end",
		"A {}; A {};":                   "a section is there twice",
		`Login required username=alice`: "line 1, column 7: a { must follow",
		`= {};`:                         "must begin with its name",
	} {
		if _, err := ParseJAASFile(text); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "sesame") {
			t.Errorf("%s: %v, want %s", text, err, want)
		}
	}
}

func FuzzJAAS(f *testing.F) {
	f.Add(PlainModule + ` required username="alice" password="sec\"ret\101" user_x='y' /* z */;`)
	f.Add("KafkaServer { Login required a=b; };")
	f.Fuzz(func(t *testing.T, text string) {
		if m, err := ParseJAAS(text); err == nil {
			// Quoting the parsed values and parsing them again must give the same result.
			again := quote(m.Class) + " required"
			for name, value := range m.Options {
				again += " " + quote(name) + "=" + quote(value)
			}
			if n, err := ParseJAAS(again + ";"); err != nil || n.Class != m.Class || !maps.Equal(m.Options, n.Options) {
				t.Errorf("%q was read as %q, and then as %q, %v", text, m, n, err)
			}
		}
		_, _ = ParseJAASFile(text)
	})
}

func quote(s string) string {
	return `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`, "\n", `\n`, "\r", `\r`).Replace(s) + `"`
}
