package main

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"gregor/packaging/shell/utility"
)

// TestMain runs the shell's main function instead of the tests if the test binary is invoked
// through a link with another name.
func TestMain(m *testing.M) {
	if strings.HasSuffix(os.Args[0], ".test") {
		m.Run()
		return
	}
	main()
}

func TestScripts(t *testing.T) {
	bin, names := t.TempDir(), utility.All()
	names["sh"] = sh
	for name := range names {
		if err := os.Symlink(os.Args[0], filepath.Join(bin, name)); err != nil {
			t.Fatal(err)
		}
	}
	web := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.RawQuery != "" {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
		fmt.Fprintln(w, "text")
	}))
	defer web.Close()
	port := web.URL[strings.LastIndex(web.URL, ":")+1:]
	for script, want := range map[string]string{
		`sh -c 'exit 7'; echo $?; missing 2>/dev/null; echo $?`:                           "7 127",
		`sh -euo pipefail -c 'echo $0 $1; false | true; echo no' a b`:                     "a b",
		`echo 'echo $1' >f; sh f -x; echo 'echo in' | sh; printf 'echo end' | sh`:         "-x in end",
		`export P=$$; unset PORT; A=1 exec sh -c 'echo $((P == $$)) $A $PORT'`:            "1 1",
		`{ sleep 0.01; touch f; } & exec sh -c 'until [ -f f ]; do sleep 0.01; done; ls'`: "f",
		`env A-B=1 sh -c 'exec env' | grep A-B`:                                           "A-B=1",
		`mkdir -p a/b; touch a/.c; ls a; ls -a a; rm a; rm -rf a none; ls`:                "b .c b rm: a is a directory",
		`printf 'a+\nAB\nb\n' >f; grep a+ f; grep -ciE 'a+' f; cat f | grep -vx 'b\|a.'`:  "a+ 2 AB",
		`echo ab | grep -qw a; echo $?; grep -P a`:                                        "1 grep: the option -P is not supported in this image",
		`nc -vz -w 1 127.0.0.1 $PORT && </dev/tcp/127.0.0.1/$PORT && echo open`:           "open",
		`nc -z 127.0.0.1 0 || echo 2>/dev/null >/dev/tcp/127.0.0.1/0 || echo closed`:      "closed",
		`wget -qO- http://127.0.0.1:$PORT/ && wget --spider "http://127.0.0.1:$PORT/?x"`:  "text wget: 503 Service Unavailable: text",
		`[ -n "$HOSTNAME" ] && [ "$(hostname)" = "$HOSTNAME" ] && echo same`:              "same",
	} {
		host, _ := os.Hostname()
		cmd := exec.Command(filepath.Join(bin, "sh"), "-c", script)
		cmd.Dir, cmd.Env = t.TempDir(), []string{"PATH=" + bin, "PORT=" + port, "HOSTNAME=" + host}
		out, err := cmd.CombinedOutput()
		if got := strings.Join(strings.Fields(string(out)), " "); got != want {
			t.Errorf("%s\nprints %q (%v), want %q", script, got, err, want)
		}
	}
}
