package loginconfig

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"unicode/utf16"

	"gregor/internal/auth/sasl"
	"gregor/internal/config"
	"gregor/internal/config/jvm"
	"gregor/test/kit"
)

func write(t *testing.T, name, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func section(name, options string) string {
	return name + " {\n " + sasl.PlainModule + " required " + options + ";\n};\n"
}

// withOptions converts JVM options, each given as NAME=VALUE, to broker properties.
func withOptions(lines ...string) map[string]string {
	var options jvm.Options
	for _, line := range lines {
		name, value, _ := strings.Cut(line, "=")
		kind := jvm.System
		if k := config.LookupJava(name); k != nil && k.Kind == "only security" {
			kind = jvm.Security
		}
		options = append(options, jvm.Option{Kind: kind, Name: name, Value: value})
	}
	props := map[string]string{}
	config.AddJava(props, options)
	return props
}

// outcome returns the value of the option "p" in the JAAS section KafkaServer, or the text of the
// error if the section cannot be loaded.
func outcome(props map[string]string) string {
	modules, _, err := Section(props, "own.KafkaServer", "KafkaServer")
	if err != nil {
		return "error: " + err.Error()
	}
	return modules[0].Options["p"]
}

func matches(got, want string) bool {
	if part, isError := strings.CutPrefix(want, "error: "); isError {
		return strings.HasPrefix(got, "error: ") && strings.Contains(got, part) && !strings.Contains(got, "sesame")
	}
	return got == want
}

func TestSystemPropertiesAreFilledInOrRefused(t *testing.T) {
	for _, c := range []struct{ value, option, want string }{
		{"${admin.password}", "admin.password=real", "real"},
		{"a${x}b${x}${/}", "x=1", "a1b1" + string(os.PathSeparator)},
		{"${x}", "x=a${y}", "a${y}"},
		{"${user.home}", "user.home=/home/kafka", "/home/kafka"},
		{"${{self}}${x}", "x=1", "${{self}}1"},
		{"${x}${open", "x=1", "1${open"},
		{"", "x=1", ""},
		{"${admin.password}", "policy.expandProperties=false", "${admin.password}"},
		{"${admin.password}", "x=sesame", "error: option p: ${admin.password} is not a system property"},
		{"open${sesame}", "x=1", "error: ${...} is not a system property"},
		{"${file:/run/secrets:admin}", "x=1", "error: config.providers work only in the setting"},
		{"${x}", "x=", "error: is empty"},
		{"${x}", "x=${ADMIN_PASSWORD}", "error: ${ADMIN_PASSWORD} is not replaced"},
		{"{{ admin_password }}", "x=1", "error: is not replaced"},
	} {
		file := write(t, "jaas.conf", section("KafkaServer", `q="sesame" p="`+c.value+`"`)+section("Unused", `p="${unknown}"`))
		if got := outcome(withOptions(sasl.LoginConfigKey+"="+file, c.option)); !matches(got, c.want) {
			t.Errorf("%s with %s: %s, want %s", c.value, c.option, got, c.want)
		}
	}
}

func TestFileIsReadAsPeopleSaveIt(t *testing.T) {
	text := "// users\n/ old\nown.KafkaServer {};\n" + section("KafkaServer", "p=\"grün\"\n /p=\"old\" p=\"older\"\n")
	utf16LE := "\xff\xfe"
	for _, unit := range utf16.Encode([]rune(text)) {
		utf16LE += string([]byte{byte(unit), byte(unit >> 8)})
	}
	for form, data := range map[string]string{
		"UTF-8": text, "byte order mark": "\ufeff" + text, "UTF-16": utf16LE, "Latin-1": strings.ReplaceAll(text, "ü", "\xfc"),
		"CRLF": strings.ReplaceAll(text, "\n", "\r\n"), "CR": strings.ReplaceAll(text, "\n", "\r"),
	} {
		if got := outcome(map[string]string{sasl.LoginConfigKey: write(t, "jaas.conf", data)}); got != "grün" {
			t.Errorf("%s: %s, want grün", form, got)
		}
	}
}

func TestFilesAreFoundAsInJava(t *testing.T) {
	const named = sasl.LoginConfigKey + "="
	general := write(t, "a b.conf", section("KafkaServer", "p=general"))
	own := write(t, "own.conf", section("own.KafkaServer", "p=own"))
	home := filepath.Dir(write(t, ".java.login.config", section("KafkaServer", "p=home")))
	for _, c := range []struct {
		options []string
		want    string
	}{
		{[]string{named + kit.FileURL(general)}, "general"},
		{[]string{named + "${dir}/own.conf", "dir=" + filepath.Dir(own)}, "own"},
		{[]string{named + general, "login.config.url.1=file:" + own}, "own"},
		{[]string{named + "=" + general, "login.config.url.1=file:" + own}, "general"},
		{[]string{named + own, "login.config.url.1=file:" + general, "policy.allowSystemProperty=false"}, "general"},
		{[]string{"login.config.url.1=file:" + general, "login.config.url.2=file:" + own}, "own"},
		{[]string{"user.home=" + home}, "home"},
		{[]string{"user.home=" + home, named + general}, "general"},
		{[]string{named + general, "login.config.url.1=file:" + general}, "error: both have the section KafkaServer"},
		{[]string{named + "https://localhost/jaas.conf"}, "error: a URL with https is not supported"},
		{[]string{named + write(t, "huge", strings.Repeat(" ", maxFileBytes+1))}, "error: is larger than"},
		{[]string{named + write(t, "client", section("KafkaClient", ""))}, "error: has no section own.KafkaServer or KafkaServer"},
		{nil, "error: " + ErrNoFile.Error()},
	} {
		if got := outcome(withOptions(c.options...)); !matches(got, c.want) {
			t.Errorf("%q: %s, want %s", c.options, got, c.want)
		}
	}
}

func TestModulesThatAskForMoreAreRefused(t *testing.T) {
	const ldap = "com.sun.security.auth.module.LdapLoginModule"
	for _, c := range []struct{ class, option, key, list, want string }{
		{class: sasl.PlainModule, option: "user_ldap"},
		{class: sasl.ScramModule, option: "serviceName"},
		{class: sasl.PlainModule, option: "user_dn_template", want: "another product"},
		{class: sasl.OAuthModule, option: "oauth.jwks.endpoint.uri", want: "another product"},
		{class: sasl.OAuthModule, option: "publicKeyPath", want: "another product"},
		{class: sasl.OAuthModule, option: "sasl.oauthbearer.expected.audience", want: "is a setting"},
		{class: "com.example.Login", want: ErrUnknownModule.Error()},
		{class: ldap, want: "it is in " + disallowedKey},
		{class: ldap, key: disallowedKey, want: ErrUnknownModule.Error()},
		{class: sasl.PlainModule, key: disallowedKey, list: "x, " + sasl.PlainModule, want: "it is in " + disallowedKey},
		{class: sasl.PlainModule, key: allowedKey, list: sasl.ScramModule, want: "add it to " + allowedKey},
		{class: sasl.ScramModule, key: allowedKey, list: sasl.ScramModule},
	} {
		err := Check(map[string]string{c.key: c.list}, []sasl.LoginModule{{Class: c.class, Options: map[string]string{c.option: "sesame"}}})
		if (err == nil) != (c.want == "") || err != nil && !matches("error: "+err.Error(), "error: "+c.want) {
			t.Errorf("%+v: %v", c, err)
		}
		if errors.Is(err, ErrUnknownModule) != (c.want == ErrUnknownModule.Error()) {
			t.Errorf("%+v: %v is taken for an unknown module, or the other way round", c, err)
		}
	}
}

func FuzzExpand(f *testing.F) {
	f.Add("a${x}${{y}}${/}${z")
	f.Fuzz(func(t *testing.T, text string) {
		got, err := expand(text, map[string]string{"x": "1"})
		if !strings.Contains(text, "${") && (got != text || err != nil) {
			t.Errorf("%q became %q, %v", text, got, err)
		}
		if err == nil && !strings.Contains(text, "${{") && strings.HasPrefix(got, "${x}") && strings.HasPrefix(text, "${x}") {
			t.Errorf("%q became %q", text, got)
		}
		_, _ = expandOption(text, nil)
	})
}

// TestHomeFileNeedsJavaOptions checks that ~/.java.login.config is used only if Java's options were
// read from the environment. An embedded broker does not read them, so it ignores the file.
func TestHomeFileNeedsJavaOptions(t *testing.T) {
	home := filepath.Dir(write(t, ".java.login.config", section("KafkaServer", "p=home")))
	t.Setenv("HOME", home)
	props := map[string]string{}
	if _, _, err := Section(props, "KafkaServer"); err != ErrNoFile {
		t.Errorf("without Java's options: %v", err)
	}
	config.AddJava(props, jvm.Read(jvm.Broker, func(name string) string { return map[string]string{"HOME": home}[name] }))
	if got := outcome(props); got != "home" {
		t.Errorf("with them: %s", got)
	}
}
