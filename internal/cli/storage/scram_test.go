package storage

import (
	"encoding/hex"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"gregor/internal/auth/sasl"
	"gregor/internal/base/properties"
)

// The test parses valid and invalid --add-scram arguments. The error messages match Apache Kafka's,
// but must never include text that could be a password.
func TestScramArgumentsAreParsedWithoutLeakingPasswords(t *testing.T) {
	salted := `saltedpassword="` + "Wz9DuuaJ+3T0Sv8/rKZ7rw==" + `"`
	for _, c := range []struct{ argument, want string }{
		{`SCRAM-SHA-256=[name=alice,password=s3cret]`, ""},
		{`SCRAM-SHA-512=[name="alice",iterations=8192,password="s3cret"]`, ""},
		{`SCRAM-SHA-512=[name=alice,salt="N3E=",password=s3cret]`, ""},
		{` SCRAM-SHA-512=[name=alice,iterations=8192,salt="N3E=",` + salted + `] `, ""},
		{`s3cret`, "Failed to find equals sign in SCRAM argument"},
		{`PLAIN=[name=alice,password=s3cret]`, "The add-scram mechanism PLAIN is not supported."},
		{`SCRAM-SHA-256=name=alice,password=s3cret]`, "Expected configuration string to start with ["},
		{`SCRAM-SHA-256=[name=alice,password=s3cret`, "Expected configuration string to end with ]"},
		{`SCRAM-SHA-256=[name=alice,password=a,s3cret]`, "No equals sign found in SCRAM component"},
		{`SCRAM-SHA-256=[password=s3cret]`, "You must supply 'name' to add-scram"},
		{`SCRAM-SHA-256=[name=alice]`, "You must supply one of 'password' or 'saltedpassword' to add-scram"},
		{`SCRAM-SHA-256=[name=alice,` + salted + `]`, "You must supply 'salt' with 'saltedpassword' to add-scram"},
		{`SCRAM-SHA-256=[name=alice,salt=!,password=s3cret]`, "Failed to decode given salt"},
		{`SCRAM-SHA-256=[name=alice,salt=N3E=,saltedpassword=s3cret!]`, "Failed to decode given saltedPassword"},
		{`SCRAM-SHA-256=[name=alice,iterations=many,password=s3cret]`, "Failed to parse iterations count: many"},
		{`SCRAM-SHA-256=[name=alice,iterations=4095,password=s3cret]`,
			"The 'iterations' value must be >= 4096 for add-scram using SCRAM-SHA-256"},
		{`SCRAM-SHA-256=[name=alice,iterations=16385,password=s3cret]`,
			"The 'iterations' value must be <= 16384 for add-scram using SCRAM-SHA-256"},
		{`SCRAM-SHA-256=[name=alice,password=s3cret,color=red]`, "Unknown SCRAM configurations: color"},
	} {
		users, err := scramUsers([]string{c.argument})
		switch {
		case c.want != "" && (err == nil || !strings.Contains(err.Error(), c.want) || strings.Contains(err.Error(), "s3cret")):
			t.Errorf("%s: %v, want %s", c.argument, err, c.want)
		case c.want == "" && (err != nil || len(users) != 1 || users[0].Name != "alice"):
			t.Errorf("%s: %v, %v", c.argument, users, err)
		}
	}
}

// A SCRAM user is specified with an explicit salt and iteration count. Its keys must equal the keys
// that package sasl derives from the same password.
func TestScramUserIsThatOfTheMechanism(t *testing.T) {
	users, err := scramUsers([]string{`SCRAM-SHA-512=[name=alice,iterations=8192,salt="N3E=",password=s3cret]`})
	if err != nil {
		t.Fatal(err)
	}
	want, err := sasl.NewScramCredential(sasl.ScramSHA512, "s3cret", []byte("7q"), 8192)
	if err != nil {
		t.Fatal(err)
	}
	if u := users[0]; u.Mechanism != 2 || !slices.Equal(u.StoredKey, want.StoredKey) ||
		!slices.Equal(u.ServerKey, want.ServerKey) || u.Iterations != 8192 {
		t.Errorf("mechanism %d, %d iterations, key %s", u.Mechanism, u.Iterations, hex.EncodeToString(u.StoredKey))
	}
}

// Arguments can come from a file, which keeps passwords off the command line.
func TestFormatReadsArgumentsFromFile(t *testing.T) {
	dir := t.TempDir()
	data, config, args := filepath.Join(dir, "data"), filepath.Join(dir, "s.properties"), filepath.Join(dir, "args")
	for file, text := range map[string]string{
		config: "node.id=1\n" + properties.Line("log.dirs", data),
		args:   "--cluster-id\nabcabcabcabcabcabcabcA\n--add-scram\nSCRAM-SHA-512=[name=admin,password=s3cret]\n",
	} {
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	code, out, errs := storage(t, "format", "-c", config, "@"+args)
	if code != 0 || strings.Contains(out+errs, "s3cret") {
		t.Fatalf("exit code %d, %s%s", code, out, errs)
	}
	first, err := os.ReadFile(filepath.Join(data, "__cluster_metadata-0", "00000000000000000000-0000000000.checkpoint"))
	if err != nil || !strings.Contains(string(first), "admin") {
		t.Errorf("the user is not in the first snapshot: %v", err)
	}
}
