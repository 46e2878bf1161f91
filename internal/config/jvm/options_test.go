package jvm

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"gregor/test/kit"
)

type pairs = map[string]string

// read writes the files to a temporary directory, and then reads the JVM options from env. In both,
// "DIR" is replaced with the path of that directory.
func read(t *testing.T, p Program, env, files pairs) Options {
	t.Helper()
	dir := t.TempDir()
	withDir := strings.NewReplacer("file://DIR", kit.FileURL(dir), "DIR", filepath.ToSlash(dir)).Replace
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(withDir(text)), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return Read(p, func(name string) string { return withDir(env[name]) })
}

func texts(options Options) []string {
	var all []string
	for _, o := range options {
		all = append(all, string(o.Kind)+" "+o.Name+"="+o.Value)
	}
	return all
}

// The environment variables with JVM options are listed in increasing order of precedence. Each
// parsed option must record which variable it came from.
func TestLaterVariablesOverrideEarlierVariables(t *testing.T) {
	env := pairs{}
	for _, name := range []string{
		"JAVA_TOOL_OPTIONS", "JDK_JAVA_OPTIONS", "SERVER_JVMFLAGS", "JVMFLAGS", "KAFKA_HEAP_OPTS", "KAFKA_JVM_PERFORMANCE_OPTS",
		"KAFKA_GC_LOG_OPTS", "KAFKA_JMX_OPTS", "KAFKA_LOG4J_OPTS", "KAFKA_OPTS", "EXTRA_ARGS", "_JAVA_OPTIONS",
	} {
		env[name] = "-Da=first -Da=" + name
		if got, want := read(t, ZooKeeperServer, env, nil), (Options{{System, "a", name, name}}); !slices.Equal(got, want) {
			t.Errorf("got %v, want %v", got, want)
		}
	}
}

func TestVariablesOfOtherPrograms(t *testing.T) {
	env := pairs{"EXTRA_ARGS": "-Dextra", "CLIENT_JVMFLAGS": "-Dclient", "SERVER_JVMFLAGS": "-Dserver"}
	for p, want := range map[Program][]string{Tool: nil, Broker: {"system extra="}, ZooKeeperShell: {"system client="}} {
		if got := texts(read(t, p, env, nil)); !slices.Equal(got, want) {
			t.Errorf("program %d: got %q, want %q", p, got, want)
		}
	}
}

func TestEachFormOfOptionIsRecognized(t *testing.T) {
	for _, c := range []struct {
		variable, text string
		files          pairs
		want           []string
	}{
		{"KAFKA_OPTS", "-Xmx1g\t-Da=\"b\"\n-Dc -Dd==e\r", nil, []string{`system a="b"`, "system c=", "system d==e"}},
		{"KAFKA_OPTS", `-Da=it's`, nil, []string{"system a=it's"}},
		{"KAFKA_OPTS", `"-Da=b -Dc=d"`, nil, []string{"system a=b", "system c=d"}},
		{"KAFKA_OPTS", `-Da="b, c" -Dd=e`, nil, []string{"system a=b, c", "system d=e"}},
		{"KAFKA_OPTS", "--add-opens java.base/x=y –Da.b=c", nil, []string{"stray –Da.b="}},
		{"EXTRA_ARGS", "-name kafkaServer -loggc -javaagent:/opt/jmx.jar=7071:/a.yml -agentlib:jdwp=x",
			nil, []string{"agent jmx.jar=", "agent jdwp="}},
		{"JAVA_TOOL_OPTIONS", `-Da='b "c'd "-De=f\ g"`, nil, []string{`system a=b "cd`, `system e=f\ g`}},
		{"_JAVA_OPTIONS", `-Da="secret`, nil, []string{"unreadable _JAVA_OPTIONS=a quote is not closed"}},
		{"JDK_JAVA_OPTIONS", "-Da=1 @DIR/args -Dz=1", pairs{
			"args": "\ufeff# -Dno=1\r\n-Da=\"x #\\\r\n   y\\t\\\\\" # -Dno=2\r-Db=c:\\d -Dz=2 '-De=open\n-Df",
		},
			[]string{"system a=x #y\t\\", `system b=c:\d`, "system z=1", "system e=open", "system f="}},
		{"KAFKA_OPTS", "@DIR/args", pairs{"args": "-XX:VMOptionsFile=DIR/vm", "vm": "-Da='b c'\n"}, []string{"system a=b c"}},
	} {
		if got := texts(read(t, Broker, pairs{c.variable: c.text}, c.files)); !slices.Equal(got, c.want) {
			t.Errorf("%s=%s:\n got %q\nwant %q", c.variable, c.text, got, c.want)
		}
	}
}

