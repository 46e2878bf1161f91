package secure

import (
	"maps"
	"os"
	"path/filepath"
	"testing"

	"gregor/internal/auth/sasl"
)

func TestScramModuleBesideThePlainOneAddsNoUser(t *testing.T) {
	file := filepath.Join(t.TempDir(), "jaas.conf")
	text := "Server { " + sasl.PlainModule + ` required user_ann="a"; ` + sasl.ScramModule + ` required username="bob" password="b"; };`
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	users, err := Users(map[string]string{"java.security.auth.login.config": file}, "Server")
	if err != nil || !maps.Equal(users, map[string]string{"ann": "a"}) {
		t.Errorf("got %v, %v, want only ann", users, err)
	}
}
