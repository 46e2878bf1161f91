package apply

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"gregor/internal/admin/spec"
)

func noVariables(string) string { return "" }

func read(text string) (*File, error) { return readFile("-", strings.NewReader(text), noVariables) }

func TestJSONMayEscapeASlash(t *testing.T) {
	f, err := read(`{"groups": [{"name": "a\/b\\/c", "settings": {}}]}`)
	if err != nil || f.cluster.Groups[0].Name != `a/b\/c` {
		t.Errorf("got %+v and %v, want the group a/b\\/c", f, err)
	}
}

func TestFormsThatPeopleSaveMeanTheSame(t *testing.T) {
	const plain = "topics:\n  - name: \"0123\"\n    partitions: 3\n    settings:\n      cleanup.policy: compact,delete\n      preallocate: \"true\"\n"
	utf16 := "\xff\xfe" + strings.Join(strings.Split(plain, ""), "\x00") + "\x00"
	const want = `{"topics":[{"name":"0123","partitions":3,"replicas":0,"settings":{"cleanup.policy":"compact,delete","preallocate":"true"}}]}`
	for name, text := range map[string]string{
		"plain": plain, "BOM": "\ufeff" + plain, "UTF-16": utf16, "CRLF": strings.ReplaceAll(plain, "\n", "\r\n"),
		"documents": "---\n# nothing\n---\ntopics: []\n---\n" + plain + "...\n",
		"unquoted":  "topics:\n- {name: 0123, partitions: '3', settings: {cleanup.policy: [compact, delete], preallocate: true}}",
		"JSON": "{\n\t\"topics\": [{\"name\": \"0123\", \"partitions\": 3,\n" +
			"\t\t\"settings\": {\"cleanup.policy\": \"compact,delete\", \"preallocate\": true}}]\n}",
		"anchors": "x-a: &a {partitions: 9}\nx-b: &b {preallocate: true, cleanup.policy: delete}\n" +
			"topics:\n- <<: *a\n  name: 0123\n  partitions: 3\n  settings:\n    cleanup.policy: compact,delete\n    <<: [*b]\n",
	} {
		f, err := read(text)
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		if got, _ := json.Marshal(f.cluster); string(got) != want || f.cluster.ACLs != nil {
			t.Errorf("%s: got %s, want %s", name, got, want)
		}
	}
}

func TestMistakesAreReportedWithTheirLine(t *testing.T) {
	const topic, acl = "topics:\n  - name: a\n", "acls:\n  - principal: User:a\n"
	bomb := "x-0: &a0 {a: 1}\n"
	for i := range 12 {
		bomb += fmt.Sprintf("x-%d: &a%[1]d {<<: [%s]}\n", i+1, strings.Repeat(fmt.Sprintf("*a%d,", i), 9))
	}
	for _, c := range []struct{ text, want string }{
		{"# nothing\n", "describes nothing"},
		{"users: []\ntopics:\n", "line 2: topics is empty"},
		{"topic: []\n", "line 1: the file has no key topic; did you mean topics?"},
		{"topics:\n  a: {}\n", "line 2: topics must be a list"},
		{topic + "    replication-factor: 3\n", "line 3: a topic has no key replication-factor; did you mean replicas?"},
		{topic + "    partitions: 1\n    partitions: 2\n", "line 4: partitions is already in line 3"},
		{topic + "---\n" + topic, "line 5: topic a is already in line 2"},
		{topic + "    partitions: three\n", `line 3: partitions: "three" is not a whole number`},
		{topic + "    partitions: 0\n", "line 3: partitions"},
		{topic + "    settings:\n      retention.ms:\n", "line 4: retention.ms has no value"},
		{topic + "    settings:\n      retention: {ms: 1}\n", "line 4: retention must be a single value"},
		{topic + "    settings:\n      remote.log.restore: x\n", "line 4: remote.log.restore is internal"},
		{topic + "\tpartitions: 3\n", "line 3: this is not valid YAML: found a tab"},
		{topic + "    partitions: 3\n  - name: b\n   replicas: 1\n  - name: c\n", "line 5: this is not valid YAML"},
		{"settings:\n  a:\u00a01\n  b: 2\n", "line 2: this is not valid YAML"},
		{topic + "    settings: *missing\n", "line 3: this is not valid YAML: unknown anchor"},
		{topic + "  - name: null\n", "line 3: name has no value; if you mean the text null"},
		{topic + "  - name: a b\n", "line 3: name: Topic name is invalid"},
		{topic + "  - name: a.b\n  - name: a_b\n", "line 4: name: a_b collides"},
		{topic + "  - name: __consumer_offsets\n", "line 3: name: the brokers manage"},
		{topic + "  - partitions: 1\n", "line 3: a topic needs the key name"},
		{topic + "  - name: !ENV TOPIC\n", "line 3: name has the tag !ENV"},
		{"settings:\n  ssl.key.password: hunter2\n", "line 2: ssl.key.password is a secret"},
		{acl + "    topic: *\n", `line 3: this is not valid YAML: did not find expected alphabetic or numeric character; put a wildcard`},
		{acl + "    group: “g”\n    allow: Read\n", "line 3: group has a typographic character"},
		{acl + "    topic: t\n    allow: [Read, Reed]\n", `line 4: allow: "Reed" is none of`},
		{acl + "    topic: t\n    group: g\n    allow: Read\n", "line 2: an ACL needs exactly one"},
		{acl + "    topic: t\n    deny: []\n", "line 2: an ACL needs allow or deny"},
		{acl + "    cluster: false\n    allow: All\n", "line 3: cluster"},
		{"acls:\n  - {principal: alice, topic: t, allow: Read}\n", "line 2: principal: \"alice\" has no type; write User:alice"},
		{"quotas:\n  - user:\n    limits: {}\n", "line 2: user has no value"},
		{"quotas:\n  - user: a\n    limits: {producer_byte_rate: NaN}\n", `line 3: producer_byte_rate: "NaN" is not a number above 0`},
		{"users:\n  - name: a\n    password: hunter2\n", "line 3: a password does not belong"},
		{"users:\n  - name: a\n    password: {hunter2: x}\n", "line 3: a password does not belong"},
		{"users:\n  - name: a\n    password: {env: $hunter2}\n", "line 3: env: write only the name"},
		{"users:\n  - name: a\n    mechanisms: {SCRAM-SHA-256: 10}\n", "line 3: iterations"},
		{"settings: &a\n  <<: *a\n", "merges itself"},
		{bomb + "settings: *a12\n", "once its aliases are expanded"},
		{strings.Repeat("#", maxFileBytes+1), "is larger than 16"},
	} {
		_, err := read(c.text)
		if got := fmt.Sprint(err); !strings.Contains(got, c.want) || strings.Contains(got, "\n") || strings.Contains(got, "hunter2") {
			t.Errorf("for\n%.300s\ngot %v, want only %q", c.text, err, c.want)
		}
	}
}

