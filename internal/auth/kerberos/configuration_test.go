package kerberos

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jcmturner/gokrb5/v8/config"

	"gregor/test/kit"
)

func write(t testing.TB, path, text string) string {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// settingsOf builds Settings from alternating names and values.
func settingsOf(pairs ...string) Settings {
	return func(name string) string {
		if at := slices.Index(pairs, name); at >= 0 {
			return pairs[at+1]
		}
		return ""
	}
}

// summary loads the Kerberos configuration, and formats its default realm, that realm's KDCs, the
// permitted encryption types and the clock skew. If loading fails, it returns the error text.
func summary(s Settings) string {
	c, err := readConfiguration(s)
	if err != nil {
		return err.Error()
	}
	var kdcs []string
	for _, r := range c.Realms {
		if r.Realm == c.LibDefaults.DefaultRealm {
			kdcs = r.KDC
		}
	}
	return fmt.Sprint(c.LibDefaults.DefaultRealm, " ", kdcs, " ", c.LibDefaults.PermittedEnctypeIDs, " ", c.LibDefaults.Clockskew)
}

func TestFilesOfRealSystemsAreReadInAllEncodings(t *testing.T) {
	for name, want := range map[string]string{
		"debian":          "EXAMPLE.COM [kdc1.example.com:88 kdc2.example.com:88] [18 17 20 19] 5m0s",
		"rhel":            "EXAMPLE.COM [kdc1.example.com:88] [20 18] 5m0s",
		"ipa":             "EXAMPLE.COM [kdc1.example.com:88] [18 17 20 19] 5m0s",
		"activedirectory": "EXAMPLE.COM [kdc1.example.com:88 kdc2.example.com:88] [18 17 20 19] 2m0s",
		"cloudera":        "EXAMPLE.COM [kdc1.example.com:88] [18] 5m0s",
	} {
		data, err := os.ReadFile(filepath.Join("testdata", name+".conf"))
		if err != nil {
			t.Fatal(err)
		}
		text := string(data)
		utf16 := "\xff\xfe" + strings.Join(strings.Split(text, ""), "\x00") + "\x00"
		for i, saved := range []string{
			text, "\ufeff" + strings.ReplaceAll(text, "\n", "\r\n"), strings.ReplaceAll(text, "\n", "\r"), utf16, "# \xe4\n" + text,
		} {
			if got := summary(settingsOf(ConfigKey, write(t, filepath.Join(t.TempDir(), "krb5.conf"), saved))); got != want {
				t.Errorf("%s in form %d: got %s, want %s", name, i, got, want)
			}
		}
	}
}

func TestProfilesAreParsedAsInMITAndJava(t *testing.T) {
	const a = "[libdefaults]|default_realm = A|"
	for text, want := range map[string]string{ // | ends a line
		"a note|  [ LibDefaults ] |\tdefault_realm\t=\tA\t":                  "A []",
		a + "default_realm = B|[libdefaults]|default_realm = C":              "A []",
		`[libdefaults]|default_realm = "A \"#1\"" rest`:                      `A "#1" []`,
		"[libdefaults]|; note|default_realm = 'A'":                           "A []",
		"[libdefaults]|default_realm =|default_realm = A # note":             "A []",
		a + "include = x|B = {|default_realm = B|}":                          "A []",
		a + "[realms]|A = {|kdc = a|}|A = { # note|kdc = [::1], ::2 tcp/b:1": "A [a:88 [::1]:88 [::2]:88 b:1]",
		a + "[realms]|A =|{ kdc = a|kdc = https://b/KdcProxy|}":              "A [a:88]",
		a + "[realms]|A = {|kdc* = a|kdc = b|}":                              "A [a:88]",
		a + "[realms]|A* = {|kdc = a|}|A = {|kdc = b|}":                      "A [a:88]",
		a + "[realms]|A = {|kdc = a|}*|A = {|x = {|}|kdc = b|}":              "A [a:88]",
		a + "[realms]*|A = {|kdc = a|}|[realms]|A = {|kdc = b|}":             "A [a:88]",
		"[other]|anything|}|x = {|" + a:                                      "A []",
		a + "opensesame":                                                     "line 3: it must have the form",
		a + "}":                                                              "line 3: a } has no matching {",
		"[realms]|A = {|" + a:                                                "line 3: a section begins, but",
		"[libdefaults":                                                       "line 1: the name of a section",
		"module /lib/x.so:y":                                                 "cannot load",
		a + strings.Repeat("x = {|", 100):                                    "braces are open",
		a + "clockskew = soon":                                               "clockskew in krb5.conf is not a time",
	} {
		path := write(t, filepath.Join(t.TempDir(), "krb5.conf"), strings.ReplaceAll(text, "|", "\n"))
		if got := summary(settingsOf(ConfigKey, path)); !strings.Contains(got, want) || strings.Contains(got, "opensesame") {
			t.Errorf("%s: got %s, want %s", text, got, want)
		}
	}
}

func TestIncludedFilesAreRead(t *testing.T) {
	dir := t.TempDir()
	file := func(name, text string) string { return write(t, filepath.Join(dir, name), text) }
	for _, name := range []string{"b.conf", "a-1_A", ".hidden.conf", "c.conf~", "c.rpmnew", "sub/d"} {
		file("d/"+name, "[realms]\nA = {\nkdc = "+name+"\n}\n")
	}
	realm := file("with blank", "[libdefaults]\ndefault_realm = A")
	wrong := file("wrong", "[realms]\n\n}")
	file("wide/0", "[libdefaults]")
	for i := 1; i <= 3; i++ {
		file(fmt.Sprint("wide/", i), strings.Repeat(fmt.Sprintf("include %s/wide/%d\n", dir, i-1), 20))
	}
	for text, want := range map[string]string{
		"include " + realm + "\n  includedir\t" + dir + "/d":                                "A [a-1_A:88 b.conf:88]",
		"[realms]\nA = {\ninclude " + realm + "\ninclude " + realm + "\nkdc = after\n}":     "A [after:88]",
		"include " + file("loop", "include "+dir+"/krb5.conf"):                              "krb5.conf includes itself",
		"include " + dir + "/missing":                                                       "missing: " + kit.NotFound,
		"includedir " + dir + "/missing":                                                    "missing: " + kit.NotFound,
		"\ninclude " + wrong:                                                                "krb5.conf: line 2: " + wrong + ": line 3",
		"include " + dir + "/wide/3":                                                        "more than 1000 files",
		"include " + file("large", "[libdefaults]"+strings.Repeat("\n", maxProfileBytes+1)): "is larger than",
	} {
		if got := summary(settingsOf(ConfigKey, file("krb5.conf", text))); !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", text, got, want)
		}
	}
	t.Setenv("KRB5_CONFIG", strings.Join([]string{dir + "/missing", realm, dir + "/d"}, string(filepath.ListSeparator)))
	if got := summary(settingsOf()); !strings.HasPrefix(got, "A [a-1_A:88 b.conf:88]") {
		t.Errorf("a list in KRB5_CONFIG: got %s, want all of it that exists", got)
	}
	if got := summary(settingsOf(ConfigKey, dir+"/missing")); !strings.Contains(got, kit.NotFound) {
		t.Errorf("a named file that is missing: got %s, want a refusal", got)
	}
}