// An include line is replaced by the file's content, which overrides the lines before it but not
// those after it.
func TestIncludesAreExpandedInPlace(t *testing.T) {
	files := pairs{
		"a b":        "one=first\ntwo=first\ninclude ${which}.security\ntwo=x, \\\r\n  y \ninclude=DIR/last",
		"x.security": "one=included\ntwo=included", "last": "three=3",
	}
	for _, name := range []string{"'DIR/a b'", "'=DIR/a b'", "file:DIR/a%20b", "=file://DIR/a%20b", "'${dir}/a b'"} {
		options := read(t, Tool, pairs{"JAVA_TOOL_OPTIONS": "-Dwhich=x -Ddir=DIR -Djava.security.properties=" + name}, files)
		if got, want :=
			texts(options[3:]), []string{"security one=included", "security two=x, y", "security three=3"}; !slices.Equal(got, want) {
			t.Errorf("%s: got %q, want %q", name, got, want)
		}
	}
}

func TestUnreadableSourcesAreReported(t *testing.T) {
	files := pairs{
		"circle": "include circle", "args": "@DIR/args", "large": strings.Repeat(" ", maxFileBytes+1), "includes": "include missing",
		"cut": "-Xmx1g#heap\n-Dadmin.password=a#bcdef",
	}
	for text, want := range map[string]string{
		"@DIR/missing": "missing", "@DIR/args": "nested", "@DIR/large": "larger", "@DIR/cut": "in quotes",
		"-Djava.security.properties=DIR/circle":              "includes itself",
		"-Djava.security.properties=DIR/includes":            "missing",
		"-Djava.security.properties=http://u:p@127.0.0.1:1/": "copy the file",
	} {
		options := read(t, Tool, pairs{"KAFKA_OPTS": text}, files)
		if last := options[len(options)-1]; last.Kind != Unreadable || !strings.Contains(last.Value, want) {
			t.Errorf("%s: got %v, want %q", text, last, want)
		}
	}
}

// FuzzWords tests the three functions that split JVM options into words. None may panic or return
// more bytes than it was given. For input without quotes or "#", all three must agree.
func FuzzWords(f *testing.F) {
	for _, seed := range []string{`-Da="b c" 'd`, "\"'-Da b'\"", "# a\n\"b\\\n c\\", `""`, "-cp", "file://%"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		Path(text)
		inShell := shellWords(text)
		quoted, _ := quotedWords(text)
		inFile, _ := fileWords(text)
		for _, words := range [][]string{inShell, quoted, inFile} {
			if len(strings.Join(words, "")) > len(text) || !strings.ContainsAny(text, `"'#`) && !slices.Equal(words, inShell) {
				t.Errorf("%q is split into %q", text, words)
			}
		}
	})
}

func TestPolicyOfTheSystem(t *testing.T) {
	dir := t.TempDir()
	for name, text := range (pairs{"policy": "a=system", "yes": "a=own\nsecurity.useSystemPropertiesFile=true", "no": "a=own"}) {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for _, c := range []struct{ file, policy, want string }{
		{"yes", "policy", "system"},
		{"no", "policy", "own"},
		{"yes", "missing", "own"},
		{"yes -Djava.security.disableSystemPropertiesFile=true", "policy", "own"},
	} {
		env := pairs{"KAFKA_OPTS": "-D" + SecurityFile + "=" + filepath.Join(dir, c.file)}
		r := reader{getenv: func(name string) string { return env[name] }, systemPolicy: filepath.Join(dir, c.policy)}
		if got := r.read(Tool); !slices.Contains(texts(got), "security a="+c.want) || got.index(Unreadable, SecurityFile) >= 0 {
			t.Errorf("%v: got %v", c, got)
		}
	}
}