func TestPasswordsComeFromVariablesAndFilesBesideTheFile(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{
		"bob": "\ufeff b c \r\n",
		"cluster.yaml": "users:\n- {name: a, password: {env: A}}\n- {name: b, password: {file: bob}}\n" +
			"- {name: c, password: {env: UNSET}}\n- {name: d, password: {file: missing}}\n",
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	f, err := readFile(filepath.Join(dir, "cluster.yaml"), nil, func(name string) string { return map[string]string{"A": "secret"}[name] })
	if err != nil {
		t.Fatal(err)
	}
	if users := f.cluster.Users; users[0].Password != "secret" || users[1].Password != " b c " {
		t.Errorf("got the passwords %q and %q", users[0].Password, users[1].Password)
	}
	if len(f.unreadable) != 2 || f.unreadable[0].line != 4 || f.unreadable[1].line != 5 {
		t.Errorf("got %v, want the lines 4 and 5 as unreadable", f.unreadable)
	}
}

func TestAnExportIsReadBackAsItWas(t *testing.T) {
	for _, name := range []string{
		"no", "null", "~", "1e3", "*", "0123", "0x1F", "1.50", "-", "a:", "a: b", "a #b", "<<",
		"<default>", "“a”", " a", "a\n\t\"\\\x00\u2028é",
	} {
		settings := map[string]string{"plugin.key": name}
		acl := spec.ACL{
			Principal: "User:" + name, Host: "::1", Operation: "TWO_PHASE_COMMIT", Permission: "DENY",
			Resource: "TRANSACTIONAL_ID", Pattern: "PREFIXED", Name: name,
		}
		want := spec.Cluster{
			Settings: settings, Topics: []spec.Topic{}, Groups: []spec.Group{{Name: name, Settings: settings}}, ACLs: []spec.ACL{acl},
			Quotas: []spec.Quota{{
				Entity: map[string]*string{"user": &name, "client-id": nil}, Limits: map[string]float64{"a": 1e21, "b": 0.5},
			}},
			Users: []spec.User{{Name: name, Iterations: map[string]int32{"SCRAM-SHA-256": 4096, "SCRAM-SHA-512": 8192}}},
		}
		text := format(&spec.Reading{Cluster: want})
		if f, err := read(text); err != nil || !reflect.DeepEqual(f.cluster, want) {
			t.Errorf("this is read as %+v, with the error %v:\n%s", f, err, text)
		}
	}
}

func FuzzParse(f *testing.F) {
	f.Add("topics:\n- &a {name: a, settings: {b: [c]}}\n- <<: *a\n---\nacls: [{principal: 'User:a', cluster: true, allow: All}]\n")
	f.Add("quotas: [{default: user, limits: {a: 1}}]\nusers: [{name: a, mechanisms: [SCRAM-SHA-256]}]\ngroups: [{name: g}]")
	f.Fuzz(func(t *testing.T, text string) {
		if strings.Contains(text, "password") {
			return // It would open any file.
		}
		if _, err := read(text); err != nil && !strings.HasPrefix(err.Error(), "standard input") {
			t.Errorf("the error does not name the file: %v", err)
		}
	})
}