func TestJavaPropertiesSetRealmAndKDCs(t *testing.T) {
	conf := "testdata/cloudera.conf"
	if got, want := summary(settingsOf(ConfigKey, conf, realmKey, "B", kdcKey, "a:b:1088")), "B [a:88 b:1088] [18] 5m0s"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	if got := summary(settingsOf(ConfigKey, conf, realmKey, "B")); !strings.Contains(got, "both be set, or neither") {
		t.Errorf("a realm without KDCs: got %s, want a refusal", got)
	}
}

func TestEnctypeListsSelectOnlyAllowedTypes(t *testing.T) {
	// Each expected value has two lists of encryption types: first without allow_weak_crypto, and
	// then with it.
	for list, want := range map[string]string{
		"":                                 "[18 17 20 19] [18 17 20 19 16 23]",
		"DEFAULT -aes128-cts -des3":        "[18 20 19] [18 20 19 23]",
		"rc4,+AES256-SHA2 aes -aes256-cts": "[20 17 19] [23 20 17 19]",
		"camellia des-cbc-crc future":      "[] []",
	} {
		if got := fmt.Sprint(parseEnctypes(list, false), parseEnctypes(list, true)); got != want {
			t.Errorf("%q: got %s, want %s", list, got, want)
		}
	}
}

func TestDurationsAndBooleansAreReadInAllSpellings(t *testing.T) {
	for text, seconds := range map[string]time.Duration{
		"0300": 300, "+30": 30, "0x12C": 300, "5m": 300, "1D 2h3m 4s": 93784,
		"10:30": 37800, "0:01:30": 90, "1-00:00:01": 86401, "2 minutes": 120,
		"": -1, "-5": -1, "1 month": -1, "99999999999": -1,
	} {
		if got, ok := parseDuration(text); ok != (seconds >= 0) || ok && got != seconds*time.Second {
			t.Errorf("%q: got %v and ok=%v, want %d seconds", text, got, ok, int(seconds))
		}
	}
	for want, spellings := range map[bool]string{true: "y YES True t 1 on", false: "n No FALSE nil 0 off"} {
		for text := range strings.FieldsSeq(spellings) {
			if s := (section{values: map[string][]string{"x": {text}}}); s.boolean("x", !want) != want {
				t.Errorf("%s is not read as %v", text, want)
			}
		}
	}
}

func TestHostGetsTheRealmOfItsClosestDomain(t *testing.T) {
	c := configuration{profile: newSection()}
	if err := parseProfile("[domain_realm]\n.a.example = A\nx.a.example = X\nb.example = B", c.profile, nil); err != nil {
		t.Fatal(err)
	}
	for host, want := range map[string]string{"h.sub.a.example": "A", "x.a.example": "X", "h.b.example": "B", "a.example": "", "h": ""} {
		if got := c.realmOf(host); got != want {
			t.Errorf("%s: got the realm %q, want %q", host, got, want)
		}
	}
}

// No krb5.conf may make the parser panic, or enable a weak encryption type without
// allow_weak_crypto.
func FuzzProfile(f *testing.F) {
	f.Add(
		"include x\n[libdefaults]*\nclockskew = \"1d\\t2h\"\npermitted_enctypes* = 'DEFAULT -rc4'\n[realms]\nA =\n{ kdc = [::1] a:1\nx = {\n}*\n}")
	f.Fuzz(func(t *testing.T, text string) {
		c := configuration{Config: &config.Config{}, profile: newSection()}
		if parseProfile(text, c.profile, func(string, bool) error { return nil }) != nil ||
			c.readDefaults(c.profile.sub("libdefaults")) != nil {
			return
		}
		kdcAddresses(listItems(c.profile.sub("realms").sub("A").value("kdc")))
		d := c.LibDefaults
		if d.Clockskew < 0 || !d.AllowWeakCrypto && slices.ContainsFunc(d.PermittedEnctypeIDs, func(id int32) bool { return !isAES(id) }) {
			t.Fatalf("got the clock skew %v and the types %v", d.Clockskew, d.PermittedEnctypeIDs)
		}
	})
}
