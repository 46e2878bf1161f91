package ecosystem

import (
	"crypto/rand"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"syscall"
	"testing"

	"gregor/test/kit"
)

// postgres is a PostgreSQL server with logical replication. Its user and its database are named
// postgres.
type postgres struct {
	t                   *testing.T
	bin, port, password string
}

func startPostgres(t *testing.T) postgres {
	db := postgres{t: t, bin: installPostgres(t), port: strconv.Itoa(kit.FreePort(t)), password: rand.Text()}
	data, passwordFile := t.TempDir(), filepath.Join(t.TempDir(), "password")
	kit.Must(t, os.WriteFile(passwordFile, []byte(db.password), 0o600))
	kit.Must(t, run(db.command("initdb", "-D", data, "-U", "postgres", "-A", "scram-sha-256", "--pwfile", passwordFile,
		"-E", "UTF8", "--no-locale", "--no-sync")))
	server := kit.StartProcess(t, db.command("postgres", "-D", data, "-h", "127.0.0.1", "-k", "", "-F", "-c", "wal_level=logical"))
	t.Cleanup(func() {
		// Unlike SIGKILL, this signal also ends the server's children and frees its shared memory.
		_ = server.Cmd.Process.Signal(syscall.SIGQUIT)
		server.Wait(t)
	})
	await(t, server, func() error { return run(db.command("pg_isready")) })
	return db
}

// installPostgres returns the directory with the programs of Debian's PostgreSQL, or else installs
// conda-forge's.
func installPostgres(t *testing.T) string {
	home := filepath.Join(kit.MustGet(os.UserCacheDir()), "gregor", "postgresql")
	for _, pattern := range []string{home + "/bin/initdb", "/usr/lib/postgresql/*/bin/initdb"} {
		if found, _ := filepath.Glob(pattern); found != nil {
			return filepath.Dir(found[0])
		}
	}
	if err := run(exec.Command("micromamba", "create", "-y", "-q", "-p", home, "-c", "conda-forge", "postgresql")); err != nil {
		t.Fatalf("cannot install PostgreSQL; install micromamba, or Debian's package postgresql: %v", err)
	}
	return filepath.Join(home, "bin")
}

func (db postgres) command(name string, args ...string) *exec.Cmd {
	cmd := exec.Command(filepath.Join(db.bin, name), args...)
	cmd.Env = append(cmd.Environ(), "PGHOST=127.0.0.1", "PGPORT="+db.port, "PGUSER=postgres", "PGPASSWORD="+db.password)
	if os.Getuid() == 0 {
		// PostgreSQL does not run as root. In a user namespace it is nobody, without capabilities,
		// and can still read root's cache.
		nobody := []syscall.SysProcIDMap{{ContainerID: 65534, HostID: 0, Size: 1}}
		cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWUSER, UidMappings: nobody, GidMappings: nobody}
	}
	return cmd
}

func (db postgres) exec(sql string) { kit.Must(db.t, run(db.command("psql", "-X", "-c", sql))) }

func run(cmd *exec.Cmd) error {
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w\n%s", cmd, err, out)
	}
	return nil
}
